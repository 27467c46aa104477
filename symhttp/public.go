package symhttp

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttpadaptor"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/serve/requestlog"
	"symkeep/internal/sys/quietlog"
	"symkeep/symhttp/gate"
)

// Public holds what the public server needs. Log, Self, Tokens and Health are required.
type Public struct {
	Log    *slog.Logger
	Self   Self
	Tokens gate.Catalog
	Health Health
	// Sessions checks the cookies of the web UI. nil: they are ignored.
	Sessions gate.Sessions
	// Metrics is shown at /metrics; the server adds its own series. nil: only those.
	Metrics *prometheus.Registry
	// Pages makes the web UI, which calls /api/v1 through the client. nil: there is none.
	Pages func(*api.Client) http.Handler
	// Refusals records the clients that refuse the certificate. It may be nil.
	Refusals *requestlog.Requests
}

// Debuggers answers the requests of the public server that belong to no group, page or probe. It checks their tokens itself. secret
// is the result of gate.CutSecret.
type Debuggers interface {
	// AnswerCached answers a request if it has cached the meaning of the path, and reports whether it did. The server calls it
	// first, for every request.
	AnswerCached(rc *fasthttp.RequestCtx, secret string) bool
	// Answer answers a request with any method. path is escaped as in the request.
	Answer(rc *fasthttp.RequestCtx, path, secret string)
	// TakesBody reports whether a request for a path may have a body. The path may still begin with a secret.
	TakesBody(path string) bool
}

// public has the parts that only the public server has.
type public struct {
	gate      *gate.Gate
	prefixes  []string // of paths that belong to groups
	debuggers Debuggers
	health    Health
	registry  *prometheus.Registry
	scrape    fasthttp.RequestHandler
	pages     http.Handler // of the web UI; nil: there is none
}

// NewPublic returns the server of debuggers, agents and people. The caller must call MountDebuggers before Run. Paths below /api/
// reach the debuggers only if they end in a debugger's request: see correctPastedAddress.
func NewPublic(cfg Config, p Public) (*Server, error) {
	s, err := newServer(cfg, p.Log, p.Self)
	if err != nil {
		return nil, err
	}
	if p.Tokens == nil || p.Health == nil {
		return nil, errors.New("http server: a token source and health checks are required")
	}
	if p.Metrics == nil {
		p.Metrics = prometheus.NewRegistry()
	}
	s.metrics.register(p.Metrics)
	s.public = &public{
		gate:     gate.New(p.Tokens, p.Sessions, cfg.Proxies, cfg.Hosts, cfg.ReachTimeout),
		prefixes: []string{"/api/"},
		health:   p.Health,
		registry: p.Metrics,
		scrape:   fasthttpadaptor.NewFastHTTPHandler(promhttp.HandlerFor(p.Metrics, promhttp.HandlerOpts{DisableCompression: true})),
	}
	if p.Pages != nil {
		s.public.pages = p.Pages(api.NewInsideClient(insideTransport{s}))
	}
	s.handle(s.route)
	quiet := quietlog.Omit(p.Log)
	s.conns.Public(cfg.Certificate, quiet)
	s.conns.OnBrokenDownload(func(cause deliver.Cause, client netip.Addr) {
		s.metrics.broken.WithLabelValues(string(cause)).Inc()
		if cause != deliver.CauseClient {
			quiet.Warn("download aborted", "cause", string(cause), "client", client)
		}
	})
	s.conns.OnRefusal(func(client netip.Addr) {
		if p.Refusals.Watching() {
			p.Refusals.Add(client, api.DebuggerRequest{Time: time.Now().UTC(), Node: cfg.Node, RefusedCertificate: true})
		}
	})
	s.http.ExpectHandler = s.expect
	return s, nil
}

// MountDebuggers sets the handler for debuggers on a public server that does not run yet, and adds its metrics to /metrics.
func (s *Server) MountDebuggers(d Debuggers, metrics ...prometheus.Collector) {
	s.public.debuggers = d
	s.public.registry.MustRegister(metrics...)
}

// Patterns lists the routes of a public server other than those of debuggers, such as "GET /api/v1/packages/*".
func (s *Server) Patterns() []string {
	patterns := []string{"GET /livez", "GET /readyz", "GET /metrics"}
	for _, r := range s.routes {
		patterns = append(patterns, r.Method+" "+r.Path)
	}
	if pages, ok := s.public.pages.(interface{ Routes() []string }); ok {
		patterns = append(patterns, pages.Routes()...)
	}
	return patterns
}

