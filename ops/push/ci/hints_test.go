package ci_test

import (
	"testing"

	"symkeep/ops/push/ci"
)

func TestHints(t *testing.T) {
	gerrit := func(event string) env {
		return env{"JENKINS_URL": "j", "BUILD_URL": "b", "GIT_BRANCH": "master", "GERRIT_CHANGE_NUMBER": "4711", "GERRIT_EVENT_TYPE": event}
	}
	github := func(event string) env {
		return env{"GITHUB_ACTIONS": "true", "GITHUB_REF": "refs/heads/devel", "GITHUB_EVENT_PATH": writeFile(t, "event.json", event)}
	}
	proposed := ci.Hints{Branch: "topic", Proposed: true}
	for _, tt := range []struct {
		env  env
		want ci.Hints
	}{
		{env{}, ci.Hints{}},
		{env{"CI_BRANCH": "topic", "CM_PULL_REQUEST": "true"}, ci.Hints{}},
		{gerrit("patchset-created"), ci.Hints{Proposed: true}},
		{gerrit("change-merged"), ci.Hints{}},
		{env{"APPVEYOR": "True", "APPVEYOR_REPO_BRANCH": "topic", "APPVEYOR_PULL_REQUEST_NUMBER": "7"}, proposed},
		{env{"BITBUCKET_BUILD_NUMBER": "1", "BITBUCKET_BRANCH": "topic", "BITBUCKET_PR_ID": "7"}, proposed},
		{env{"BITRISE_IO": "true", "BITRISE_GIT_BRANCH": "topic", "BITRISE_PULL_REQUEST": "7"}, proposed},
		{env{"CIRCLECI": "true", "CIRCLE_BRANCH": "topic", "CIRCLE_PULL_REQUEST": "https://example.org/pull/7"}, proposed},
		{env{"CIRCLECI": "true", "CIRCLE_BRANCH": "master", "CIRCLE_PULL_REQUEST": "https://example.org/pull/7"}, ci.Hints{Branch: "master"}},
		{env{"CIRCLECI": "true", "CIRCLE_TAG": "v1.0", "CIRCLE_PULL_REQUEST": "https://example.org/pull/7"}, ci.Hints{}},
		{env{"CIRCLECI": "true", "CIRCLE_BRANCH": "pull/7", "CIRCLE_PULL_REQUEST": "https://example.org/pull/7"}, ci.Hints{Branch: "pull/7", Proposed: true}},
		{env{"CM_BUILD_ID": "1", "CM_BRANCH": "topic", "CM_PULL_REQUEST": "true"}, proposed},
		{env{"CM_BUILD_ID": "1", "CM_BRANCH": "main", "CM_PULL_REQUEST": "false"}, ci.Hints{Branch: "main"}},
		{env{"CI_XCODE_CLOUD": "TRUE", "CI_BRANCH": "topic", "CI_PULL_REQUEST_NUMBER": "7"}, proposed},
		{env{"TRAVIS": "true", "TRAVIS_BRANCH": "topic", "TRAVIS_PULL_REQUEST": "7"}, proposed},
		{env{"TRAVIS": "true", "TRAVIS_BRANCH": "shipped", "TRAVIS_TAG": "shipped", "TRAVIS_PULL_REQUEST": "false"}, ci.Hints{}},
		{env{"DRONE": "true", "DRONE_BRANCH": "devel", "DRONE_REPO_BRANCH": "devel"}, ci.Hints{Branch: "devel", DefaultBranch: "devel"}},
		{env{"GITLAB_CI": "true", "CI_DEFAULT_BRANCH": "devel"}, ci.Hints{DefaultBranch: "devel"}},
		{env{"BUILDKITE": "true", "BUILDKITE_PIPELINE_DEFAULT_BRANCH": "devel"}, ci.Hints{DefaultBranch: "devel"}},
		{env{"JENKINS_URL": "j", "BUILD_URL": "b", "BRANCH_NAME": "devel", "BRANCH_IS_PRIMARY": "true"}, ci.Hints{DefaultBranch: "devel"}},
		{teamcityJob(t, "teamcity.build.branch=devel", "teamcity.build.branch.is_default=true"), ci.Hints{DefaultBranch: "devel"}},
		{github(`{"repository": {"default_branch": "devel"}}`), ci.Hints{DefaultBranch: "devel"}},
		{github(`{"workflow_run": {"event": "pull_request", "head_branch": "main"}}`), ci.Hints{Proposed: true}},
	} {
		if got := ci.DetectHints(func(name string) string { return tt.env[name] }); got != tt.want {
			t.Errorf("hints for %v = %+v, want %+v", tt.env, got, tt.want)
		}
	}
}
