package agent_test

import (
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"testing"

	"symkeep/internal/api"
	blob "symkeep/internal/api/upload"
	"symkeep/internal/store/cab"
	"symkeep/node/nodetest/partstest"
	"symkeep/node/nodetest/realnode"
)

// pushELF pushes a large ELF file, and expects that all its parts have one encoding.
func pushELF(t *testing.T, c *cluster, content []byte, want blob.Encoding) {
	t.Helper()
	cfg := config(tree(t, map[string]string{"a.debug": string(content)}))
	cfg.Uploads = 1
	c.pushGood(cfg)
	for _, body := range c.uploads() {
		if got := body.header.Get(api.HeaderUploadPart); got != string(want) {
			t.Errorf("part at offset %d has the encoding %q, want %s", body.offset, got, want)
		}
	}
}

func largeELF(t *testing.T, name string) []byte {
	f, _ := partstest.LargeELF(t, name, rand.Uint64(), 2*cab.GroupSize+5000)
	return f.Bytes
}

func TestZstdEncoding(t *testing.T) {
	t.Parallel()
	t.Run("compressed sections", func(t *testing.T) {
		pushELF(t, newCluster(t, realnode.Shared(t), 1), largeELF(t, "tiny.zlib.debug"), blob.MSZIP)
	})
	t.Run("incompressible group", func(t *testing.T) {
		content := largeELF(t, "tiny.debug")
		rand.NewChaCha8([32]byte{}).Read(content[cab.GroupSize : 2*cab.GroupSize])
		pushELF(t, newCluster(t, realnode.Shared(t), 1), content, blob.Zstd)
	})
	t.Run("before the raise", func(t *testing.T) {
		c := newCluster(t, realnode.Shared(t), 1)
		c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
			if stepOf(r) != stepOpen {
				return false
			}
			realnode.Rewrite(c.Node, w, r, func(resp *api.OpenResponse) { resp.Zstd = false })
			return true
		}
		pushELF(t, c, largeELF(t, "tiny.debug"), blob.MSZIP)
	})
}

// TestZstdBelowBodyLimit has a proxy that no zstd block passes, and that also interrupts the upload in the middle of a group.
func TestZstdBelowBodyLimit(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Shared(t), 1)
	var asked, askedAtFailure atomic.Int32
	c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) == stepOffset {
			asked.Add(1)
		}
		if r.ContentLength > 70_000 {
			respondAsProxy(w, r, http.StatusRequestEntityTooLarge, "")
			return true
		}
		if stepOf(r) != stepUpload || uploadOffset(r) < cab.GroupSize/2 || uploadOffset(r) >= cab.GroupSize {
			return false
		}
		askedAtFailure.CompareAndSwap(0, asked.Load())
		if askedAtFailure.Load() != asked.Load() {
			return false
		}
		respondAsProxy(w, r, http.StatusBadGateway, "")
		return true
	}
	pushELF(t, c, largeELF(t, "tiny.debug"), blob.Zstd)
	if askedAtFailure.Load() == 0 {
		t.Error("the upload was not interrupted")
	}
}
