package symhttp

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttpadaptor"

	"symkeep/internal/access"
	"symkeep/internal/api"
	"symkeep/internal/blobstore"
	"symkeep/internal/deliver"
	"symkeep/internal/repeats"
)

// Public holds what the public server needs. Log and Node are required.
type Public struct {
	Log   *slog.Logger
	Node  Node
	Cache *blobstore.Cache // nil: nothing is kept on the disk
	// Metrics is shown at /metrics; the server adds its own series. nil: only those.
	Metrics *prometheus.Registry
	// Pages makes the web UI, which calls /api/v1 through the client. nil: there is none.
	Pages func(*api.Client) http.Handler
}

// public routes the requests of the public address.
type public struct {
	*Server
	debuggers *debuggers
	agents    *agents
	gate      *gate
	probes    *probes
	metrics   *metrics
	scrape    fasthttp.RequestHandler
	pages     http.Handler // of the web UI; nil: there is none
}

// NewPublic returns the server of debuggers, agents and people.
func NewPublic(cfg Config, p Public) (*Server, error) {
	h, err := newPublic(cfg, p)
	if err != nil {
		return nil, err
	}
	return h.Server, nil
}

func newPublic(cfg Config, p Public) (*public, error) {
	s, err := newServer(cfg, p.Log, p.Node)
	if err != nil {
		return nil, err
	}
	if p.Metrics == nil {
		p.Metrics = prometheus.NewRegistry()
	}
	m := newMetrics(p.Metrics)
	quiet := repeats.Omit(p.Log)
	d := &debuggers{Server: s, locator: p.Node, metrics: m, quiet: quiet, resolved: newResolved(),
		store: deliver.New(s.base, deliver.Config{Pace: cfg.pace(), ReachTimeout: cfg.ReachTimeout, StreamBytes: cfg.StreamBytes}, p.Node, p.Cache)}
	g := newGate(cfg, p.Node, p.Node.Version)
	a := &agents{Server: s, node: p.Node, files: d, metrics: m, gate: g, slots: make(chan struct{}, cfg.MaxUploads)}
	a.table = a.routes()
	h := &public{
		Server:    s,
		debuggers: d,
		agents:    a,
		gate:      g,
		probes:    &probes{s, p.Node},
		metrics:   m,
		scrape:    fasthttpadaptor.NewFastHTTPHandler(promhttp.HandlerFor(p.Metrics, promhttp.HandlerOpts{DisableCompression: true})),
	}
	if p.Pages != nil {
		h.pages = p.Pages(api.NewInsideClient(insideTransport{a}))
	}
	s.handle(h.routeAndRecord)
	s.conns.Public(cfg.Certificate, quiet)
	s.http.ExpectHandler = a.expect
	return h, nil
}

// route picks who answers. The roots are where clients look whether the server is
// one: Ghidra wants 200 there, symsrv asks for index2.txt and takes 404 as "one
// folder level".
func (h *public) route(rc *fasthttp.RequestCtx) {
	secret := cutSecret(rc)
	read := rc.IsGet() || rc.IsHead()
	if r := h.debuggers.known(rc); read && r != nil {
		if h.authorizeDebugger(rc, secret) {
			start := time.Now()
			h.debuggers.answer(rc, r, start)
			h.finishMiss(rc, r, start)
		}
		return
	}
	path := rawPath(rc)
	switch {
	case strings.HasPrefix(path, "/api/"):
		err := errSecretInPath
		if secret == "" {
			err = sameOrigin(rc)
		}
		if err != nil {
			r, args, _ := h.agents.table.find(string(rc.Method()), path)
			h.refuse(rc, err, r, args)
		} else {
			h.agents.serve(rc, h.agents.table, path)
		}
		h.metrics.call(callMethod(rc), rc.Response.StatusCode())
	case h.pages != nil && isPage(path):
		h.page(rc, string(rc.Request.Header.RequestURI()))
	case !read:
		h.otherMethod(rc, path)
	case path == "/livez":
		h.probes.livez(rc)
	case path == "/readyz":
		h.probes.readyz(rc)
	case path == "/metrics":
		h.showMetrics(rc, secret)
	case h.pages != nil && path == "/" && fromBrowser(rc): // the pages ask for a login themselves
		rc.Response.Header.Set("Location", uiRoot)
		empty(rc, http.StatusSeeOther)
	case !h.authorizeDebugger(rc, secret): // all that follows is for debuggers
	case path == "/metadata":
		h.debuggers.metadata(rc)
	case isRoot(path):
		text(rc, http.StatusOK, "symkeep "+h.cfg.Version+"\n")
	default:
		start := time.Now()
		h.finishMiss(rc, h.debuggers.lookup(rc, path, start), start)
	}
}

// refuse answers a request that no handler gets to see. The audit log has a line of it if there is such a route.
func (h *public) refuse(rc *fasthttp.RequestCtx, err error, r *tableRoute, args []string) {
	h.fail(rc, err)
	if r == nil {
		return
	}
	if rc.UserValue(callerKey{}) == nil {
		rc.SetUserValue(callerKey{}, &access.Caller{Origin: h.gate.origin(rc)})
	}
	h.audit(rc, r, args)
}

// sameOrigin refuses what a browser sends for a page of another site: nobody is asked who
// they are, and who reads the web on a machine that reaches the nodes must not delete packages
// by that.
func sameOrigin(rc *fasthttp.RequestCtx) error {
	r := &http.Request{Method: string(rc.Method()), Host: string(rc.Host()), Header: http.Header{}}
	for _, name := range []string{"Origin", "Sec-Fetch-Site"} {
		r.Header.Set(name, string(rc.Request.Header.Peek(name)))
	}
	if err := new(http.CrossOriginProtection).Check(r); err != nil {
		return fmt.Errorf("%s request from a page of %q, wanted a page of %q: %w", r.Method, r.Header.Get("Origin"), r.Host, api.ErrRefused)
	}
	return nil
}

// isRoot reports whether the path is one that tells whether a server is there.
func isRoot(path string) bool {
	path = strings.Trim(path, "/")
	if strings.EqualFold(path, "symbols") {
		return true
	}
	if rest, ok := strings.CutPrefix(path, "symbols/"); ok {
		path = strings.TrimLeft(rest, "/")
	}
	return path == "" || path == "pingme.txt"
}

// callMethod is the method as a label: clients may send any word.
func callMethod(rc *fasthttp.RequestCtx) string {
	switch m := string(rc.Method()); m {
	case "GET", "HEAD", "POST", "PUT", "DELETE":
		return m
	}
	return "other"
}

func (h *public) showMetrics(rc *fasthttp.RequestCtx, secret string) {
	err := errSecretInPath
	if secret == "" {
		err = h.gate.authorize(rc, reader)
	}
	if err != nil {
		h.refuse(rc, err, &tableRoute{route: route{method: "GET", path: "/metrics", role: reader}}, nil)
		return
	}
	h.scrape(rc)
	rc.Response.Header.Set("Cache-Control", "no-store")
}
