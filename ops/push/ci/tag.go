package ci

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// HeadTags returns the tags of HEAD in the Git checkout of the current directory, the highest version first. It returns none
// if Git is not installed or there is no checkout.
func HeadTags(ctx context.Context) []string {
	return strings.Fields(git(ctx, "for-each-ref", "--points-at=HEAD", "--sort=-version:refname", "--format=%(refname:strip=2)", "refs/tags"))
}

// CheckoutError returns why Git cannot read the checkout that contains the current directory, or nil if it can or there is none. If Git
// is not installed, the error wraps exec.ErrNotFound.
func CheckoutError(ctx context.Context) error {
	if !isInCheckout() {
		return nil
	}
	_, err := runGit(ctx, "rev-parse", "--git-dir")
	if failure, ok := errors.AsType[*exec.ExitError](err); ok && len(failure.Stderr) > 0 {
		reason, _, _ := strings.Cut(string(failure.Stderr), "\n")
		return errors.New(strings.TrimSpace(strings.TrimPrefix(reason, "fatal: ")))
	}
	return err
}

// isInCheckout searches the current directory and its parents as Git does, which stops below any of GIT_CEILING_DIRECTORIES.
func isInCheckout() bool {
	ceilings := filepath.SplitList(os.Getenv("GIT_CEILING_DIRECTORIES"))
	dir, err := os.Getwd()
	for ; err == nil; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return true
		}
		parent := filepath.Dir(dir)
		if dir == parent || slices.ContainsFunc(ceilings, func(ceiling string) bool { return filepath.Clean(ceiling) == parent }) {
			break
		}
	}
	return false
}

// RunRef returns the name of the branch or tag for whose push GitHub has started a workflow_run job, or "". The event does not say
// which of the two it is.
func RunRef(getenv func(string) string) string {
	if !inGitHub(getenv) || IsPullRequest(getenv) {
		return ""
	}
	return readEvent(getenv("GITHUB_EVENT_PATH")).WorkflowRun.HeadBranch
}

// otherPullRequestVariables identify a pull request in CI systems that Detect does not support. A push does not read the tag for these, so
// another entry could cost a release its pin. Add new systems to otherSystems instead.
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
		if reportsChange(getenv, name) {
			return true
		}
	}
	return false
}
