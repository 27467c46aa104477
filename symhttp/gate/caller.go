package gate

import (
	"context"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

type callerKey struct{}

// SetCaller stores who sent a request.
func SetCaller(rc *fasthttp.RequestCtx, who *access.Caller) { rc.SetUserValue(callerKey{}, who) }

// Identify stores the origin of a request as its caller, unless the request has a caller already. The server calls it for requests
// that it refuses before Authorize.
func (g *Gate) Identify(rc *fasthttp.RequestCtx) {
	if rc.UserValue(callerKey{}) == nil {
		SetCaller(rc, &access.Caller{Origin: g.origin(rc)})
	}
}

// WithCaller returns ctx with the caller and the scope of a request.
func WithCaller(ctx context.Context, rc *fasthttp.RequestCtx) context.Context {
	ctx = access.WithScope(ctx, ScopeOf(rc))
	if who, ok := rc.UserValue(callerKey{}).(*access.Caller); ok {
		return access.WithCaller(ctx, *who)
	}
	return ctx
}

// origin returns the address of the client, and the user, host and job that the client has sent.
func (g *Gate) origin(rc *fasthttp.RequestCtx) catalog.Origin {
	self := api.ParseClientInfo(string(rc.Request.Header.Peek(api.HeaderClient)))
	o := catalog.Origin{User: self.User, Host: self.Host, Job: self.Job, Pipeline: self.Pipeline, Repository: self.Repository, Checkout: self.Checkout,
		JobName: self.JobName, Run: self.Run, Commit: self.Commit, Branch: self.Branch, DefaultBranch: self.DefaultBranch, Proposed: self.Proposed}
	if from, _ := g.proxies.Client(rc); from.IsValid() {
		o.Addr = from.String()
	}
	return o
}

type noSourcesKey struct{} // user value of a request with no token or a push-only one, if sources need a token

type anonymousKey struct{} // user value of a request with no token, if the API or the sources need one

// withoutToken returns the settings of the cluster for a request without a token, and stores its scope.
func (g *Gate) withoutToken(rc *fasthttp.RequestCtx) (catalog.Access, error) {
	a, err := g.access()
	applying := g.applying(a, rc)
	if applying.ClosesSources() {
		rc.SetUserValue(noSourcesKey{}, true)
	}
	if applying.ClosesAPISources() {
		rc.SetUserValue(anonymousKey{}, true)
	}
	return a, err
}

// applying returns the settings that apply to a request. To an outsider the API is never open.
func (g *Gate) applying(a catalog.Access, rc *fasthttp.RequestCtx) catalog.Access {
	a.API = a.API || g.isOutsider(rc)
	return a
}

// MayReadSources reports whether an authorized request may read source code, in any form. Everything that is closed together with
// the sources depends on this rule, which Scope.NoSources carries to the parts that do not see the request.
func MayReadSources(rc *fasthttp.RequestCtx) bool { return !ScopeOf(rc).NoSources }

// MayReadSourcesIn is MayReadSources for one package, because a login may read the source code of only some of its products.
func (g *Gate) MayReadSourcesIn(ctx context.Context, rc *fasthttp.RequestCtx, id catalog.PackageID) (bool, error) {
	scope := ScopeOf(rc)
	if len(scope.SourcesOf) == 0 {
		return !scope.NoSources, nil
	}
	product, err := g.catalog.Product(ctx, id)
	return err == nil && !scope.HidesSourcesOf(product), err
}

// ScopeOf returns what an authorized request may read.
func ScopeOf(rc *fasthttp.RequestCtx) catalog.Scope {
	sourcesNeedToken := rc.UserValue(noSourcesKey{}) != nil
	t, hasToken := rc.UserValue(tokenKey{}).(*catalog.Token)
	switch {
	case !hasToken:
		return catalog.Scope{NoSources: sourcesNeedToken, Anonymous: rc.UserValue(anonymousKey{}) != nil}
	case sourcesNeedToken:
		return t.ClosedScope()
	}
	return t.Scope()
}
