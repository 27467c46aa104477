package debugger

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/symid"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/upstream"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
)

// errNobody says that no node can answer for the key now.
var errNobody = errors.New("no up-to-date node is reachable")

// lookup serves one debugger request. A path that is not a key is a miss: debuggers
// probe for file.ptr and index2.txt, and some stop asking a server that answers a
// miss with anything but 404.
func (d *Handler) lookup(rc *fasthttp.RequestCtx, path string, start time.Time) *resolution {
	l, err := symid.ParseLookup(path)
	l.Keys = append(l.Keys, symid.ShortTimestampKeys(l.Keys)...)
	r := &resolution{route: routeOf(l, err), lookup: l, symbol: d.cfg.Misses.Symbol(l)}
	switch {
	case err != nil:
		r.missing = true
	case d.redirectToMSFZ(rc, l):
		d.answered(rc, r.route, statusOf(http.StatusFound), start)
		return r
	default:
		d.resolve(rc, r)
	}
	d.answer(rc, r, start)
	return r
}

// answer serves the file that a path leads to.
func (d *Handler) answer(rc *fasthttp.RequestCtx, r *resolution, start time.Time) {
	result := d.serveFile(rc, r, start)
	if !r.probe || result != resultMiss {
		d.totals.add(rc, &r.lookup, result)
	}
	d.answered(rc, r.route, result, start)
}

func (d *Handler) answered(rc *fasthttp.RequestCtx, route lookupRoute, result lookupResult, start time.Time) {
	if rc.Response.StatusCode() >= http.StatusBadRequest && gate.DebuggerTokenError(rc) != nil { // proxies may cache other answers
		rc.Response.Header.Set(upstream.HeaderInvalidToken, "true")
	}
	d.cfg.Origins.allow(rc)
	d.counts.add(route, result, start)
}

// metadata tells debuginfod clients which build ids and files there are. It is a miss for
// queries that they do not know, as for nodes that cannot tell now.
func (d *Handler) metadata(rc *fasthttp.RequestCtx) {
	start, q := time.Now(), rc.QueryArgs()
	defer d.cfg.Origins.allow(rc)
	if lacksTokenForSources(rc) { // symbols are open only to those who know their ID
		d.counts.add(routeMetadata, withhold(rc, api.WithheldSource), start)
		return
	}
	ctx, cancel := context.WithTimeout(gate.WithCaller(d.base, rc), d.reachTimeout)
	defer cancel()
	m, err := d.cfg.Locator.Metadata(ctx, string(q.Peek("key")), string(q.Peek("value")))
	if err != nil {
		if !errors.Is(err, catalog.ErrInvalid) {
			d.server.Log().Warn("cannot complete metadata query", "err", err)
		}
		symhttp.Miss(rc)
		d.counts.add(routeMetadata, resultMiss, start)
		return
	}
	d.server.Reply(rc, http.StatusOK, m)
	d.counts.add(routeMetadata, resultHit, start)
}

// serveFile answers a request and returns the result for metrics. If the bytes cannot be reached, it
// retries for the time of reachTimeout, beginning with the search for the file.
func (d *Handler) serveFile(rc *fasthttp.RequestCtx, r *resolution, start time.Time) lookupResult {
	if isSource(r.lookup) && lacksTokenForSources(rc) {
		if result, ok := d.servePresetSource(rc, r.lookup, start); ok {
			return result
		}
		return withhold(rc, api.WithheldSource) // whether or not the file exists
	}
	if r.missing {
		return d.serveForeign(rc, r.lookup, r.finders, start)
	}
	until := start.Add(d.reachTimeout)
	var pause time.Duration // the first retry comes at once: the file of an answer may have been replaced
	for {
		result, err := d.try(rc, r, until)
		switch {
		case err == nil:
			return result
		case errors.Is(err, errMiss):
			return d.serveForeign(rc, r.lookup, d.finders(gate.ScopeOf(rc), r.lookup), start)
		case errors.Is(err, deliver.ErrNoForm):
			return missed(rc)
		case errors.Is(err, errNobody):
			d.quiet.Warn("cannot complete lookup", "err", err)
			symhttp.Reset(rc)
			return resultUnanswered
		case errors.Is(err, api.ErrLost):
			d.quiet.Warn("blob lost", "err", err)
			symhttp.Reset(rc)
			return resultUnreached
		}
		if !sleep.For(d.base, min(pause/2+rand.N(pause/2+1), time.Until(until))) || !time.Now().Before(until) {
			d.quiet.Warn("blob unreachable", "err", err)
			symhttp.Reset(rc)
			return resultUnreached
		}
		pause = min(max(2*pause, 50*time.Millisecond), time.Second)
		r = &resolution{route: r.route, lookup: r.lookup}
	}
}

// missed answers 404 to a lookup, because this node knows that the cluster has no such file. No other function answers misses of
// lookups.
func missed(rc *fasthttp.RequestCtx) lookupResult {
	symhttp.Miss(rc)
	return resultMiss
}

