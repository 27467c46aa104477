package upstream

import (
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
)

// testFetchTime is how long after the start of a test the node waits for its file. The rest of symhttp.CallTimeout is for the answer.
const testFetchTime = 25 * time.Second

// TestUpstreams has each running node probe one upstream or all. If the request has a key, the cluster then fetches its file.
func (s Settings) TestUpstreams(ctx context.Context, r api.TestUpstreamsRequest) (out api.UpstreamTests, err error) {
	until := time.Now().Add(testFetchTime)
	if err := s.Leader.Joined(); err != nil {
		return out, err
	}
	if r.Key = access.Redact(r.Key); r.Key != "" { // people copy URLs of debuggers
		if _, err := symid.ParseQuery(r.Key); err != nil {
			return out, errmsg.Errorf(catalog.ErrInvalid, "%w", err)
		}
	}
	out.Upstreams = []api.UpstreamTest{}
	for _, u := range s.cfg.Catalog.Upstreams() {
		if r.Name == "" || strings.EqualFold(r.Name, u.Name) {
			out.Upstreams = append(out.Upstreams, api.UpstreamTest{Name: u.Name, URL: u.URL})
		}
	}
	if r.Name != "" && len(out.Upstreams) == 0 {
		return out, errmsg.New(catalog.ErrNotFound, remedy.ListUpstreams.With(), "there is no upstream named %.64q", r.Name)
	}
	var g errgroup.Group
	for i := range out.Upstreams {
		g.Go(func() (err error) {
			out.Upstreams[i].Nodes, err = s.Test(ctx, out.Upstreams[i].Name)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return out, err
	}
	out.Passed = !slices.ContainsFunc(out.Upstreams, api.UpstreamTest.Failed)
	if r.Key != "" {
		out.File, err = s.fetchForTest(ctx, r.Key, until)
		out.Passed = out.Passed && err == nil && out.File.IsServed()
	}
	auditFailures(ctx, out)
	return out, err
}

func auditFailures(ctx context.Context, tests api.UpstreamTests) {
	for _, u := range tests.Upstreams {
		if i := slices.IndexFunc(u.Nodes, func(t upstream.Test) bool { return t.Error != "" }); i >= 0 {
			audit.TestFailed(ctx, "%s from node %s: %s", u.Name, u.Nodes[i].Node, u.Nodes[i].Error)
		}
	}
	if tests.File != nil && !tests.File.IsServed() {
		audit.TestFailed(ctx, "the requested file is not served")
	}
}

// fetchForTest asks the upstreams for a valid query, unless a package has the file. It returns the answer of find after that.
func (s Settings) fetchForTest(ctx context.Context, query string, until time.Time) (*api.FindResponse, error) {
	queries := []api.FindQuery{{Q: query}}
	answers, err := s.FindKeys(ctx, queries)
	if err != nil {
		return nil, err
	}
	if len(answers[0].Upstreams) == 0 || answers[0].Behind != "" { // an outdated catalog may lack a private name
		return &answers[0], nil
	}
	q, _ := symid.ParseQuery(query)
	k, _ := upstream.KeyOf(symid.Lookup{Keys: q.Keys})
	if find := s.FinderWithin(catalog.Scope{}, k); find != nil {
		find("", upstream.Wait{Until: until, Patience: upstream.GiveUp})
	}
	if answers, err = s.FindKeys(ctx, queries); err != nil {
		return nil, err
	}
	return &answers[0], nil
}
