package releases

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
)

// Upstreams finds files on other symbol servers. node/upstream implements it.
type Upstreams interface {
	FinderWithin(catalog.Scope, symid.Key) upstream.Finder
	Explain(context.Context, symid.Lookup) upstream.Result
}

const (
	fetchTime  = 10 * time.Second // for all files of a check
	peekTime   = time.Second      // for asking the other nodes which files they have cached
	maxFetches = 16               // at the same time
)

// A doubt is a gap unless an upstream has a file for one of the keys.
type doubt struct {
	gap
	file string
	keys []symid.Key

	upstream string // that has the file
	pending  bool   // an upstream may still send it
}

// gapUnlessUpstream leaves a gap to askUpstreams. Debuggers never get a file of an upstream for a key that a package has.
func (c *checker) gapUnlessUpstream(x gap, file string, keys []symid.Key) {
	if len(c.fsm.Upstreams()) == 0 || len(keys) == 0 || c.excuse(x, file).ignored || c.isServed(keys...) {
		c.gap(x, file)
		return
	}
	c.doubts = append(c.doubts, &doubt{gap: x, file: file, keys: keys})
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
			r.note(gap{kind: d.kind, platform: d.platform, text: "Debuggers get the missing file from the upstream " + d.upstream + "."}, d.file)
			continue
		}
		if r.gap(d.gap, d.file); d.pending && !certain {
			r.Behind = "an upstream may still send the missing files, so check again"
		}
	}
}

func (s *Service) resolve(ctx context.Context, d *doubt, fetch bool) {
	until, _ := ctx.Deadline()
	for _, key := range d.keys {
		lookup := symid.Lookup{Keys: []symid.Key{key}}
		key, ok := upstream.KeyOf(lookup)
		if !ok {
			continue
		}
		var result upstream.Result
		if !fetch {
			result = s.upstreams.Explain(ctx, lookup)
		} else if find := s.upstreams.FinderWithin(access.ScopeOf(ctx), key); find != nil {
			result = find("", upstream.Wait{Until: until, Patience: upstream.Patience})
			d.pending = d.pending || result.Pending() || result.Unknown()
		}
		if result.File != nil {
			d.upstream = result.File.Upstream
			return
		}
	}
}

// debugKeys returns the keys under which an upstream may have the lines of a program.
func (p *part) debugKeys() []symid.Key {
	return slices.DeleteFunc(slices.Clone(p.wants), func(k symid.Key) bool { return k.Kind == symid.KindPE })
}
