package symhttp

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/symhttp/gate"
)

// A Group is a set of routes that share a path prefix and a way to send a token.
type Group struct {
	// Prefix is the beginning of the paths of all routes, such as /api/v1/. Debuggers get no path that begins with it. Several
	// groups may have the same prefix.
	Prefix string
	// Secret reads the token of a request. Groups for members of the cluster have none.
	Secret gate.SecretReader
	// Failed may rewrite the answer of Fail to a request for a route, for clients that do not show the errors of /api/v1.
	Failed func(rc *fasthttp.RequestCtx, e *api.Error)
	Routes []Route
}

// A Route is one method of a path. An element * of the path matches any single element. The server compares paths without decoding
// them, so that no element can hide a separator.
type Route struct {
	Method, Path string
	// Role is the lowest role that a token must have, or gate.Anybody or gate.Member. If it is the role of pushers and the first
	// variable element is a catalog.PackageID, the token must also be valid for the product of that package.
	Role  catalog.Role
	Audit Audit
	Handler
	Summary string // one line for the description of the API, such as "list packages"
}

// Get returns a route for GET and HEAD. The audit log has only its refused requests.
func Get(path string, role catalog.Role, h Handler, summary string) Route {
	return Route{"GET", path, role, AuditRefusal, h, summary}
}

// Post returns a route for POST.
func Post(path string, role catalog.Role, audit Audit, h Handler, summary string) Route {
	return Route{"POST", path, role, audit, h, summary}
}

// Put returns a route for PUT.
func Put(path string, role catalog.Role, audit Audit, h Handler, summary string) Route {
	return Route{"PUT", path, role, audit, h, summary}
}

// Filtered returns a route that also accepts scoped tokens. Its handler must read the catalog only within access.ScopeOf of
// its context, and must share no cached answer between scopes.
func (r Route) Filtered() Route {
	r.filtered = true
	return r
}

// FilteredForPushers is like Filtered, but accepts scoped tokens only if they can push. Pusher routes do so anyway.
func (r Route) FilteredForPushers() Route {
	r.forPushers = true
	return r
}

// ForAllProducts returns a route that accepts a scoped token if it can read every product, and only lacks source access. Its handler
// must send no source code.
func (r Route) ForAllProducts() Route {
	r.allProducts = true
	return r
}

// ForDebuggers returns a reader route that also accepts debugger tokens, except from the web interface. Its handler must send
// nothing from the catalog.
func (r Route) ForDebuggers() Route {
	r.forDebuggers = true
	return r
}

// scopedRole returns the lowest role with which a scoped token may use the route. No scoped token is an operator.
func (r Route) scopedRole(rc *fasthttp.RequestCtx) catalog.Role {
	switch {
	case r.filtered, r.allProducts && gate.ReadsAllProducts(rc):
		return catalog.RoleReader
	case r.forPushers, r.Role == catalog.RolePusher:
		return catalog.RolePusher
	}
	return catalog.RoleOperator
}

// NonDestructive returns a pusher route that also accepts push-only tokens. Whatever the request contains, its handler must not
// remove data or protection, or undo a deletion.
func (r Route) NonDestructive() Route {
	r.nonDestructive = true
	return r
}

// MetadataOnly returns a route on which push-only tokens see the same catalog as other pushers, including which source files
// exist. Its handler must never send the contents of a file.
func (r Route) MetadataOnly() Route {
	r.metadataOnly = true
	return r
}

// A mountedRoute is a route of a server.
type mountedRoute struct {
	Route
	elems          []string // of the path
	secret         gate.SecretReader
	failed         func(*fasthttp.RequestCtx, *api.Error)
	changesPackage bool // the first variable element is a package, whose product the token must be valid for
}

// Mount adds groups to a server that does not run yet. If several routes match a request, the first one answers. Mount returns an
// error for a route that is incomplete, is mounted already, or has a role that this server cannot check.
func (s *Server) Mount(groups ...Group) error {
	for _, g := range groups {
		if len(g.Prefix) < 2 || g.Prefix[0] != '/' {
			return fmt.Errorf("invalid group prefix %q: expected a path such as /api/v1/", g.Prefix)
		}
		for _, r := range g.Routes {
			if err := s.checkRoute(g, r); err != nil {
				return fmt.Errorf("route %s %s: %w", r.Method, r.Path, err)
			}
			params := r.PathParams()
			changesPackage := r.Role == catalog.RolePusher && len(params) > 0 && params[0].Of == reflect.TypeFor[catalog.PackageID]()
			s.routes = append(s.routes, mountedRoute{r, strings.Split(r.Path, "/"), g.Secret, g.Failed, changesPackage})
		}
		if s.public != nil && !s.public.inGroup(g.Prefix) {
			s.public.prefixes = append(s.public.prefixes, g.Prefix)
		}
	}
	return nil
}

