package explain

import (
	"context"
	"iter"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/serve/ranking"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
	"symkeep/internal/validate"
)

// Upstreams knows what other symbol servers have answered.
type Upstreams interface {
	// Explain asks the home node of a key. It sends nothing to an upstream, so a query cannot start a download.
	Explain(ctx context.Context, l symid.Lookup) upstream.Result
	ranking.Rater
}

// Bounds of the requests to home nodes, for all queries of one request.
const (
	homeRequests = 16 // at the same time
	homeTimeout  = 5 * time.Second
)

// findUpstream adds what the upstreams have for the keys that no package serves, or serves only with a stripped file.
func (f *finder) findUpstream(ctx context.Context, all []*question) {
	if len(f.fsm.Upstreams()) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, homeTimeout)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(homeRequests)
	for _, q := range all {
		l, ok := q.upstreamLookup()
		if !ok || ctx.Err() != nil {
			continue
		}
		g.Go(func() error {
			if q.out.Answer == api.AnswerServed {
				f.findBetter(ctx, q)
				return nil
			}
			result := f.upstreams.Explain(ctx, l)
			if result.File != nil {
				q.out.Answer, q.out.Upstream, q.cached = api.AnswerUpstream, result.File.Upstream, result.File
			}
			f.addAnswers(ctx, q, result)
			return nil
		})
	}
	_ = g.Wait()
}

// findBetter adds the upstream whose file debuggers get instead of a stripped file of a package.
func (f *finder) findBetter(ctx context.Context, q *question) {
	for served, rank := range q.servedRanks() {
		l := q.query.Lookup
		if len(l.Keys) == 0 {
			l.Keys = []symid.Key{served}
		}
		k, _ := upstream.KeyOf(l)
		relay, stripped := ranking.SearchBetter(access.ScopeOf(ctx), k, rank)
		if !stripped {
			continue
		}
		result := f.upstreams.Explain(ctx, l)
		if result.File != nil && ranking.Prefers(ctx, f.upstreams, k, result.File, rank) {
			q.out.Upstream = result.File.Upstream
		}
		if !relay.OwnOnly { // otherwise the answers would include upstreams that are not asked
			f.addAnswers(ctx, q, result)
		}
		return
	}
}

// addAnswers adds why the upstreams have supplied no file. Scoped tokens do not get this, because it shows which names other products
// have made private. After a timeout it would wrongly blame the upstreams.
func (f *finder) addAnswers(ctx context.Context, q *question, result upstream.Result) {
	if !f.limited && ctx.Err() == nil {
		q.out.Upstreams = result.Answers
	}
}

// upstreamLookup returns the request of a debugger for which nodes might ask upstreams. An id without a path stands for the debug file.
func (q *question) upstreamLookup() (symid.Lookup, bool) {
	switch a := q.out.Answer; {
	case a == api.AnswerUnreachable, a == api.AnswerLost, q.lacking != nil:
		return symid.Lookup{}, false
	case len(q.query.Lookup.Keys) > 0:
		return q.query.Lookup, true
	}
	return symid.Lookup{Keys: q.query.Keys}, len(q.query.Keys) > 0
}

// servedRanks returns the keys of the query that a package serves, each with the rank of its file.
func (q *question) servedRanks() iter.Seq2[symid.Key, int] {
	return func(yield func(symid.Key, int) bool) {
		for _, k := range q.query.Keys {
			for _, f := range q.out.Found {
				if f.Served && shownPath(k) == f.Key && !yield(k, f.Candidate.Rank) {
					return
				}
			}
		}
	}
}

// shortcoming says why the served file is worse than the file of an upstream.
func (q *question) shortcoming() string {
	for k, rank := range q.servedRanks() {
		if validate.LacksDWARF(k, rank) {
			return "has no DWARF"
		}
		if validate.IsPublicPDB(k, rank) {
			return "has no private symbols"
		}
	}
	return "is stripped"
}

// explainUpstreams adds to the text of an answer why no upstream serves the key, or that an upstream has a better file.
func (q *question) explainUpstreams() {
	if q.out.Answer == api.AnswerServed && q.out.Upstream != "" {
		q.out.Text += "; this file " + q.shortcoming() + ", so debuggers receive the debug file from upstream " + q.out.Upstream
	}
	if text := render.UpstreamAnswers(q.out.Upstreams); text != "" {
		q.out.Text += "; " + text
	}
	hasOwnAdvice := q.out.Behind != "" || q.asksFor(symid.KindSource) // a source file cannot be pushed by itself
	if advice := render.UpstreamAdvice(q.out.Upstreams); advice != "" && q.out.IsUnknownBuild() && !hasOwnAdvice {
		q.out.Advise(remedy.Say("%s", advice))
		q.mayBeVendors = false
	}
}
