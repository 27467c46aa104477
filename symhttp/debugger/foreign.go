package debugger

import (
	"context"
	"errors"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/serve/ranking"
	"symkeep/internal/symid"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/upstream"
	"symkeep/internal/validate"
	"symkeep/symhttp/gate"
)

// Upstreams has the files that the cluster fetches from other symbol servers.
type Upstreams interface {
	// FinderWithin returns nil if no upstream may be asked for the key. The result is valid as long as Locator.Version stays the same.
	FinderWithin(scope catalog.Scope, k symid.Key) upstream.Finder
	// AsksOwn reports whether an internal upstream may be asked for the key.
	AsksOwn(scope catalog.Scope, k symid.Key) bool
	// NeedsToken reports whether an upstream for the key is hidden from requests without a token.
	NeedsToken(k symid.Key) bool
	// ClosesSources reports whether the source code in a file is closed together with the cluster's own.
	ClosesSources(f *upstream.File) bool
	// PresetsFor returns the names of the upstreams that are presets without a secret, and may have the file for a key.
	PresetsFor(k symid.Key) []string
	ranking.Rater
	// Blobs opens the files that a Finder has returned. After an error, the Finder searches again.
	deliver.Blobs
}

// foreignPauses are the pauses before the retries for a file that cannot be read. The file may have been evicted, or its node may have
// stopped. If it is damaged, its node needs a moment to verify and delete it.
var foreignPauses = []time.Duration{0, 100 * time.Millisecond, time.Second}

// A finder searches the upstreams for one file.
type finder struct {
	find upstream.Finder
	name string // of the file, for the client
}

// finders returns the finders of the files that may answer a lookup for which no package has a file. A section is read from the debug
// file or the executable, as for packages, so no upstream is asked for a section.
func (d *Handler) finders(scope catalog.Scope, l symid.Lookup) (all []finder) {
	k, ok := upstream.KeyOf(l)
	if !ok || d.cfg.Upstreams == nil {
		return nil
	}
	keys := []symid.Key{k}
	if l.Section != "" {
		keys = append(keys, symid.BuildIDKey(symid.BuildID(k.ID), symid.Executable, ""))
	}
	for _, k := range keys {
		if f := d.cfg.Upstreams.FinderWithin(scope, k); f != nil {
			all = append(all, finder{f, upstream.FileName(l.Keys[0])})
		}
	}
	if all != nil && (l.Section != "" || l.Source != "") && !d.lacksDebugFile(scope, symid.BuildID(k.ID)) {
		if l.Section != "" {
			return nil
		}
		return ownOnly(all) // the debug file may have been imported without its sources
	}
	return all
}

// ownOnly changes finders so that they ask no foreign server.
func ownOnly(all []finder) []finder {
	for i := range all {
		all[i].find = all[i].find.OwnOnly()
	}
	return all
}

// lacksDebugFile reports whether it is certain that no package has DWARF for a build id.
func (d *Handler) lacksDebugFile(scope catalog.Scope, id symid.BuildID) bool {
	l, err := symid.ParseLookup("buildid/" + id.String() + "/debuginfo")
	if err != nil {
		return false
	}
	c, err := d.locate(scope, l.Keys, time.Now().Add(d.reachTimeout))
	return errors.Is(err, errMiss) || err == nil && validate.LacksDWARF(l.Keys[0], c.Rank)
}

// serveForeign answers a request for which no package has a file. The request arrived at start.
func (d *Handler) serveForeign(rc *fasthttp.RequestCtx, l symid.Lookup, finders []finder, start time.Time) lookupResult {
	if len(finders) > 0 {
		r := foreignRequest{rc: rc, lookup: l, start: start}
		if result, ok := d.tryFinders(&r, finders); ok {
			return result
		}
	}
	result := missed(rc) // not 401, which would make debuggers ask for a password for files that nobody has
	if gate.ScopeOf(rc).Anonymous && d.upstreamNeedsToken(l) {
		rc.Response.Header.Set(api.HeaderWithheld, api.WithheldUpstream)
	}
	return result
}

