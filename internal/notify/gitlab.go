package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// GitLab shows a status as a job in a pipeline of the commit. If no pipeline matches the request, it creates one, which
// may replace the real pipeline of a merge request. See docs.gitlab.com, "External commit statuses", and
// app/services/ci/create_commit_status_service.rb in its source.

// A pipeline selects the pipeline that gets a status. The zero value selects the newest pipeline of the commit.
type pipeline struct {
	ID  int64  `json:"pipeline_id,omitempty"`
	Ref string `json:"ref,omitempty"` // branch or tag
}

type gitLabStatus struct {
	status
	pipeline
}

var (
	gitLabJob  = lazyre.New(`/-/(jobs|pipelines)/\d+$`)
	noPipeline = lazyre.New(`(?i)404 (pipeline for .*|references for commit) not found`)
)

// builtByGitLab reports whether a job of GitLab CI has pushed the package.
func builtByGitLab(p catalog.Package) bool {
	return p.Origin != nil && (p.Origin.Pipeline != 0 || gitLabJob().MatchString(p.Origin.Job))
}

// pipelinesOf returns the ways to select the pipeline of a package, the best one first. There is at least one.
func pipelinesOf(p catalog.Package) (list []pipeline) {
	if p.Origin != nil && p.Origin.Pipeline != 0 {
		list = append(list, pipeline{ID: p.Origin.Pipeline})
	}
	ref := cmp.Or(p.Labels[catalog.LabelBranch], p.Labels[catalog.LabelTag])
	inFork := strings.Contains(ref, ":")
	merged := builtByGitLab(p) && p.Labels[catalog.LabelHead] != ""
	switch {
	case ref == "" || inFork || merged: // the commit is on no branch of this project that we know
		return append(list, pipeline{})
	case p.Labels[catalog.LabelChange] != "": // the pipeline of a merge request has a ref of its own
		return append(list, pipeline{}, pipeline{Ref: ref})
	}
	return append(list, pipeline{Ref: ref})
}

// maySharePipeline reports whether the statuses of two packages of a commit may be in the same pipeline.
func maySharePipeline(p, q catalog.Package) bool {
	a, b := pipelinesOf(p)[0], pipelinesOf(q)[0]
	return a == b || (a.ID == 0 || b.ID == 0) && (a.Ref == "" || b.Ref == "")
}

func (c client) setGitLabStatus(ctx context.Context, r catalog.NotifyRule, p catalog.Package, s status, token string) (err error) {
	to := apiOf(r) + "/projects/" + url.PathEscape(p.Labels[catalog.LabelRepo]) + "/statuses/" + statusCommit(r, p)
	req := request{url: to, header: http.Header{}, secret: token, toAPI: true}
	req.header.Set("PRIVATE-TOKEN", token)
	for _, in := range pipelinesOf(p) {
		if req.body, err = json.Marshal(gitLabStatus{s, in}); err != nil {
			return err
		}
		if err = c.post(ctx, req); !noPipeline().MatchString(answerOf(err).Text) {
			break
		}
	}
	switch a := answerOf(err); {
	case a.Status == http.StatusBadRequest && strings.Contains(a.Text, "Cannot transition status"):
		return nil // the request was repeated, and the commit already has this status
	case a.Status == http.StatusForbidden && !a.limited:
		return errmsg.Advise(err, remedy.Say("the token needs the api scope and permission to merge to protected branches or create protected tags (usually the Maintainer role)"))
	case a.Status == http.StatusMethodNotAllowed && strings.Contains(a.Text, "moved"):
		return errmsg.Advise(err, remedy.Say("update the project path in the CI job"))
	}
	return err
}
