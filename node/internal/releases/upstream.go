package releases

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/serve/ranking"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
	"symkeep/raftfsm/view"
)

// Upstreams finds files on other symbol servers. node/upstream implements it.
type Upstreams interface {
	FinderWithin(catalog.Scope, symid.Key) upstream.Finder
	Explain(context.Context, symid.Lookup) upstream.Result
	ranking.Rater
}

const (
	fetchTime  = 10 * time.Second // for all files of a check
	peekTime   = time.Second      // for asking the other nodes which files they have cached
	maxFetches = 16               // at the same time
)

// A doubt is a gap unless debuggers get a sufficient file from an upstream for one of the keys.
type doubt struct {
	gap
	file  string
	keys  []symid.Key
	local view.Views // the packages that the caller may read

	upstream string // that has the file
	pending  bool   // an upstream may still send it
}

// gapUnlessUpstream leaves a gap to askUpstreams.
func (c *checker) gapUnlessUpstream(x gap, file string, keys []symid.Key) {
	if len(c.fsm.Upstreams()) == 0 || len(keys) == 0 || c.excuse(x, file).ignored {
		c.gap(x, file)
		return
	}
	c.doubts = append(c.doubts, &doubt{gap: x, file: file, keys: keys, local: c.fsm})
}

// askUpstreams turns the doubts of a report into gaps and notes.
func (s *Service) askUpstreams(ctx context.Context, r *report, fetch bool) {
	limit := peekTime
	if fetch {
		limit = fetchTime
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var asking errgroup.Group
	asking.SetLimit(maxFetches)
	for _, d := range r.doubts {
		asking.Go(func() error { s.resolve(ctx, d, fetch); return nil })
	}
	_ = asking.Wait() // no function fails
	certain := len(r.Gaps) > 0 || slices.ContainsFunc(r.doubts, func(d *doubt) bool { return d.upstream == "" && !d.pending })
	for _, d := range r.doubts {
		if d.upstream != "" {
			r.note(gap{kind: d.kind, platform: d.platform, text: "The missing file is served from the upstream " + d.upstream + "."}, d.file)
			continue
		}
		if r.gap(d.gap, d.file); d.pending && !certain {
			r.Behind = "an upstream may still provide the missing files, so run the check again"
		}
	}
}

// resolve finds the upstream whose file closes the gap of a doubt.
func (s *Service) resolve(ctx context.Context, d *doubt, fetch bool) {
	for _, key := range d.keys {
		f, rating := s.servedFromUpstream(ctx, d, key, fetch)
		if f == nil {
			continue
		}
		if d.kind == api.GapNoImage || s.hasReadableLines(ctx, d, rating, fetch) {
			d.upstream = f.Upstream
			return
		}
	}
}

// hasReadableLines is checker.hasLines for a file from an upstream.
func (s *Service) hasReadableLines(ctx context.Context, d *doubt, rating upstream.Rating, fetch bool) bool {
	isUseless := func(code string) bool { return slices.Contains(uselessCodes, code) }
	if !rating.Lines || slices.ContainsFunc(rating.Codes, isUseless) {
		return false
	}
	if len(rating.DWZ) == 0 {
		return true
	}
	if _, pushed, _ := d.local.Find(rating.DWZ); pushed { // servedFromUpstream handles an error
		return true
	}
	dwz, _ := s.servedFromUpstream(ctx, d, rating.DWZ[0], fetch)
	return dwz != nil
}

// servedFromUpstream returns the file that debuggers get for a key, or nil if it does not come from an upstream. It sets d.pending if
// that is not known yet.
func (s *Service) servedFromUpstream(ctx context.Context, d *doubt, key symid.Key, fetch bool) (*upstream.File, upstream.Rating) {
	var none upstream.Rating
	scope := access.ScopeOf(ctx)
	lookup := symid.Lookup{Keys: []symid.Key{key}}
	local, pushed, err := d.local.Find(lookup.Keys)
	if err != nil {
		d.pending = true
		return nil, none
	}
	key, ask := upstream.KeyOf(lookup)
	var relay upstream.Relay
	if ask && pushed {
		relay, ask = ranking.SearchBetter(scope, key, local.Rank)
	}
	if !ask {
		return nil, none
	}

	var result upstream.Result
	if !fetch {
		result = s.upstreams.Explain(ctx, lookup)
	} else if find := s.upstreams.FinderWithin(scope, key); find != nil {
		until, _ := ctx.Deadline()
		result = find("", upstream.Wait{Until: until, Patience: upstream.Patience, Relay: relay})
		d.pending = d.pending || result.Pending() || result.Unknown()
	}
	if result.File == nil {
		return nil, none
	}

	rating, err := s.upstreams.Rate(ctx, key, result.File)
	if err != nil {
		d.pending = true
		return nil, none
	}
	if pushed && !ranking.Outranks(key, rating.Rank, local.Rank) {
		return nil, none
	}
	return result.File, rating
}

// debugKeys returns the keys under which an upstream may have the lines of a program.
func (p *part) debugKeys() []symid.Key {
	return slices.DeleteFunc(slices.Clone(p.wants), func(k symid.Key) bool { return k.Kind == symid.KindPE })
}
