package explain

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
	"symkeep/internal/validate"
)

// Upstreams knows what other symbol servers have answered.
type Upstreams interface {
	// Explain asks the home node of a key. It sends nothing to an upstream, so a query cannot start a download.
	Explain(ctx context.Context, l symid.Lookup) upstream.Result
}

// Bounds of the requests to home nodes, for all queries of one request.
const (
	homeRequests = 16 // at the same time
	homeTimeout  = 5 * time.Second
)

// findUpstream adds what the upstreams have for the keys that no package serves, or serves only without DWARF.
func (f *finder) findUpstream(ctx context.Context, all []*question) {
	if len(f.fsm.Upstreams()) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, homeTimeout)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(homeRequests)
	for _, q := range all {
		l, ok := q.upstreamLookup(f)
		if !ok || ctx.Err() != nil {
			continue
		}
		g.Go(func() error {
			switch result := f.upstreams.Explain(ctx, l); {
			case result.File != nil && q.out.Answer == api.AnswerServed:
				q.out.Upstream = result.File.Upstream
			case result.File != nil:
				q.out.Answer, q.out.Upstream, q.cached = api.AnswerUpstream, result.File.Upstream, result.File
			case q.out.Answer == api.AnswerServed && q.serves(validate.IsPublicPDB): // only own upstreams are asked
			case f.limited: // the answers would show which names other products have made private
			case ctx.Err() == nil: // otherwise the result would blame the upstreams
				q.out.Upstreams = result.Answers
			}
			return nil
		})
	}
	_ = g.Wait()
}

// upstreamLookup returns the request of a debugger for which nodes would ask upstreams. An id without a path stands for the debug file.
func (q *question) upstreamLookup(f *finder) (symid.Lookup, bool) {
	switch a := q.out.Answer; {
	case a == api.AnswerServed && !q.serves(validate.LacksDWARF) && (f.limited || !q.serves(validate.IsPublicPDB)), a == api.AnswerUnreachable, a == api.AnswerLost, q.lacking != nil:
		return symid.Lookup{}, false
	case len(q.query.Lookup.Keys) > 0:
		return q.query.Lookup, true
	}
	return symid.Lookup{Keys: q.query.Keys}, len(q.query.Keys) > 0
}

// serves reports whether the served file is stripped, as a function says for its key and rank.
func (q *question) serves(stripped func(k symid.Key, rank int) bool) bool {
	return slices.ContainsFunc(q.out.Found, func(f api.FoundFile) bool {
		return f.Served && slices.ContainsFunc(q.query.Keys, func(k symid.Key) bool { return stripped(k, f.Candidate.Rank) && shownPath(k) == f.Key })
	})
}

// explainUpstreams adds to the text of an answer why no upstream serves the key, or that an upstream has a better file.
func (q *question) explainUpstreams() {
	if q.out.Answer == api.AnswerServed && q.out.Upstream != "" {
		lack := "DWARF"
		if q.serves(validate.IsPublicPDB) {
			lack = "private symbols"
		}
		q.out.Text += "; this file has no " + lack + ", so debuggers get the debug file of upstream " + q.out.Upstream
	}
	if text := render.UpstreamAnswers(q.out.Upstreams); text != "" {
		q.out.Text += "; " + text
	}
	if advice := render.UpstreamAdvice(q.out.Upstreams); advice != "" && q.out.IsUnknownBuild() && q.out.Behind == "" {
		q.out.Next = advice
	}
}
