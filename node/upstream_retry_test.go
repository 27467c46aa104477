package node

import (
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"

	"symkeep/internal/testenv/memnet"
)

// TestUpstreamRetry serves a file although the first request for it fails, and doesn't try a third time.
func TestUpstreamRetry(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 1)
		v, remove := addVendor(t, nodes, symbolStore)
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
			f := breakpad(uint64(no), 100)
			var requests atomic.Int32
			v.handle(f.lookup(), func(w http.ResponseWriter, _ *http.Request) {
				if requests.Add(1) == 1 {
					fail(w, f.bytes)
					return
				}
				w.Write(f.bytes)
			})
			if status, _ := nodes[0].get(f.lookup()); status != http.StatusOK {
				t.Errorf("GET after failure %d = %d, want 200", no, status)
			}
		}
		broken := breakpad(9, 100).lookup()
		v.handle(broken, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
		nodes[0].misses(broken)
		v.wantRequests(broken, 2)
	})
}
