package symhttp

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/access"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/symhttp/conns"
)

// A Gate provides the tokens of the cluster, and the settings that say which requests need one.
type Gate interface {
	// Access returns which requests need a token now. The error wraps catalog.ErrUnavailable if this node has
	// just joined and does not have the settings yet.
	Access() (catalog.Access, error)
	// Token returns the token whose secret has a hash, or a catalog.ErrNotFound. The token may have expired.
	// A node without a cluster returns the zero value, because it has no tokens and nothing to protect.
	Token(hash catalog.Digest) (catalog.Token, error)
	// Product returns the product of a package.
	Product(ctx context.Context, id catalog.PackageID) (string, error)
}

// Roles of routes. The token of a request needs this role or a higher one.
const (
	reader   = catalog.RoleReader
	pusher   = catalog.RolePusher // for the product, if the route changes a package
	operator = catalog.RoleOperator

	anybody catalog.Role = "anybody" // the route never needs a token
	member  catalog.Role = "member"  // only members of the cluster; the peer port has checked that
)

// maxCached bounds the tokens that a gate caches.
const maxCached = 4096

// gate decides which requests are allowed.
type gate struct {
	node       Gate
	version    func() uint64 // of the catalog
	proxies    Proxies
	accessWait time.Duration // how long to wait for Gate.Access on a node that has just joined
	failures   failures

	mu     sync.RWMutex
	at     uint64                            // version of the catalog from which cached was read
	cached map[catalog.Digest]*catalog.Token // the tokens are never changed
}

func newGate(cfg Config, node Gate, version func() uint64) *gate {
	return &gate{node: node, version: version, proxies: cfg.Proxies, accessWait: cfg.ReachTimeout, cached: map[catalog.Digest]*catalog.Token{}}
}

// unauthorized refuses a request without a valid token.
func unauthorized(format string, args ...any) error {
	return &refusal{http.StatusUnauthorized, fmt.Errorf(format+": %w", append(args, api.ErrRefused)...)}
}

// forbidden refuses a request whose token does not have the necessary role or product.
func forbidden(format string, args ...any) error {
	return fmt.Errorf(format+": %w", append(args, api.ErrRefused)...)
}

const accessEvery = 50 * time.Millisecond

// access returns Gate.Access. If this node has just joined, it waits until the settings are available.
func (g *gate) access() (catalog.Access, error) {
	a, err := g.node.Access()
	for wait := g.accessWait; wait > 0 && errors.Is(err, catalog.ErrUnavailable); wait -= accessEvery {
		time.Sleep(accessEvery)
		a, err = g.node.Access()
	}
	return a, err
}

// login returns the token that belongs to the secret in a request, or nil if the request has no secret. An
// invalid token is an error even if the request needs none, because its owner must notice that it does not
// work. For an expired token, login returns the token and an error.
func (g *gate) login(rc *fasthttp.RequestCtx, secret string) (*catalog.Token, error) {
	if secret == "" {
		return nil, nil
	}
	from, private := g.proxies.client(rc)
	if strings.HasPrefix(secret, string(access.API)) && !private {
		return nil, unauthorized("the token was sent over plain HTTP, where others can read it: replace the token and use https://; if a proxy ends TLS, name the proxy with --trust-proxy on the nodes")
	}
	t, err := g.token(secret)
	if t != nil && t.Expired(time.Now()) {
		return t, unauthorized("token %s (%s) expired at %s: set SYMKEEP_TOKEN to a new token", t.ID(), t.Label, t.Expires.UTC().Format(time.RFC3339))
	}
	if errors.Is(err, api.ErrRefused) && g.failures.add(from, time.Now()) {
		time.Sleep(failurePause)
	}
	return t, err
}

// token returns the token for a secret, or nil if the node has no cluster. It caches the token until the
// catalog changes.
func (g *gate) token(secret string) (*catalog.Token, error) {
	hash, version := access.Hash(secret), g.version() // read the version first, so that the token is at least as new
	g.mu.RLock()
	t, same := g.cached[hash], g.at == version
	g.mu.RUnlock()
	if t != nil && same {
		return t, nil
	}
	if _, err := access.ParseSecret(secret); err != nil {
		return nil, unauthorized("the token is misspelt or incomplete: set SYMKEEP_TOKEN to the complete token")
	}
	row, err := g.node.Token(hash)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return nil, unauthorized("the token was revoked or belongs to another cluster: set SYMKEEP_TOKEN to a valid token")
	case err != nil:
		return nil, fmt.Errorf("token: %v: %w", err, catalog.ErrUnavailable)
	case row.Hash.IsZero():
		return nil, nil
	}
	g.cacheToken(hash, version, &row)
	return &row, nil
}

func (g *gate) cacheToken(hash catalog.Digest, version uint64, t *catalog.Token) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.at != version || len(g.cached) >= maxCached {
		clear(g.cached)
		g.at = version
	}
	g.cached[hash] = t
}

var tokenHeader, authorizationHeader = []byte(api.HeaderToken), []byte("Authorization")

// secretOf returns the secret in a request, or an empty text. It ignores passwords that do not have the form
// of a secret, because they belong to a proxy in front of the node.
func secretOf(h *fasthttp.RequestHeader) string {
	if s := h.PeekCanonical(tokenHeader); len(s) > 0 {
		return string(bytes.TrimSpace(s))
	}
	line := h.PeekCanonical(authorizationHeader)
	if len(line) == 0 {
		return string(h.Cookie(api.TokenCookie))
	}
	scheme, value, _ := strings.Cut(string(line), " ")
	value = strings.TrimSpace(value)
	switch {
	case strings.EqualFold(scheme, "Bearer") && access.IsSecret(value):
		return value
	case strings.EqualFold(scheme, "Basic"):
		text, err := base64.StdEncoding.DecodeString(value)
		if err != nil {
			return ""
		}
		user, password, _ := strings.Cut(string(text), ":")
		if access.IsSecret(password) {
			return password
		}
		if access.IsSecret(user) && password == "" { // https://SECRET@symbols
			return user
		}
	}
	return ""
}

