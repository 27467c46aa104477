package ci

import (
	"strings"

	"symkeep/internal/sys/numbering"
)

// Hints are what a CI system says about a job beyond its labels. They only decide whether the build can turn red.
type Hints struct {
	Branch        string // in a system that Detect does not support
	DefaultBranch string // of the repository
	Proposed      bool   // the job builds a pull request or another proposed change
}

// otherSystems are the variables of the systems that Detect does not support, from each system's list of environment variables.
var otherSystems = []struct {
	marker        string // is set in every job
	branch, tag   string
	change        string // is set, and not "false", for a proposed change
	defaultBranch string
}{
	{marker: "APPVEYOR", branch: "APPVEYOR_REPO_BRANCH", tag: "APPVEYOR_REPO_TAG_NAME", change: "APPVEYOR_PULL_REQUEST_NUMBER"},
	{marker: "BITBUCKET_BUILD_NUMBER", branch: "BITBUCKET_BRANCH", tag: "BITBUCKET_TAG", change: "BITBUCKET_PR_ID"},
	{marker: "BITRISE_IO", branch: "BITRISE_GIT_BRANCH", tag: "BITRISE_GIT_TAG", change: "BITRISE_PULL_REQUEST"},
	{marker: "CIRCLECI", branch: "CIRCLE_BRANCH", tag: "CIRCLE_TAG", change: "CIRCLE_PULL_REQUEST"},
	{marker: "CM_BUILD_ID", branch: "CM_BRANCH", tag: "CM_TAG", change: "CM_PULL_REQUEST"},
	{marker: "DRONE", branch: "DRONE_BRANCH", tag: "DRONE_TAG", change: "DRONE_PULL_REQUEST", defaultBranch: "DRONE_REPO_BRANCH"},
	{marker: "TRAVIS", branch: "TRAVIS_BRANCH", tag: "TRAVIS_TAG", change: "TRAVIS_PULL_REQUEST"},
	{marker: "CI_XCODE_CLOUD", branch: "CI_BRANCH", tag: "CI_TAG", change: "CI_PULL_REQUEST_NUMBER"},
}

// DetectHints returns the hints for the job that getenv describes, and the zero value outside of a job.
func DetectHints(getenv func(string) string) Hints {
	h := Hints{DefaultBranch: defaultBranch(getenv), Proposed: IsPullRequest(getenv) || isGerritChange(getenv)}
	for _, system := range otherSystems {
		if getenv(system.marker) == "" {
			continue
		}
		h.Proposed = h.Proposed || reportsChange(getenv, system.change)
		if getenv(system.tag) == "" { // some systems report a tag as the branch too
			h.Branch = getenv(system.branch)
		}
		if system.defaultBranch != "" {
			h.DefaultBranch = getenv(system.defaultBranch)
		}
	}
	return h
}

// reportsChange reports whether a variable says that the job builds a proposed change. CircleCI also sets its variable in builds of a
// main branch or a tag that some pull request refers to. It calls the branch of a fork pull/NUMBER, so a fork cannot pose as one.
func reportsChange(getenv func(string) string, name string) bool {
	if name == "CIRCLE_PULL_REQUEST" && (getenv("CIRCLE_TAG") != "" || numbering.IsMainBranch(getenv("CIRCLE_BRANCH"), numbering.Rank{})) {
		return false
	}
	return isSet(getenv(name))
}

func isSet(value string) bool { return value != "" && !strings.EqualFold(value, "false") }

// isGerritChange reports whether Jenkins's Gerrit Trigger plugin has started the job for a change that is not merged. GIT_BRANCH then
// names the target branch.
func isGerritChange(getenv func(string) string) bool {
	isChange := getenv("GERRIT_CHANGE_NUMBER") != "" || strings.HasPrefix(getenv("GERRIT_REFSPEC"), "refs/changes/")
	return isChange && getenv("GERRIT_EVENT_TYPE") != "change-merged"
}

// defaultBranch returns the default branch of the repository in the systems that Detect supports. Azure Pipelines does not report it.
func defaultBranch(getenv func(string) string) string {
	switch {
	case inGitHub(getenv):
		return readEvent(getenv("GITHUB_EVENT_PATH")).Repository.DefaultBranch
	case getenv("GITLAB_CI") == "true":
		return getenv("CI_DEFAULT_BRANCH")
	case getenv("BUILDKITE") == "true":
		return getenv("BUILDKITE_PIPELINE_DEFAULT_BRANCH")
	case getenv("BRANCH_IS_PRIMARY") == "true", teamcityParameters(getenv)["teamcity.build.branch.is_default"] == "true":
		return Detect(getenv).Branch
	}
	return ""
}
