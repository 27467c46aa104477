package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// Commit statuses follow docs.github.com, "REST API endpoints for commit statuses", and docs.gitlab.com, "Commits API",
// "Set commit pipeline status". Names of repositories and commits come from labels, which everybody who pushes can
// write. The server and the repositories that may get a status come from the rule.

const maxContext = 200 // bytes of the name of a status; GitLab stores 255 characters

// A status is the request body for both GitHub and GitLab.
type status struct {
	State       string `json:"state"`
	TargetURL   string `json:"target_url,omitempty"`
	Description string `json:"description"`
	Context     string `json:"context"`
}

var commitForm = regexp.MustCompile(`^([0-9a-fA-F]{40}|[0-9a-fA-F]{64})$`)

// errNoCommit is wrapped by errors about a commit that the server does not have.
var errNoCommit = errors.New("the server does not have the commit")

// unknownCommit matches the answers of GitHub and GitLab about such a commit.
var unknownCommit = regexp.MustCompile(`(?i)no commit found|404 commit not found`)

// commitOf returns the commit that people see. For a pull request this is not the merge commit that the CI
// system created for the build.
func commitOf(p catalog.Package) string {
	return cmp.Or(p.Labels[catalog.LabelHead], p.Labels[catalog.LabelCommit])
}

// hasStatus reports whether the rule sets the status of the package's commit.
func hasStatus(r catalog.NotifyRule, p catalog.Package) bool {
	repo := p.Labels[catalog.LabelRepo]
	parts := strings.Split(repo, "/")
	if slices.ContainsFunc(parts, func(part string) bool { return part == "" || part == "." || part == ".." }) ||
		slices.Contains(r.To, catalog.TargetGitHub) && len(parts) != 2 {
		return false
	}
	return commitForm.MatchString(commitOf(p)) && slices.ContainsFunc(r.Repos, func(pattern string) bool {
		return catalog.MatchPattern(strings.ToLower(pattern), strings.ToLower(repo))
	})
}

// setStatus sets the status of the package's commit. It returns the errors of post.
func setStatus(ctx context.Context, s *Notification, r catalog.NotifyRule, token string) error {
	gitlab := slices.Contains(r.To, catalog.TargetGitLab)
	body, err := json.Marshal(status{State: stateOf(s.Outcome, gitlab), TargetURL: s.link(), Description: s.summary(), Context: s.context()})
	if err != nil {
		return err
	}
	api, header := strings.TrimRight(r.API, "/"), http.Header{}
	repo, commit := s.Package.Labels[catalog.LabelRepo], commitOf(s.Package)
	if gitlab {
		header.Set("PRIVATE-TOKEN", token)
		err = post(ctx, api+"/projects/"+url.PathEscape(repo)+"/statuses/"+commit, header, string(body))
	} else {
		header.Set("Authorization", "Bearer "+token)
		header.Set("Accept", "application/vnd.github+json")
		header.Set("X-GitHub-Api-Version", "2022-11-28")
		owner, name, _ := strings.Cut(repo, "/")
		err = post(ctx, api+"/repos/"+url.PathEscape(owner)+"/"+url.PathEscape(name)+"/statuses/"+commit, header, string(body))
	}
	var answer *Answer
	if gitlab && errors.As(err, &answer) && answer.Status == http.StatusBadRequest && strings.Contains(answer.Text, "Cannot transition status") {
		return nil // the request was repeated, and the commit already has this status
	}
	if errors.As(err, &answer) && unknownCommit.MatchString(answer.Text) {
		return fmt.Errorf("%w: commit %s of %s", errNoCommit, commit, oneLine(repo))
	}
	if err != nil {
		return fmt.Errorf("status of commit %s of %s: %w", commit, oneLine(repo), err)
	}
	return nil
}

func stateOf(o catalog.Outcome, gitlab bool) string {
	switch {
	case o == catalog.OutcomeGood, o == catalog.OutcomeFixed:
		return "success"
	case gitlab:
		return "failed"
	case o == catalog.OutcomeStuck:
		return "error"
	}
	return "failure"
}

// context returns the name of the status, such as "symkeep: app (arch=x64, os=linux)". Each build of a commit
// has its own.
func (s *Notification) context() string {
	name, labels := "symkeep: "+oneLine(s.Package.Product), s.Package.BuildLabels()
	var builds []string
	for _, l := range slices.Sorted(maps.Keys(labels)) {
		builds = append(builds, oneLine(l+"="+labels[l]))
	}
	if len(builds) > 0 {
		name += " (" + strings.Join(builds, ", ") + ")"
	}
	return clip(name, maxContext)
}
