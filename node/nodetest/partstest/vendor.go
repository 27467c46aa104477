package partstest

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// SymbolStore is an upstream that is asked for every name.
var SymbolStore = catalog.Upstream{Name: "vendor", Protocol: catalog.ProtocolSymSrv}

// A Vendor is the server behind an upstream.
type Vendor struct {
	catalog.Upstream
	t *testing.T

	mu       sync.Mutex
	handlers map[string]http.HandlerFunc // by path; "" answers all other paths
	requests []string
}

// AddVendor starts a server without files, and adds it as an upstream until the caller calls remove.
func (s *Server) AddVendor(u catalog.Upstream) (v *Vendor, remove func()) {
	s.T.Helper()
	v = &Vendor{Upstream: u, t: s.T, handlers: map[string]http.HandlerFunc{"": http.NotFound}}
	ln, err := Network.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: v}}
	server.Start()
	v.URL = server.URL
	s.Cluster.Apply(raftfsm.AddUpstream{Upstream: v.Upstream})
	return v, sync.OnceFunc(func() {
		s.Cluster.Apply(raftfsm.RemoveUpstream{Name: v.Name})
		server.CloseClientConnections()
		server.Close()
	})
}

// ServeHTTP records a request, and passes it to the handler for its path.
func (v *Vendor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v.mu.Lock()
	v.requests = append(v.requests, r.URL.Path)
	h := v.handlers[r.URL.Path]
	if h == nil {
		h = v.handlers[""]
	}
	v.mu.Unlock()
	h(w, r)
}

// Handle sets the handler for a path, or for all other paths if path is empty.
func (v *Vendor) Handle(path string, h http.HandlerFunc) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.handlers[path] = h
}

// Offer serves a file at a path.
func (v *Vendor) Offer(path string, b []byte) {
	v.Handle(path, func(w http.ResponseWriter, _ *http.Request) { w.Write(b) })
}

// WantRequests checks how many requests had a text in their path. It ignores the second spelling of a Breakpad file, in lower case.
func (v *Vendor) WantRequests(text string, want int) {
	v.t.Helper()
	v.mu.Lock()
	defer v.mu.Unlock()
	isIgnored := func(p string) bool {
		return !strings.Contains(p, text) || strings.HasSuffix(p, ".sym") && p == strings.ToLower(p)
	}
	if got := slices.DeleteFunc(slices.Clone(v.requests), isIgnored); len(got) != want {
		v.t.Errorf("upstream %s got %d requests for %s, want %d: %v", v.Name, len(got), text, want, got)
	}
}

// WasAskedFor reports whether a request had a text in its path, in any case.
func (v *Vendor) WasAskedFor(text string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.ContainsFunc(v.requests, func(path string) bool { return strings.Contains(strings.ToLower(path), strings.ToLower(text)) })
}