// servePresetSource answers a request without a token for a source file, if a preset upstream has it. Those servers are public, which
// is not known of any other upstream. It reports whether it has answered.
func (d *Handler) servePresetSource(rc *fasthttp.RequestCtx, l symid.Lookup, start time.Time) (lookupResult, bool) {
	k, ok := upstream.KeyOf(l)
	if !ok || d.cfg.Upstreams == nil {
		return 0, false
	}
	r := foreignRequest{rc: rc, lookup: l, start: start, only: d.cfg.Upstreams.PresetsFor(k)}
	if len(r.only) == 0 {
		return 0, false
	}
	return d.tryFinders(&r, d.finders(gate.ScopeOf(rc), l))
}

// upstreamNeedsToken reports whether a token would let a lookup reach more upstreams.
func (d *Handler) upstreamNeedsToken(l symid.Lookup) bool {
	if d.cfg.Upstreams == nil || len(l.Keys) == 0 {
		return false
	}
	k, ok := upstream.KeyOf(l)
	return ok && d.cfg.Upstreams.NeedsToken(k)
}

// serveBetter answers a request from the upstreams if the file c of a package is stripped, and they have a better one. It reports
// whether it has answered.
func (d *Handler) serveBetter(rc *fasthttp.RequestCtx, l symid.Lookup, c catalog.Candidate) (lookupResult, bool) {
	if c.Rank > ranking.MaxStripped || l.Source != "" {
		return 0, false
	}
	k, _ := upstream.KeyOf(l)
	relay, stripped := ranking.SearchBetter(gate.ScopeOf(rc), k, c.Rank)
	if !stripped {
		return 0, false
	}
	finders := d.finders(gate.ScopeOf(rc), l)
	if relay.OwnOnly {
		finders = ownOnly(finders)
	}
	r := foreignRequest{rc: rc, lookup: l, start: time.Now(), fallback: true, fallbackRank: c.Rank}
	return d.tryFinders(&r, finders)
}

// outranksFallback reports whether a file from an upstream is better than the file that a package has for a request.
func (d *Handler) outranksFallback(r *foreignRequest, f *upstream.File) bool {
	ctx, cancel := context.WithTimeout(d.base, firstHold)
	defer cancel()
	k, _ := upstream.KeyOf(r.lookup)
	return ranking.Prefers(ctx, d.cfg.Upstreams, k, f, r.fallbackRank)
}

// tryFinders answers a request with the first file that a finder has. It reports whether it has answered.
func (d *Handler) tryFinders(r *foreignRequest, finders []finder) (lookupResult, bool) {
	h := &r.rc.Request.Header
	if r.relay = upstream.ParseRelay(h.Peek(upstream.HeaderHops), h.Peek(upstream.HeaderOwnOnly)); r.relay.Hops >= upstream.MaxHops {
		return 0, false
	}
	for _, f := range finders {
		result, err := d.tryForeign(r, f)
		for _, pause := range foreignPauses {
			if err == nil || isMiss(err) {
				break
			}
			if r.identify(); time.Since(r.start) > r.waiter.Hold(r.redirected) || !sleep.For(d.base, pause) {
				break
			}
			result, err = d.tryForeign(r, f)
		}
		if err == nil {
			return result, true
		}
		if !isMiss(err) { // a reset would make some clients stop using this server, even for its own files
			d.quiet.Warn("cannot read upstream file", "err", err)
		}
	}
	return 0, false
}

// tryForeign answers a request with the file of a finder, unless it returns an error.
func (d *Handler) tryForeign(q *foreignRequest, f finder) (lookupResult, error) {
	rc, l, found := q.rc, q.lookup, d.await(q, f.find)
	if found.File == nil {
		return q.answerWithoutFile(found)
	}
	if !q.mayRead(found.File.Upstream) {
		return 0, errMiss
	}
	if q.fallback && !d.outranksFallback(q, found.File) {
		return 0, errMiss
	}
	withheld, err := d.withholdsForeign(rc, found.File)
	switch {
	case err != nil:
		return 0, err
	case withheld && q.fallback: // the package's stripped file is better than none
		return 0, errMiss
	case withheld:
		return withhold(rc, api.WithheldEmbedded), nil
	}
	r := representation{file: catalog.Candidate{Name: f.name, Digest: found.File.Digest}, fetched: found.File.Fetched}
	until := time.Now().Add(d.reachTimeout)
	if l.Section != "" {
		r.Answer, err = d.foreign.OpenSection(r.file.Digest, l.Section, until)
	} else {
		r.Answer, err = d.foreign.Open(wanted(rc, l, r.file), until)
	}
	if err != nil {
		return 0, err
	}
	defer r.Close()
	return d.respond(rc, l, r, until)
}
