//go:build slow

package agent_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"

	"symkeep/agent"
	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/testenv/fulltest"
	"symkeep/node/nodetest/realnode"
)

// TestPushMemory sends a file that is far larger than the memory it may take. The proxy answers in place of the node, whose
// allocations would count too.
func TestPushMemory(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	const size = 256 << 20
	dir := tree(t, map[string]string{"big.sym": string(uniqueSym("big", 0))})
	if err := os.Truncate(filepath.Join(dir, "big.sym"), size); err != nil {
		t.Fatal(err)
	}
	var sent atomic.Int64
	c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) != stepUpload {
			return false
		}
		end := uploadOffset(r)
		blocks, _ := io.ReadAll(r.Body)
		for len(blocks) > 0 {
			packed, raw, err := cab.FirstBlock(blocks)
			if err != nil {
				realnode.DropConnection()
			}
			blocks = blocks[packed:]
			end += int64(raw)
		}
		sent.Add(end - uploadOffset(r))
		if end == size {
			realnode.Fail(w, fmt.Errorf("nothing is stored: %w", catalog.ErrConflict))
		} else {
			respondAsProxy(w, r, http.StatusOK, fmt.Sprintf(`{"offset": %d}`, end))
		}
		return true
	}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	_, err := agent.Push(t.Context(), config(dir), c.servers(), reporterFunc(func(agent.Event) {})) // a list of events would grow with the time
	runtime.ReadMemStats(&after)
	if !errors.Is(err, catalog.ErrConflict) || sent.Load() != size {
		t.Fatalf("Push = %v after %d bytes, want the error of a server that stores nothing after %d", err, sent.Load(), size)
	}
	limit := uint64(64 << 20)
	if fulltest.RaceDetector {
		limit += size / 2 // it makes sync.Pool drop a quarter of the buffers, for reading and for compressing
	}
	if got := after.TotalAlloc - before.TotalAlloc; got > limit {
		t.Errorf("Push of 256 MiB allocated %d MiB in total, want less than %d", got>>20, limit>>20)
	}
}