// authorize returns an error unless the token of a request for /api/v1 or /metrics has the necessary role. It
// also stores the caller, which withCaller adds to the context of later calls.
func (g *gate) authorize(rc *fasthttp.RequestCtx, need catalog.Role) error {
	who := access.Caller{Origin: g.origin(rc)}
	rc.SetUserValue(callerKey{}, &who) // first, because the audit log also has the callers of refused requests
	if need == anybody {
		return nil
	}
	secret := secretOf(&rc.Request.Header)
	t, err := g.login(rc, secret)
	if v := visitOf(rc); v != nil && secret == "" {
		t, err = v.token, v.refused
	}
	if t != nil {
		who.Token, who.Origin.Token, who.Origin.Label = *t, t.ID(), t.Label
	}
	if err != nil {
		return err
	}
	return g.allow(t, need)
}

// allow checks the role of a token. If t is nil, it checks whether the request needs a token.
func (g *gate) allow(t *catalog.Token, need catalog.Role) error {
	switch {
	case t == nil:
		a, err := g.access()
		if err == nil && a.API {
			err = unauthorized("this request needs a token: set SYMKEEP_TOKEN, or write the token into the URL of the server, as in https://_:TOKEN@symbols")
		}
		return err
	case t.Debugger:
		return forbidden("token %s (%s) is for debuggers: this request needs a token with the role %s, which begins with %s", t.ID(), t.Label, need, access.API)
	case !t.Role.Includes(need):
		return forbidden("token %s (%s) has the role %s: this request needs the role %s", t.ID(), t.Label, t.Role, need)
	}
	return nil
}

// whoami returns the role and the label of the caller. A caller without a token may do everything, because
// otherwise the request would have been refused.
func whoami(ctx context.Context) (api.Identity, error) {
	t := access.CallerOf(ctx).Token
	if t.Hash.IsZero() {
		return api.Identity{Role: operator}, nil
	}
	return api.Identity{Role: t.Role, Label: t.Label, Products: t.Products, Expires: t.Expires}, nil
}

// mayChange refuses a token that is limited to other products.
func mayChange(who access.Caller, product string) error {
	if t := who.Token; !t.Hash.IsZero() && !t.MayChange(product) {
		return forbidden("token %s (%s) is for product %s, not for %q", t.ID(), t.Label, strings.Join(t.Products, ", "), product)
	}
	return nil
}

// origin returns the address of the client, and the user, host and job that the client has sent.
func (g *gate) origin(rc *fasthttp.RequestCtx) catalog.Origin {
	self := api.ParseClientInfo(string(rc.Request.Header.Peek(api.HeaderClient)))
	o := catalog.Origin{User: self.User, Host: self.Host, Job: self.Job}
	if from, _ := g.proxies.client(rc); from.IsValid() {
		o.Addr = from.String()
	}
	return o
}

type callerKey struct{}

// withCaller returns ctx with the caller that authorize has stored.
func withCaller(ctx context.Context, rc *fasthttp.RequestCtx) context.Context {
	if who, ok := rc.UserValue(callerKey{}).(*access.Caller); ok {
		return access.WithCaller(ctx, *who)
	}
	return ctx
}

// packageRoute is the beginning of all routes for one package.
const packageRoute = "/api/v1/packages/*"

// authorize checks whether a request for /api/v1 is allowed. If the request changes a package, the token must
// be valid for the product.
func (a *agents) authorize(rc *fasthttp.RequestCtx, r *tableRoute, args []string) error {
	if err := a.gate.authorize(rc, r.role); err != nil {
		return err
	}
	ctx, cancel := a.call(rc)
	defer cancel()
	who := access.CallerOf(ctx)
	if r.role != pusher || !strings.HasPrefix(r.path, packageRoute) || len(who.Token.Products) == 0 {
		return nil
	}
	id, err := catalog.ParsePackageID(args[0])
	if err != nil {
		return err
	}
	product, err := a.node.Product(ctx, id)
	if err != nil {
		return err
	}
	return mayChange(who, product)
}

// openPackage calls Ingest.OpenPackage if the token is valid for the product.
func (a *agents) openPackage(ctx context.Context, r api.OpenRequest) (api.OpenResponse, error) {
	if err := mayChange(access.CallerOf(ctx), r.Product); err != nil {
		return api.OpenResponse{}, err
	}
	return a.node.OpenPackage(ctx, r)
}

const (
	failuresFree    = 10 // failed logins of an address in failuresEvery without a delay
	failuresEvery   = time.Minute
	failurePause    = time.Second
	maxFailureAddrs = 4096 // addresses; all others share one counter
)

// failures counts the failed logins of each network.
type failures struct {
	mu     sync.Mutex
	since  time.Time
	counts map[netip.Prefix]int
}

// add counts a failed login, and reports whether the server has to delay the answer.
func (f *failures) add(ip netip.Addr, now time.Time) bool {
	from := conns.Network(ip)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.counts == nil || now.Sub(f.since) >= failuresEvery {
		f.since, f.counts = now, map[netip.Prefix]int{}
	}
	if _, known := f.counts[from]; !known && len(f.counts) >= maxFailureAddrs {
		from = netip.Prefix{}
	}
	f.counts[from]++
	return f.counts[from] > failuresFree
}
