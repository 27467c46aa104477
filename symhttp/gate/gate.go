// Package gate decides which requests a node accepts. It reads the token of a request, compares it with the role that the
// request needs, and records who sent the request. It returns errors and writes no answers. The errors of refused requests wrap
// api.ErrRefused. All types are safe for concurrent use.
package gate

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A Catalog provides the tokens of the cluster, and the settings that say which requests need one.
type Catalog interface {
	// Access returns which requests need a token now. The error wraps catalog.ErrUnavailable if this node has
	// just joined and does not have the settings yet.
	Access() (catalog.Access, error)
	// Token returns the token whose secret has a hash, or a catalog.ErrNotFound. The token may have expired.
	// A node without a cluster returns the zero value, because it has no tokens and nothing to protect.
	Token(hash catalog.Digest) (catalog.Token, error)
	// Product returns the product of a package.
	Product(ctx context.Context, id catalog.PackageID) (string, error)
	// HasNoLogins reports whether the cluster has neither tokens nor trust rules.
	HasNoLogins() bool
	// Version changes whenever the catalog changes.
	Version() uint64
}

// Roles that a route may need, but that no token has.
const (
	Anybody catalog.Role = "anybody" // the route never needs a token
	Member  catalog.Role = "member"  // only members of the cluster; the peer port has checked that
)

// maxCached bounds the tokens that a gate caches.
const maxCached = 4096

// A Gate checks the tokens of requests.
type Gate struct {
	catalog    Catalog
	sessions   Sessions
	proxies    Proxies
	hosts      Hosts
	accessWait time.Duration
	failures   failures

	reported, reportedUnknown reported // see ReportDebugger

	mu     sync.RWMutex
	at     uint64                            // version of the catalog from which cached was read
	cached map[catalog.Digest]*catalog.Token // the tokens are never changed
}

// New returns a gate. On a node that has just joined, a request waits up to accessWait for Catalog.Access. sessions may be nil.
func New(c Catalog, sessions Sessions, proxies Proxies, hosts Hosts, accessWait time.Duration) *Gate {
	return &Gate{catalog: c, sessions: sessions, proxies: proxies, hosts: hosts, accessWait: accessWait, cached: map[catalog.Digest]*catalog.Token{}}
}

// Authorize returns an error unless the token of a request has the necessary role, or the cluster is open to everybody. It also
// stores the caller, which WithCaller adds to the context of later calls. It refuses scoped tokens.
func (g *Gate) Authorize(rc *fasthttp.RequestCtx, need catalog.Role, readSecret SecretReader) error {
	if err := g.AuthorizeFiltered(rc, need, readSecret); err != nil {
		return err
	}
	return AuthorizeScope(rc, catalog.RoleOperator)
}

// AuthorizeFiltered is Authorize for a route that reads only within the scope of the request, and so accepts scoped tokens.
func (g *Gate) AuthorizeFiltered(rc *fasthttp.RequestCtx, need catalog.Role, readSecret SecretReader) error {
	who := &access.Caller{Origin: g.origin(rc)}
	SetCaller(rc, who) // first, because the audit log also has the callers of refused requests
	if need == Anybody {
		return nil
	}
	secret := readSecret(&rc.Request)
	t, err := g.login(rc, secret, g.secretFailed)
	who.Session = sessionOf(rc)
	if v := visitOf(rc); v != nil && secret == "" {
		t, who.Session, err = v.token, v.session, v.refused
	}
	if t != nil {
		who.Token, who.Origin.Token, who.Origin.Label = *t, t.ID(), t.Label
		rc.SetUserValue(tokenKey{}, t)
	}
	if err != nil {
		nameInvalidToken(&who.Origin, err)
		return err
	}
	if err := g.limitSources(rc, t, catalog.Access.ClosesAPISources); err != nil {
		return err
	}
	if err := g.allow(rc, t, need); err != nil || t != nil || need == catalog.RoleReader {
		return err
	}
	return g.checkHost(rc) // a browser sends no cookie or password of the node under another name, so a token is enough
}

// AuthorizePackage returns an error if the caller in ctx has a token that is limited to other products than the product of a
// package. id is the text in the request.
func (g *Gate) AuthorizePackage(ctx context.Context, id string) error {
	if len(access.CallerOf(ctx).Token.Products) == 0 {
		return nil
	}
	pkg, err := catalog.ParsePackageID(id)
	if err != nil {
		return err
	}
	product, err := g.catalog.Product(ctx, pkg)
	if err != nil {
		return err
	}
	return AuthorizeProduct(ctx, product)
}

// AuthorizeProduct returns an error if the caller in ctx has a token that is limited to other products.
func AuthorizeProduct(ctx context.Context, product string) error {
	if t := access.CallerOf(ctx).Token; !t.Hash.IsZero() && !t.MayChange(product) {
		return forbidden("token %s (%s) is limited to product %s and cannot access %q", t.ID(), t.Label, strings.Join(t.Products, ", "), product)
	}
	return nil
}

var errNoToken = unauthorized(remedy.SendToken.With(), "this request needs a token")

// errNoTokenYet is errNoToken in a cluster in which nobody can have one.
var errNoTokenYet = unauthorized(
	remedy.Say("create the first one on a node with `symkeep token create --data-dir DIR --role operator admin`, then %s", remedy.SetToken.With("it")),
	"this request needs a token, but the cluster has none yet")

