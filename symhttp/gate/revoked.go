package gate

import (
	"errors"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

// An unknownTokenError refuses a well-formed secret that belongs to no token. Its fields are for the audit log, not for the client.
type unknownTokenError struct {
	error
	id    string
	label string // empty unless the catalog remembers that the token was revoked
}

func (e unknownTokenError) Unwrap() error { return e.error }

// unknownToken returns the refusal for a hash that the catalog did not find.
func unknownToken(hash catalog.Digest, notFound error) error {
	e := unknownTokenError{id: catalog.Token{Hash: hash}.ID()}
	cause := "was revoked or belongs to another cluster"
	if revoked, ok := errors.AsType[*catalog.RevokedError](notFound); ok {
		e.label, cause = revoked.Label, "was revoked"
	}
	e.error = unauthorized(remedy.SetToken.With("a valid token"), "the token %s", cause)
	return e
}

// nameUnknownToken adds to an origin the token that a refusal is about, if there is one.
func nameUnknownToken(o *catalog.Origin, refusal error) {
	if e, ok := errors.AsType[unknownTokenError](refusal); ok {
		o.Token, o.Label = e.id, e.label
	}
}

// RevokedDebugger returns the origin of a request that AuthorizeDebugger has refused because its token was revoked. A debugger repeats
// the token for every module, so RevokedDebugger reports each token and address only once in reportEvery.
func (g *Gate) RevokedDebugger(rc *fasthttp.RequestCtx, refusal error) (o catalog.Origin, report bool) {
	if e, ok := errors.AsType[unknownTokenError](refusal); !ok || e.label == "" {
		return o, false
	}
	o = g.origin(rc)
	nameUnknownToken(&o, refusal)
	return o, g.reported.add(o.Token+" "+o.Addr, time.Now())
}

const (
	reportEvery = time.Hour
	maxReported = 4096 // in reportEvery
)

// reported remembers what has been reported lately.
type reported struct {
	mu    sync.Mutex
	since time.Time
	keys  map[string]bool
}

// add records a key, and reports whether it is new and there was room for it.
func (r *reported) add(key string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.keys == nil || now.Sub(r.since) >= reportEvery {
		r.since, r.keys = now, map[string]bool{}
	}
	if r.keys[key] || len(r.keys) >= maxReported {
		return false
	}
	r.keys[key] = true
	return true
}