// checkRoute returns why the server cannot mount a route, or nil.
func (s *Server) checkRoute(g Group, r Route) error {
	_, roleErr := catalog.ParseRole(string(r.Role))
	switch variables := strings.Count(r.Path, "/*"); {
	case !strings.HasPrefix(r.Path, g.Prefix):
		return fmt.Errorf("the path must start with the group prefix %s", g.Prefix)
	case s.forPeers && r.Role != gate.Member:
		return fmt.Errorf("the role is %q, but must be %s because this server does not check tokens", r.Role, gate.Member)
	case !s.forPeers && r.Role != gate.Anybody && roleErr != nil:
		return fmt.Errorf("invalid role %q: expected a token role or %s", r.Role, gate.Anybody)
	case r.Role == catalog.RolePushOnly:
		return errors.New("to accept push-only tokens, use the pusher role and NonDestructive")
	case !s.forPeers && g.Secret == nil:
		return errors.New("its group has no way to read a token")
	case !slices.Contains([]Audit{AuditRefusal, AuditOpened, AuditChange, AuditRequest, AuditBody}, r.Audit):
		return fmt.Errorf("invalid audit setting %q: expected %s, %s, %s, %s or %s", r.Audit, AuditRefusal, AuditOpened, AuditChange, AuditRequest, AuditBody)
	case r.Handle == nil || r.Summary == "":
		return errors.New("a handler and a summary are required")
	case variables != len(r.PathParams()):
		return fmt.Errorf("the path has %d variable elements, but the handler describes %d", variables, len(r.PathParams()))
	case slices.ContainsFunc(s.routes, func(m mountedRoute) bool { return m.Method == r.Method && m.Path == r.Path }):
		return errors.New("the route is already registered")
	}
	return nil
}

// Routes returns the routes of all mounted groups.
func (s *Server) Routes() []Route {
	all := make([]Route, len(s.routes))
	for i, r := range s.routes {
		all[i] = r.Route
	}
	return all
}

// serve answers a request with the route that matches it, or else with 404 or 405.
func (s *Server) serve(rc *fasthttp.RequestCtx, path string) {
	r, args, allow := s.find(string(rc.Method()), path)
	switch {
	case r != nil:
		rq := &Request{RequestCtx: rc, Server: s, Args: args}
		err := s.authorize(rq, r)
		if err == nil {
			err = r.Handle(rq)
		}
		if err != nil && r.drains {
			s.drainLate(rc)
		}
		if err != nil {
			s.failRoute(rc, r, err)
		}
		s.audit(rc, &r.Route, args)
	case len(allow) > 0:
		rc.Response.Header.Set("Allow", strings.Join(allow, ", "))
		s.Fail(rc, Refuse(http.StatusMethodNotAllowed, "method %s is not allowed for %s: use %s", rc.Method(), Clip(path), strings.Join(allow, " or ")))
	default:
		s.Fail(rc, errmsg.Errorf(catalog.ErrNotFound, "path %q: no such route", Clip(path)))
	}
}

// failRoute is Fail in the form that the group of a route wants.
func (s *Server) failRoute(rc *fasthttp.RequestCtx, r *mountedRoute, err error) {
	s.Fail(rc, err)
	if r.failed != nil {
		r.failed(rc, rc.UserValue(failureKey{}).(*api.Error))
	}
}

// authorize returns an error unless the token of a request allows the route. Only the public server checks tokens.
func (s *Server) authorize(rq *Request, r *mountedRoute) error {
	if err := s.admit(); err != nil {
		return err
	}
	if s.public == nil {
		return nil
	}
	need := r.Role
	if r.nonDestructive {
		need = catalog.RolePushOnly // it ranks as a pusher, and makes an error suggest this role
	}
	if r.forDebuggers {
		gate.AllowDebuggerToken(rq.RequestCtx)
	}
	if err := s.public.gate.AuthorizeFiltered(rq.RequestCtx, need, r.secret); err != nil {
		return err
	}
	if err := gate.AuthorizeScope(rq.RequestCtx, r.scopedRole(rq.RequestCtx)); err != nil {
		return err
	}
	if r.Role == catalog.RolePusher && !r.nonDestructive {
		if err := gate.AuthorizeDestructive(rq.RequestCtx); err != nil {
			return err
		}
	}
	if r.metadataOnly {
		gate.AllowSourceMetadata(rq.RequestCtx)
	}
	if !r.changesPackage {
		return nil
	}
	ctx, cancel := rq.Call()
	defer cancel()
	return s.public.gate.AuthorizePackage(ctx, rq.Args[0])
}

// find returns the route of a request and the variable elements of its path. If there is no route, it returns the methods that the
// path has. HEAD is GET without the body (RFC 9110 section 9.3.2), and some proxies replace one by the other.
func (s *Server) find(method, path string) (r *mountedRoute, args, allow []string) {
	if method == "HEAD" {
		method = "GET"
	}
	elems := strings.Split(path, "/")
	for i := range s.routes {
		args, ok := s.routes[i].match(elems)
		switch {
		case !ok:
		case s.routes[i].Method == method:
			return &s.routes[i], args, nil
		default:
			allow = append(allow, s.routes[i].Method)
		}
	}
	return nil, nil, slices.Compact(allow)
}

func (r *mountedRoute) match(elems []string) (args []string, ok bool) {
	if len(elems) != len(r.elems) {
		return nil, false
	}
	for i, want := range r.elems {
		switch {
		case want == "*" && elems[i] != "":
			args = append(args, elems[i])
		case want != elems[i]:
			return nil, false
		}
	}
	return args, true
}
