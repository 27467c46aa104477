package debugger

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/valyala/fasthttp"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/misses"
	"symkeep/internal/symid"
	"symkeep/symhttp/gate"
)

const (
	resolvedMost = 8192 // paths
	resolvedPath = 512  // bytes of the longest path
)

// A resolution is what a path means, and the file that one state of the catalog has for it.
type resolution struct {
	path    string // empty if it is not in the cache
	version uint64 // of the catalog
	missing bool
	found   bool // candidate is set; if missing is not set either, Locate has to be asked
	msfz    bool // clients that read compressed PDBs may be redirected to one
	probe   bool // the miss is only a step towards a portable PDB that is served
	symbol  misses.Symbol

	outOfScope bool // the miss is due to the scope; the client must not learn that

	route     lookupRoute
	lookup    symid.Lookup
	candidate catalog.Candidate
	finders   []finder // if missing is set

	scope catalog.Scope // of the requests for which it is valid
}

// resolved caches what paths came to. An entry is valid until the catalog changes. A hash gives each path a set of four entries, which
// fits into one line of the processor's cache and needs no lock.
type resolved struct {
	seed maphash.Seed
	sets [resolvedMost / 4]resolvedSet
}

type resolvedSet [4]atomic.Pointer[resolution]

func newResolved() *resolved { return &resolved{seed: maphash.MakeSeed()} }

func (r *resolved) set(path []byte) *resolvedSet {
	return &r.sets[maphash.Bytes(r.seed, path)%uint64(len(r.sets))]
}

// get returns what a path came to in a state of the catalog that may be past, or nil.
func (r *resolved) get(path []byte) *resolution {
	set := r.set(path)
	for i := range set {
		if s := set[i].Load(); s != nil && s.path == string(path) {
			return s
		}
	}
	return nil
}

// put caches a resolution, which must not change any more. It replaces an entry for the same path and scope, an empty or outdated one, or else
// the last one of the set.
func (r *resolved) put(path []byte, s *resolution) {
	if len(path) > resolvedPath {
		return
	}
	s.path = string(path)
	set, i := r.set(path), 0
	for i < len(set)-1 {
		if old := set[i].Load(); old == nil || old.version != s.version || old.path == s.path && old.scope.Equal(s.scope) {
			break
		}
		i++
	}
	set[i].Store(s)
}

// known returns what the path of a request came to in the present state, or nil. The result may be for any scope.
func (d *Handler) known(rc *fasthttp.RequestCtx) *resolution {
	s := d.resolved.get(rc.Request.Header.RequestURI())
	switch {
	case s == nil, s.msfz && acceptsMSFZ(&rc.Request.Header):
		return nil
	case d.current(s):
		return s
	}
	return nil
}

// resolve finds the file of a lookup, or the miss, if this node knows that without asking others.
func (d *Handler) resolve(rc *fasthttp.RequestCtx, r *resolution) {
	if r.lookup.Section != "" || r.lookup.ByCode {
		return // a file has to be read first
	}
	r.version = d.cfg.Locator.Version() // before the search, which may see a later state
	r.scope = gate.ScopeOf(rc)
	c, err := d.locateNow(r.scope, r.lookup.Keys)
	if err != nil && err != catalog.ErrNotFound { //nolint:errorlint // a wrapped miss is not certain: see Locator.LocateNow
		return
	}
	r.candidate, r.found, r.missing = c, err == nil, err != nil
	if r.missing {
		r.finders = d.finders(r.scope, r.lookup)
		r.probe = d.hasPortablePDB(r.scope, r.lookup)
		r.outOfScope = d.isOutOfScope(r.scope, r.lookup)
	}
	_, r.msfz = msfzKey(r.lookup)
	d.resolved.put(rc.Request.Header.RequestURI(), r)
}

// isOutOfScope reports whether the cluster serves a file that was not found within a scope.
func (d *Handler) isOutOfScope(scope catalog.Scope, l symid.Lookup) bool {
	mayHide := len(scope.Products) > 0 || scope.NoSources && isSource(l)
	if !mayHide {
		return false
	}
	_, err := d.cfg.Locator.LocateNow(l.Keys)
	return err == nil
}

// inScope returns the resolution for the scope of an authorized request. known is the result of Handler.known.
func (d *Handler) inScope(rc *fasthttp.RequestCtx, known *resolution) *resolution {
	scope := gate.ScopeOf(rc)
	if known.scope.Equal(scope) {
		return known
	}
	set := d.resolved.set(rc.Request.Header.RequestURI())
	for i := range set {
		if s := set[i].Load(); s != nil && s.path == known.path && s.scope.Equal(scope) && d.current(s) {
			return s
		}
	}
	r := &resolution{route: known.route, lookup: known.lookup, symbol: d.cfg.Misses.Symbol(known.lookup)}
	d.resolve(rc, r)
	return r
}

// current reports whether a resolution is valid in the present state.
func (d *Handler) current(s *resolution) bool {
	if s.missing {
		return d.cfg.Locator.StillMissing(s.version)
	}
	return d.cfg.Locator.Version() == s.version
}

func (d *Handler) locateNow(scope catalog.Scope, keys []symid.Key) (catalog.Candidate, error) {
	if !scope.Limited() {
		return d.cfg.Locator.LocateNow(keys)
	}
	return d.cfg.Locator.LocateNowWithin(scope, keys)
}
