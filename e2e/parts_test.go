//go:build linux && slow

package e2e

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
)

// roundRobin returns the URL of a proxy that sends each request to the next node. It calls pass before each PUT, which answers the
// request itself if it returns false.
func roundRobin(t *testing.T, nodes []*node, pass func(http.ResponseWriter, *http.Request) bool) string {
	var requests atomic.Int32
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", nodes[int(requests.Add(1))%len(nodes)].http
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != "PUT" || pass(w, r) {
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// A reportFunc is an agent.Reporter.
type reportFunc func(agent.Event)

func (f reportFunc) Report(e agent.Event) { f(e) }

func TestParts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	limit := func(refuse func(http.ResponseWriter)) func(http.ResponseWriter, *http.Request) bool {
		return func(w http.ResponseWriter, r *http.Request) bool {
			if r.ContentLength > 300_000 {
				refuse(w)
				return false
			}
			return true
		}
	}
	tooLarge := limit(func(w http.ResponseWriter) { w.WriteHeader(http.StatusRequestEntityTooLarge) })
	var puts atomic.Int32
	for _, tt := range []struct {
		name  string
		flags []string
		pass  func(http.ResponseWriter, *http.Request) bool
	}{
		{"limit", nil, tooLarge},
		{"raw", []string{"--raw"}, tooLarge},
		{"silent-limit", nil, limit(func(http.ResponseWriter) { panic(http.ErrAbortHandler) })},
		{"lost-part", nil, func(w http.ResponseWriter, _ *http.Request) bool {
			if puts.Add(1) != 2 {
				return true
			}
			io.WriteString(w, `{"offset": 2000000}`)
			return false
		}},
		{"damaged-blocks", nil, func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Header.Get(api.HeaderUploadPart) == "mszip" {
				body := make([]byte, r.ContentLength)
				io.ReadFull(r.Body, body)
				body[0] ^= 1
				r.Body = io.NopCloser(bytes.NewReader(body))
			}
			return true
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := makeELF(t, t.TempDir(), tt.name, 2<<20)
			r := startPush(t, roundRobin(t, c.nodes, tt.pass), tt.name, append(tt.flags, f.path)...).wait(t)
			checkServed(t, keysOf(t, good(t, r)), c.nodes...)
		})
	}
	t.Run("changed", func(t *testing.T) { testChangedFile(t, c.nodes[0]) })
}

// testChangedFile changes one byte after the scan, and restores the time of the file. The push has to fail. It must leave nothing
// that spoils a push of the original bytes.
func testChangedFile(t *testing.T, n *node) {
	f := makeELF(t, t.TempDir(), "changed", 2<<20)
	content, err := os.ReadFile(f.path)
	if err != nil {
		t.Fatal(err)
	}
	then := time.Now().Add(-time.Hour)
	os.Chtimes(f.path, then, then)
	flip := func() {
		content[len(content)/2] ^= 1
		os.WriteFile(f.path, content, 0o644)
		os.Chtimes(f.path, then, then)
	}
	client, err := api.NewClient(n.url())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	cfg := agent.DefaultConfig()
	cfg.Product, cfg.Version, cfg.Paths = "changed", "1", []string{f.path}
	for _, cfg.Raw = range []bool{false, true} {
		r, err := agent.Push(t.Context(), cfg, []agent.Server{client}, reportFunc(func(e agent.Event) {
			if e.Event == agent.EventOpened {
				flip()
			}
		}))
		if !errors.Is(err, agent.ErrChanged) {
			t.Fatalf("raw %t: Push = %+v, %v, want ErrChanged", cfg.Raw, r, err)
		}
		if got, err := client.Commit(t.Context(), r.Package, api.CommitRequest{Files: 1}); err != nil || len(got.Lacking) != 1 {
			t.Errorf("raw %t: Commit = %+v, %v, want that the blob is lacking", cfg.Raw, got, err)
		}
		flip()
	}
	checkServed(t, keysOf(t, good(t, startPush(t, n.url(), "changed", f.path).wait(t))), n)
}