// try answers a request once. An error that is neither a miss nor errNobody may be temporary.
func (d *Handler) try(rc *fasthttp.RequestCtx, r *resolution, until time.Time) (lookupResult, error) {
	switch {
	case r.lookup.Section != "":
		return d.section(rc, r.lookup, until)
	case r.lookup.ByCode:
		return d.byCode(rc, r.lookup, until)
	}
	c := r.candidate
	if !r.found {
		var err error
		if c, err = d.locate(gate.ScopeOf(rc), r.lookup.Keys, until); err != nil {
			return 0, err
		}
	}
	if result, ok := d.serveBetter(rc, r.lookup, c); ok {
		return result, nil
	}
	waiting := time.Now()
	if withheld, err := d.withholds(rc, c); err != nil {
		return 0, err
	} else if withheld {
		return withhold(rc, api.WithheldEmbedded), nil
	}
	until = until.Add(time.Since(waiting))
	a, err := d.store.Open(wanted(rc, r.lookup, c), until)
	if err != nil {
		return 0, err
	}
	defer a.Close()
	return d.respond(rc, r.lookup, representation{Answer: a, file: c}, until)
}

// section serves one ELF section as it is stored: that of the debug file or, if
// it has none, that of the executable, as elfutils looks for it.
func (d *Handler) section(rc *fasthttp.RequestCtx, l symid.Lookup, until time.Time) (lookupResult, error) {
	r, err := d.openSection(gate.ScopeOf(rc), l, until)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	if withheld, err := d.withholds(rc, r.file); err != nil {
		return 0, err
	} else if withheld {
		return withhold(rc, api.WithheldEmbedded), nil
	}
	return d.respond(rc, l, r, until)
}

// openSection finds the section that a lookup asks for.
func (d *Handler) openSection(scope catalog.Scope, l symid.Lookup, until time.Time) (r representation, err error) {
	for _, artifact := range []symid.Artifact{symid.Debuginfo, symid.Executable} {
		keys := slices.DeleteFunc(slices.Clone(l.Keys), func(k symid.Key) bool { return k.Artifact != artifact })
		if len(keys) == 0 {
			continue
		}
		if r.file, err = d.locate(scope, keys, until); err == nil {
			r.Answer, err = d.store.OpenSection(r.file.Digest, l.Section, until)
		}
		if !isMiss(err) {
			return r, err
		}
	}
	return r, errMiss
}

// wanted returns the form of the file that a request asks for.
func wanted(rc *fasthttp.RequestCtx, l symid.Lookup, c catalog.Candidate) deliver.Variant {
	w := deliver.Variant{Digest: c.Digest}
	switch ranged := rc.IsGet() && len(rc.Request.Header.Peek("Range")) > 0; {
	case l.Packed:
		w.Form, w.Member = deliver.Cabinet, memberName(l, c)
	case !ranged:
		w.Form = acceptedEncodings(rc, l)
	}
	return w
}

// errMiss says that the cluster certainly has no file to serve.
var errMiss = errors.New("miss")

// isMiss reports whether there is no such file, or it does not have what was asked for.
func isMiss(err error) bool { return errors.Is(err, errMiss) || errors.Is(err, deliver.ErrNoForm) }

// locate asks the cluster for the file to serve.
func (d *Handler) locate(scope catalog.Scope, keys []symid.Key, until time.Time) (catalog.Candidate, error) {
	ctx, cancel := context.WithTimeout(d.base, min(symhttp.LookupTimeout, time.Until(until)))
	defer cancel()
	c, err := d.cfg.Locator.Locate(access.WithScope(ctx, scope), keys)
	switch {
	case err == nil:
		return c, nil
	case errors.Is(err, catalog.ErrNotFound):
		return c, errMiss
	}
	return c, fmt.Errorf("%w: %w", errNobody, err)
}

// memberName is the file name that the client wants to unpack.
func memberName(l symid.Lookup, c catalog.Candidate) string {
	switch k := l.Keys[0]; {
	case k.Kind == symid.KindBreakpad:
		return symid.SymStem(k.Name) + ".sym"
	case k.Name != "":
		return k.Name
	}
	return c.Name
}

// routeOf returns the route for metrics.
func routeOf(l symid.Lookup, err error) lookupRoute {
	switch {
	case err != nil:
		return routeNone
	case l.Source != "":
		return routeSource
	case l.Section != "":
		return routeSection
	case l.Leaf == "" && l.Keys[0].Artifact == symid.Debuginfo:
		return routeDebuginfo
	case l.Leaf == "":
		return routeExecutable
	case l.ByCode || l.Keys[0].Kind == symid.KindBreakpad:
		return routeBreakpad
	case l.Packed:
		return routePacked
	}
	return routeStore
}

// fromDebuginfod reports whether the route is one of debuginfod's.
func fromDebuginfod(l symid.Lookup) bool { return l.Leaf == "" }

// tooLarge reports whether the client refuses files of that size.
func tooLarge(rc *fasthttp.RequestCtx, size int64) bool {
	limit, ok := deliver.ParseOffset(string(rc.Request.Header.Peek("X-DEBUGINFOD-MAXSIZE")))
	return ok && limit > 0 && size > limit
}

// statusOf returns the result for metrics.
func statusOf(status int) lookupResult {
	switch status {
	case http.StatusNotModified:
		return resultNotModified
	case http.StatusPartialContent:
		return resultPartial
	case http.StatusNotAcceptable, http.StatusPreconditionFailed, http.StatusRequestedRangeNotSatisfiable:
		return resultNotAcceptable
	}
	return resultHit
}