// Gate returns the gate of the public server. Other servers check no tokens, and return nil.
func (s *Server) Gate() *gate.Gate {
	if s.public == nil {
		return nil
	}
	return s.public.gate
}

// route answers a request of the public server.
func (s *Server) route(rc *fasthttp.RequestCtx) {
	s.noteActivity(rc)
	p, secret := s.public, gate.CutSecret(rc)
	if p.debuggers.AnswerCached(rc, secret) {
		return
	}
	if !s.correctPastedAddress(rc) {
		Reset(rc)
		return
	}
	switch path := RawPath(rc); {
	case endsInName(rc, path):
		s.serveDebugger(rc, string(rc.Request.Header.RequestURI()), secret)
	case p.inGroup(path):
		s.serveGroup(rc, path, secret)
	case p.pages != nil && IsPage(path):
		s.page(rc, string(rc.Request.Header.RequestURI()))
	case path != "/livez" && path != "/readyz" && path != "/metrics":
		s.serveDebugger(rc, path, secret)
	case !rc.IsGet() && !rc.IsHead():
		Empty(rc, http.StatusMethodNotAllowed)
		rc.Response.Header.Set("Allow", ReadMethods)
	case path == "/livez":
		s.livez(rc)
	case path == "/readyz":
		s.readyz(rc)
	default:
		s.showMetrics(rc, secret)
	}
}

// serveDebugger resets the connection while the node cannot serve clients, because debuggers would cache an error status.
func (s *Server) serveDebugger(rc *fasthttp.RequestCtx, path, secret string) {
	if s.admit() != nil {
		Reset(rc)
		return
	}
	s.public.debuggers.Answer(rc, path, secret)
}

// endsInName reports whether a ? or # ends the path of a request within the file name of a key. SymSrv before 10.0.17763 writes ? for
// each letter that its code page lacks. It would cache the answer for the remaining path, such as / or /metrics, as the file.
func endsInName(rc *fasthttp.RequestCtx, path string) bool {
	uri := rc.Request.Header.RequestURI()
	i := bytes.IndexAny(uri, "?#")
	if i < 0 || bytes.IndexByte(uri[i:], '/') < 0 {
		return false
	}
	return path != "/metadata" && path != uiRoot && !strings.Contains(strings.Trim(path, "/"), "/")
}

// ReadMethods are the methods of debuggers and probes, as the value of a header.
const ReadMethods = "GET, HEAD"

// inGroup reports whether a path has the prefix of a group.
func (p *public) inGroup(path string) bool {
	for _, prefix := range p.prefixes {
		if strings.HasPrefix(path, prefix) {
			return true
		}
	}
	return false
}

// serveGroup is serve for a request from the public network.
func (s *Server) serveGroup(rc *fasthttp.RequestCtx, path, secret string) {
	err := gate.ErrSecretInPath
	if secret == "" {
		err = sameOrigin(rc)
	}
	if err == nil {
		s.serve(rc, path)
	} else if r, args, _ := s.find(string(rc.Method()), path); r != nil {
		s.refuse(rc, err, &r.Route, args)
	} else {
		s.Fail(rc, err)
	}
	s.metrics.call(MethodLabel(rc), rc.Response.StatusCode())
}

// refuse answers a request with an error instead of the handler of its route, and writes a line to the audit log.
func (s *Server) refuse(rc *fasthttp.RequestCtx, err error, r *Route, args []string) {
	s.Fail(rc, err)
	s.public.gate.Identify(rc)
	s.audit(rc, r, args)
}

// sameOrigin refuses a change that a browser sends for a page of another site. Otherwise that page could delete packages, because
// the browser adds the visitor's cookie or password, and an open cluster needs no token at all.
func sameOrigin(rc *fasthttp.RequestCtx) error {
	r := &http.Request{Method: string(rc.Method()), Host: string(rc.Host()), Header: http.Header{}}
	for _, name := range []string{"Origin", "Sec-Fetch-Site"} {
		r.Header.Set(name, string(rc.Request.Header.Peek(name)))
	}
	if err := new(http.CrossOriginProtection).Check(r); err != nil {
		return errmsg.Errorf(api.ErrRefused, "cross-origin %s request from %q: only pages served by %q may send this request", r.Method, r.Header.Get("Origin"), r.Host)
	}
	return nil
}
