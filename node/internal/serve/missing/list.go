package missing

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/misses"
	"symkeep/node/internal/cluster/members"
)

// askTimeout is how long other members may take to send their counts.
const askTimeout = 2 * time.Second

// maxDemoted is how many symbols of system libraries and other exempt binaries a list skips to reach those of the user's own.
const maxDemoted = 1000

// PeerMisses returns the counts of this node.
func (s *Service) PeerMisses(context.Context) (peerapi.Misses, error) {
	return peerapi.Misses{Misses: s.counts.All(time.Now()), Refusals: s.refusals.All(time.Now())}, nil
}

// ListMissing adds the counts of all members, and omits symbols that were pushed or fetched since.
func (s *Service) ListMissing(ctx context.Context, q api.MissingQuery) (api.MissingSymbols, error) {
	counts, silent := s.askMembers(ctx)
	settings := s.fsm.Settings()
	sel := newSelection(q, settings, time.Now())
	found, err := s.findMissing(sel, counts)
	if err != nil {
		return api.MissingSymbols{}, err
	}
	slices.SortFunc(found, byImportance)
	out := api.MissingSymbols{Total: len(found), Days: sel.perDay(), Ignored: append([]string{}, settings.IgnoredModules...), Silent: silent}
	out.Missing = []api.MissingSymbol{}
	limit, demoted := cmp.Or(q.Limit, api.DefaultMissing), 0
	for len(found) > 0 && len(out.Missing)-min(demoted, maxDemoted) < limit { // upstreams may serve many of the first
		next := found[:min(len(found), max(limit, api.DefaultMissing))]
		batch, err := s.explain(ctx, next)
		if err != nil {
			return api.MissingSymbols{}, err
		}
		out.Total -= len(next) - len(batch.missing)
		out.Missing, out.Behind = append(out.Missing, batch.missing...), batch.behind
		demoted += batch.demoted
		found = found[len(next):]
	}
	slices.SortFunc(out.Missing, byImportance)
	out.Missing = out.Missing[:min(len(out.Missing), limit)]
	return out, nil
}

// byImportance sorts symbols of own products first. Within each group, misses come before refusals, and are sorted by their requests.
func byImportance(a, b api.MissingSymbol) int {
	if a.Own != b.Own {
		if a.Own {
			return -1
		}
		return 1
	}
	if aIsMiss := a.Refusal == ""; aIsMiss != (b.Refusal == "") {
		if aIsMiss {
			return -1
		}
		return 1
	}
	return cmp.Or(b.Count-a.Count, b.Last.Compare(a.Last), strings.Compare(a.Key, b.Key), cmp.Compare(a.Refusal, b.Refusal))
}

// findMissing returns the symbols that match the query and are still missing, or were refused.
func (s *Service) findMissing(sel *selection, counts []misses.Miss) ([]api.MissingSymbol, error) {
	found := []api.MissingSymbol{}
	names := ownNames{fsm: s.fsm, known: map[string]bool{}}
	for _, m := range counts {
		n := sel.count(m)
		if n == 0 {
			continue
		}
		path := pathOf(m.Key)
		served, err := s.arrived(path)
		if err != nil {
			return nil, err
		}
		if served && m.Refusal == "" {
			continue
		}
		symbol := newSymbol(m, path)
		symbol.Count = n
		if err := names.complete(&symbol, m.Key); err != nil {
			return nil, err
		}
		if m.Refusal == api.RefusedSource && !served && !symbol.Own {
			continue // gdb also requests the sources of system libraries, which a token would not provide
		}
		if sel.includes(symbol) {
			sel.add(m)
			found = append(found, symbol)
		}
	}
	return found, nil
}

// An explanation has the symbols of one batch that are still missing.
type explanation struct {
	missing []api.MissingSymbol
	demoted int    // symbols that turned out not to be own, because their binary needs no debug information
	behind  string // why the catalog of this node may be out of date; empty if it is not
}

// explain adds to each symbol why it is missing, and which keys are similar.
func (s *Service) explain(ctx context.Context, found []api.MissingSymbol) (out explanation, err error) {
	queries := make([]api.FindQuery, len(found))
	for i, m := range found {
		queries[i] = api.FindQuery{Q: m.Key, Name: m.Module, Brief: true}
	}
	answers, err := s.explainer.FindKeys(ctx, queries)
	if err != nil {
		return out, err
	}
	for i, a := range answers {
		if found[i].Refusal != "" {
			out.missing = append(out.missing, explainRefusal(found[i], a))
			continue
		}
		if a.IsServed() || a.Answer == api.AnswerPartial {
			continue // it was pushed a moment ago, or fetched from an upstream since the request
		}
		found[i].Answer, found[i].Text, found[i].Next, found[i].Note, found[i].Near = a.Answer, a.Text, a.Next, a.Note, a.Near
		found[i].Advice = a.Advice
		found[i].Upstreams = a.Upstreams
		if found[i].Own && a.Exempt != catalog.NotExempt {
			found[i].Own = false
			out.demoted++
		}
		out.missing = append(out.missing, found[i])
	}
	out.behind = answers[0].Behind
	return out, nil
}

// askMembers returns the sum of the counts of all members, and the names of the members that did not answer.
func (s *Service) askMembers(ctx context.Context) (sum []misses.Miss, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	all := [][]misses.Miss{s.counts.All(time.Now()), s.refusals.All(time.Now())}
	for a := range members.Ask(ctx, s.members.Others(), func(ctx context.Context, m catalog.Member) ([]misses.Miss, error) {
		if !s.members.Works(m.ID) {
			return nil, errmsg.Errorf(catalog.ErrUnavailable, "node %s is dead", m.Name)
		}
		return s.peers.Misses(ctx, s.members.AddrOf(m))
	}) {
		if a.Err != nil {
			silent = append(silent, a.Member.Name)
			continue
		}
		all = append(all, a.Value)
	}
	slices.Sort(silent)
	return misses.Merge(all...), silent
}
