package gate

import (
	"errors"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

// An invalidTokenError refuses a secret that is mistyped, unknown, revoked or expired. Its fields are for the audit log, not for the client.
type invalidTokenError struct {
	error
	id    string // empty if the secret is mistyped
	label string // empty unless the catalog has the token, or remembers that it was revoked
}

func (e invalidTokenError) Unwrap() error { return e.error }

var errMistyped = invalidTokenError{error: unauthorized(remedy.SetToken.With("the complete token"), "the token is mistyped or incomplete")}

// unknownToken returns the refusal for a hash that the catalog did not find.
func unknownToken(hash catalog.Digest, notFound error) error {
	e := invalidTokenError{id: catalog.Token{Hash: hash}.ID()}
	cause := "was revoked or belongs to another cluster"
	if revoked, ok := errors.AsType[*catalog.RevokedError](notFound); ok {
		e.label, cause = revoked.Label, "was revoked"
	}
	e.error = unauthorized(remedy.SetToken.With("a valid token"), "the token %s", cause)
	return e
}

func expiredToken(t *catalog.Token) error {
	err := unauthorized(remedy.SetToken.With("a new token"), "token %s (%s) expired at %s", t.ID(), t.Label, t.Expires.UTC().Format(time.RFC3339))
	return invalidTokenError{err, t.ID(), t.Label}
}

// nameInvalidToken adds to an origin the token that a refusal is about, if there is one.
func nameInvalidToken(o *catalog.Origin, refusal error) {
	if e, ok := errors.AsType[invalidTokenError](refusal); ok {
		o.Token, o.Label = e.id, e.label
	}
}

type tokenErrorKey struct{} // user value of a debugger's request with a token that was not accepted

// DebuggerTokenError returns why AuthorizeDebugger has not accepted the token in a request, or nil. The request may have been allowed
// without it.
func DebuggerTokenError(rc *fasthttp.RequestCtx) error {
	err, _ := rc.UserValue(tokenErrorKey{}).(error)
	return err
}

// ReportDebugger returns the origin of a request that has a DebuggerTokenError. A debugger repeats its token for every module, so
// ReportDebugger reports each token and address only once in reportEvery. Anybody can invent tokens, so those that the cluster never
// had count as one, and have their own limit.
func (g *Gate) ReportDebugger(rc *fasthttp.RequestCtx) (o catalog.Origin, report bool) {
	err := DebuggerTokenError(rc)
	if err == nil {
		return o, false
	}
	o = g.origin(rc)
	nameInvalidToken(&o, err)
	if o.Label == "" {
		return o, g.reportedUnknown.add(o.Addr, time.Now())
	}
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
