package fetch

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/sys/sleep"
	"symkeep/ops/fetch/internal/debugenv"
)

// A relay is a symbol server on loopback that forwards downloads to the cluster with the user's login. Other accounts can connect to
// it too, so its URL contains a secret. It is safe for concurrent use.
type relay struct {
	uplink  *uplink
	secret  string
	url     string
	journal *journal
	misses  debugenv.MissCache
}

// forgetMissesEvery is how often the relay deletes the misses that elfutils may have cached because of a failure.
const forgetMissesEvery = 500 * time.Millisecond

func newRelay(to *uplink, addr net.Addr, secret string, misses debugenv.MissCache) *relay {
	return &relay{uplink: to, secret: secret, url: "http://" + addr.String() + "/" + secret, journal: newJournal(), misses: misses}
}

type connKey struct{}

// start serves requests until stop is called, which also closes the listener.
func (r *relay) start(ctx context.Context, ln net.Listener) (stop func()) {
	r.misses.ForgetAll()
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // Ctrl-C is meant for the debugger
	server := &http.Server{
		Handler:           r,
		ReadHeaderTimeout: time.Minute,
		ErrorLog:          log.New(io.Discard, "", 0), // the terminal belongs to the debugger
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ConnContext:       func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
	}
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(ln) }) // it ends only with Close
	running.Go(func() {
		for isRunning := true; isRunning; {
			isRunning = sleep.For(ctx, forgetMissesEvery)
			for _, id := range r.journal.recentlyFailedBuilds() {
				r.misses.Forget(id)
			}
		}
	})
	return func() {
		server.Close()
		cancel()
		running.Wait()
	}
}

// ServeHTTP implements http.Handler.
func (r *relay) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	secret, path, _ := strings.Cut(strings.TrimLeft(req.URL.EscapedPath(), "/"), "/")
	if subtle.ConstantTimeCompare([]byte(secret), []byte(r.secret)) != 1 {
		http.Error(w, "this address is wrong or outdated: use the one from `symkeep debug`", http.StatusForbidden)
		return
	}
	if req.Method != http.MethodGet && req.Method != http.MethodHead {
		http.Error(w, "the relay only forwards downloads", http.StatusMethodNotAllowed)
		return
	}
	lookup, route, ok := parseDownload(path)
	if !ok || r.journal.isKnownMiss(lookup) {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	t := newRelayTransfer(w, req, lookup)
	err := r.forward(req.Context(), t, route)
	if errors.Is(err, errTooLarge) {
		t.refuse(http.StatusNotAcceptable)
		return
	}
	if req.Context().Err() == nil && !errors.Is(err, errClientGone) || err == nil {
		r.journal.record(lookup, err)
	} else {
		r.journal.recordInterruption(lookup)
	}
	switch {
	case err == nil:
	case t.sent > 0:
		t.breakOff()
	case isDefiniteMiss(err):
		t.refuse(http.StatusNotFound)
	case !t.isElfutils && (errors.Is(err, catalog.ErrNotFound) || errors.Is(err, api.ErrRefused)):
		t.refuse(http.StatusNotFound) // after a 401, these clients would ask for a password or give up on the server
	default:
		t.breakOff()
	}
}

func (r *relay) forward(ctx context.Context, t *relayTransfer, route string) error {
	from, err := r.uplink.source(ctx)
	if err != nil {
		return err
	}
	return from.ask(ctx, call{method: t.request.Method, route: route, header: t.prepareRequest, read: t.forwardResponse, advanced: t.recordProgress})
}

// isDefiniteMiss reports whether the server doesn't have a file, and no retry would change that.
func isDefiniteMiss(err error) bool {
	return errors.Is(err, catalog.ErrNotFound) && !errors.Is(err, api.ErrUpstreamDown)
}

// parseDownload returns the route on the server for a debugger's escaped path. It accepts only the keys of files, so that nobody can
// reach the API with the user's token. CAB files are left out: they have no known SHA-256, and debuggers also ask for the plain file.
func parseDownload(escaped string) (_ symid.Lookup, route string, ok bool) {
	lookup, err := symid.ParseLookup(escaped)
	if err != nil || lookup.Packed || lookup.ByCode {
		return lookup, "", false
	}
	if lookup.Source != "" {
		return lookup, fmt.Sprintf("buildid/%x/source%s", lookup.Keys[0].ID, lookup.Source), true
	}
	route, err = url.PathUnescape(escaped)
	elements := strings.FieldsFunc(route, func(r rune) bool { return r == '/' || r == '\\' })
	mayLeaveRoute := slices.Contains(elements, "..") || slices.Contains(elements, ".") // a proxy would resolve these
	return lookup, strings.Join(elements, "/"), err == nil && !mayLeaveRoute
}
