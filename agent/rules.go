package agent

import (
	"context"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

// clusterRules is by what a cluster judges a package.
type clusterRules struct {
	server *api.Client // nil if none answered
	policy catalog.Policy
	fails  map[string]bool // codes that are errors by the table of its build
}

// learnRules asks the first server that answers within limit. If none does, only those codes count as errors
// that no policy may allow.
func learnRules(ctx context.Context, list []Server, limit time.Duration) clusterRules {
	rules := clusterRules{fails: map[string]bool{}}
	for _, s := range list {
		r := s.Unwrap()
		rctx, cancel := context.WithTimeout(ctx, limit)
		policy, err := r.Policy(rctx)
		table, tableErr := r.Findings(rctx)
		cancel()
		if err != nil || tableErr != nil {
			continue
		}
		rules.server, rules.policy = r, policy.Policy()
		for _, c := range table.Findings {
			rules.fails[c.Code] = c.Severity == catalog.Error
		}
		return rules
	}
	for _, c := range validate.Checks() {
		rules.fails[c.Code] = c.Fixed != ""
	}
	return rules
}

// A missing names the findings that say of a file that something is not in its package.
type missing struct {
	file int // position in the result
	code string
}

// A presence says whether another package has a file that is missing from this one.
type presence int

const (
	absent    presence = iota
	undecided          // the server did not respond, or a package that may have the file has no verdict yet
	present
)

// elsewhere asks the cluster for the files that errors report as missing.
func (rules clusterRules) elsewhere(ctx context.Context, r api.Result, needs []validate.Need, cfg Config) map[missing]presence {
	errs := map[missing]bool{}
	for no, f := range r.Files {
		for _, x := range f.Findings {
			errs[missing{no, x.Code}] = errs[missing{no, x.Code}] || x.Severity == catalog.Error
		}
	}
	found, asked, queries := map[missing]presence{}, []missing(nil), []api.FindQuery(nil)
	for _, n := range needs {
		m := missing{n.File, n.Code}
		switch {
		case !errs[m]:
		case rules.server == nil || len(queries) == api.MaxFindQueries:
			found[m] = undecided
		default:
			asked, queries = append(asked, m), append(queries, api.FindQuery{Q: n.Key.Paths()[0], Needed: true})
		}
	}
	if len(queries) == 0 {
		return found
	}
	ctx, cancel := context.WithTimeout(ctx, cfg.Probe)
	defer cancel()
	// Ask for pending packages first, because one may become good between the requests. LeaveOut does not rely on them, because a
	// wrong guess would fail the whole package.
	pending := !cfg.LeaveOut && rules.hasPending(ctx, cfg.Product)
	answers, err := rules.server.FindAll(ctx, queries)
	for i, m := range asked {
		switch {
		case err == nil && answers[i].Answer == api.AnswerServed:
			found[m] = present
		case pending || err != nil || !isAbsent(answers[i].Answer):
			found[m] = max(found[m], undecided)
		}
	}
	return found
}

// hasPending reports whether a package of the product is waiting for its verdict. It may contain any file, because its keys are not
// known yet. If the request fails, hasPending assumes that there is one, which leaves the decision to the cluster.
func (rules clusterRules) hasPending(ctx context.Context, product string) bool {
	page, err := rules.server.Packages(ctx, api.PackagesQuery{Product: product, State: catalog.StateCommitted, Limit: 1})
	return err != nil || len(page.Packages) > 0
}

// isAbsent reports whether no good package has a key, nor one that may become good.
func isAbsent(a api.Answer) bool {
	return a == api.AnswerNeverSeen || a == api.AnswerFailed || a == api.AnswerDeleted || a == api.AnswerUpstream
}
