//go:build slow

package agent_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// TestPushMemory sends a file that is far larger than the memory it may take: packed,
// and raw once that is refused.
func TestPushMemory(t *testing.T) {
	c := newCluster(t, sharedNode(t), wholeFiles, 1)
	dir := tree(t, map[string]string{"big.sym": string(uniqueSym("big", 0))})
	if err := os.Truncate(filepath.Join(dir, "big.sym"), 256<<20); err != nil {
		t.Fatal(err)
	}
	var bodies atomic.Int32
	c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
		if r.Method != "PUT" {
			return false
		}
		n, err := io.Copy(io.Discard, r.Body)
		if packed := r.Header.Get(api.HeaderUploadPacked) != ""; err != nil || !packed && n != 256<<20 || packed && n > 1<<20 {
			t.Errorf("body = %d bytes, %v, want 256 MiB, or below 1 if it is packed: %v", n, err, packed)
		}
		bodies.Add(1)
		failAsNode(w, fmt.Errorf("nothing is stored: %w", catalog.ErrInvalid))
		return true
	}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	_, err := agent.Push(t.Context(), config(dir), c.servers(), reporterFunc(func(agent.Event) {})) // a list of events would grow with the time
	runtime.ReadMemStats(&after)
	if err == nil || bodies.Load() != 2 {
		t.Fatalf("Push = %v after %d bodies, want the error of a server that stores nothing after 2", err, bodies.Load())
	}
	if got := after.TotalAlloc - before.TotalAlloc; got > 64<<20 {
		t.Errorf("Push of 256 MiB allocated %d MiB in total, want less than 64", got>>20)
	}
}