// allow checks the role of a token. If t is nil, it checks whether the request needs a token.
func (g *Gate) allow(rc *fasthttp.RequestCtx, t *catalog.Token, need catalog.Role) error {
	switch {
	case t == nil:
		a, err := g.withoutToken(rc)
		switch {
		case err != nil:
			return err
		case a.API && g.catalog.HasNoLogins():
			return errNoTokenYet
		case a.API:
			return errNoToken
		}
		return g.checkOutsider(rc)
	case t.Debugger && rc.UserValue(debuggersAllowedKey{}) == nil:
		return forbidden("token %s (%s) is a debugger token: this request requires an API token with %s (API tokens start with %s)", t.ID(), t.Label, describeNeed(need), access.API)
	case !t.Role.Includes(need):
		return forbidden("token %s (%s) has the %s role, but this request requires %s", t.ID(), t.Label, t.Role, describeNeed(need))
	}
	return nil
}

type debuggersAllowedKey struct{}

// AllowDebuggerToken makes Authorize treat a debugger token in this request as a reader's. That does not apply to the web interface,
// where a login with such a token could open no page.
func AllowDebuggerToken(rc *fasthttp.RequestCtx) {
	if visitOf(rc) == nil {
		rc.SetUserValue(debuggersAllowedKey{}, true)
	}
}

// describeNeed names the roles that a request accepts.
func describeNeed(need catalog.Role) string {
	if need == catalog.RolePushOnly {
		return "the pusher role or, better for CI jobs, the push-only role"
	}
	return "the " + string(need) + " role"
}

const accessEvery = 50 * time.Millisecond

// access returns Catalog.Access. If this node has just joined, it waits until the settings are available.
func (g *Gate) access() (catalog.Access, error) {
	a, err := g.catalog.Access()
	for wait := g.accessWait; wait > 0 && errors.Is(err, catalog.ErrUnavailable); wait -= accessEvery {
		time.Sleep(accessEvery)
		a, err = g.catalog.Access()
	}
	return a, err
}

// login returns the token that belongs to the secret in a request or else to its cookie, or nil if the request has neither.
// For an expired token, login returns the token and an error. It calls failed for a secret that belongs to no token.
func (g *Gate) login(rc *fasthttp.RequestCtx, secret string, failed func(from netip.Addr, secret string)) (*catalog.Token, error) {
	if secret == "" {
		var err error
		if secret, err = g.sessionSecret(rc); secret == "" {
			return nil, err
		}
	}
	from, private := g.proxies.Client(rc)
	if strings.HasPrefix(secret, string(access.API)) && !private {
		if strings.EqualFold(forwardedProto(rc), "https") {
			return nil, unauthorized(remedy.Say("pass its address to --trust-proxy on the nodes, and replace the token if others can read that network"),
				"the proxy at %s terminates TLS, but is not trusted, and has sent the token over plain HTTP", from)
		}
		return nil, unauthorized(remedy.Say("replace the token and use https://, passing the address of any proxy that terminates TLS to --trust-proxy on the nodes"),
			"the token was sent over plain HTTP, where others can read it")
	}
	t, err := g.token(secret)
	if t != nil && t.Expired(time.Now()) {
		return t, expiredToken(t)
	}
	if errors.Is(err, api.ErrRefused) {
		failed(from, secret)
	}
	return t, err
}

// token returns the token for a secret, or nil if the node has no cluster. It caches the token until the
// catalog changes.
func (g *Gate) token(secret string) (*catalog.Token, error) {
	hash, version := access.Hash(secret), g.catalog.Version() // read the version first, so that the token is at least as new
	g.mu.RLock()
	t, same := g.cached[hash], g.at == version
	g.mu.RUnlock()
	if t != nil && same {
		return t, nil
	}
	if _, err := access.ParseSecret(secret); err != nil {
		return nil, errMistyped
	}
	row, err := g.catalog.Token(hash)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return nil, unknownToken(hash, err)
	case err != nil:
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "token: %v", err)
	case row.Hash.IsZero():
		return nil, nil
	}
	g.cacheToken(hash, version, &row)
	return &row, nil
}

func (g *Gate) cacheToken(hash catalog.Digest, version uint64, t *catalog.Token) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.at != version || len(g.cached) >= maxCached {
		clear(g.cached)
		g.at = version
	}
	g.cached[hash] = t
}

// A LoginError refuses a request that has no valid token. It wraps api.ErrRefused.
type LoginError struct{ err error }

// Error says what is wrong with the token, and does not quote its secret.
func (e *LoginError) Error() string { return e.err.Error() }

// Unwrap returns an error that wraps api.ErrRefused.
func (e *LoginError) Unwrap() error { return e.err }

// unauthorized refuses a request without a valid token.
func unauthorized(r remedy.Remedy, format string, args ...any) error {
	return &LoginError{errmsg.New(api.ErrRefused, r, format, args...)}
}

// forbidden refuses a request whose token does not have the necessary role or product.
func forbidden(format string, args ...any) error {
	return errmsg.Errorf(api.ErrRefused, format, args...)
}
