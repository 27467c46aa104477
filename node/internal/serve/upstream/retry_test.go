package upstream_test

import (
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"

	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

// TestUpstreamRetry serves a file although the first request for it fails, and doesn't try a third time.
func TestUpstreamRetry(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		v, remove := n.AddVendor(partstest.SymbolStore)
		defer remove()
		for no, fail := range []func(w http.ResponseWriter, file []byte){
			func(w http.ResponseWriter, _ []byte) { w.WriteHeader(http.StatusServiceUnavailable) },
			func(w http.ResponseWriter, _ []byte) {
				w.Header().Set("Retry-After", "2")
				w.WriteHeader(http.StatusTooManyRequests)
			},
			func(w http.ResponseWriter, file []byte) {
				w.Header().Set("Content-Length", strconv.Itoa(len(file)))
				w.Write(file[:len(file)/2])
			},
		} {
			f := partstest.Breakpad(uint64(no), 100)
			var requests atomic.Int32
			v.Handle(f.Lookup(), func(w http.ResponseWriter, _ *http.Request) {
				if requests.Add(1) == 1 {
					fail(w, f.Bytes)
					return
				}
				w.Write(f.Bytes)
			})
			if status, _ := n.Get(f.Lookup()); status != http.StatusOK {
				t.Errorf("GET after failure %d = %d, want 200", no, status)
			}
		}
		broken := partstest.Breakpad(9, 100).Lookup()
		v.Handle(broken, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
		n.Misses(broken)
		v.WantRequests(broken, 2)
	})
}
