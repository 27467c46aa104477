package ci

import (
	"context"
	"strings"
)

// HeadTags returns the tags of HEAD in the Git checkout of the current directory, the highest version first. It returns none
// if Git is not installed or there is no checkout.
func HeadTags(ctx context.Context) []string {
	return strings.Fields(git(ctx, "for-each-ref", "--points-at=HEAD", "--sort=-version:refname", "--format=%(refname:strip=2)", "refs/tags"))
}

// otherPullRequestVariables identify a pull request in CI systems that Detect does not support.
var otherPullRequestVariables = []string{
	"APPVEYOR_PULL_REQUEST_NUMBER", "BITBUCKET_PR_ID", "CIRCLE_PULL_REQUEST", "DRONE_PULL_REQUEST", "TRAVIS_PULL_REQUEST",
}

// IsPullRequest reports whether this process builds a pull request, even if its number is unknown.
func IsPullRequest(getenv func(string) string) bool {
	job := Detect(getenv)
	inFork := strings.Contains(job.Branch, ":")
	if job.Change != "" || inFork {
		return true
	}
	if inGitHub(getenv) {
		e := readEvent(getenv("GITHUB_EVENT_PATH"))
		unmerged := strings.HasPrefix(getenv("GITHUB_EVENT_NAME"), "pull_request") && !e.PullRequest.Merged
		return unmerged || strings.HasPrefix(e.WorkflowRun.Event, "pull_request")
	}
	for _, name := range otherPullRequestVariables {
		if value := getenv(name); value != "" && value != "false" {
			return true
		}
	}
	return false
}
