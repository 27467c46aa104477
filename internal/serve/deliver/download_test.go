package deliver_test

import (
	"errors"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
)

// TestPausedClientHoldsNothing checks the memory and the cache during a pause, and that the download then fills the cache again.
func TestPausedClientHoldsNothing(t *testing.T) {
	simulate(t, []options{{cache: room}, {remote: true, cache: room}}, func(t *testing.T, w *world, _ options) {
		for _, form := range allForms {
			time.AfterFunc(30*time.Second, func() {
				if w.MemoryUsed() > 0 || w.cache.InUse() > 0 {
					t.Errorf("form %d: a paused client holds %d bytes of memory and %d cached files", form, w.MemoryUsed(), w.cache.InUse())
				}
			})
			w.mustDownload(request{form: form, perMiB: fast, stallAt: 2 << 20, stall: 10 * time.Minute})
			w.awaitIdle()
			if got, want := w.cache.Bytes(), int64(len(w.file.forms[form])); form == deliver.Raw && got < want {
				t.Errorf("%d bytes are cached afterwards, want at least %d", got, want)
			}
			w.cache.Shrink(room)
		}
	})
}

// TestSlowClientHoldsNoRoom lets a client read 10 kB/s. It still caches its blocks for others.
func TestSlowClientHoldsNoRoom(t *testing.T) {
	simulate(t, []options{{remote: true, cache: room}}, func(t *testing.T, w *world, _ options) {
		for at := time.Minute + time.Millisecond; at < 10*time.Minute; at += 31 * time.Second {
			time.AfterFunc(at, func() {
				if n := w.cache.InUse(); n > 0 {
					t.Errorf("after %v, a slow client holds %d cached files", at, n)
				}
			})
		}
		r := request{part: deliver.Span{N: 6 << 20}, perMiB: 105 * time.Second}
		w.mustDownload(r)
		w.wantPasses("a slow client", 0.25)
		r.perMiB = fast
		w.mustDownload(r)
		w.wantPasses("the next client", 0)
	})
}

func TestSmallRangesShareBlocks(t *testing.T) {
	const step, size = 64 << 10, 8 << 20
	simulate(t, everywhere, func(t *testing.T, w *world, o options) {
		for off := int64(0); off < size; off += step {
			w.mustDownload(request{part: deliver.Span{Off: off, N: step}, perMiB: fast})
		}
		w.wantPasses("a quarter of the file in order", 0.26)
		if o.cache == noRoom {
			return
		}
		w.cache.Shrink(room)
		for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(size / step) {
			w.mustDownload(request{part: deliver.Span{Off: int64(i) * step, N: step}, perMiB: fast})
		}
		w.wantPasses("a quarter of the file in random order", 0.4)
		w.mustDownload(request{part: deliver.Span{N: size}})
		w.wantPasses("the same part again", 0)
	})
}

// TestDownloadOutlastsOutage makes the only replica unreachable for some time after the response has begun.
func TestDownloadOutlastsOutage(t *testing.T) {
	simulate(t, everywhere[2:3], func(t *testing.T, w *world, _ options) {
		for _, tt := range []struct {
			outage time.Duration
			want   error
		}{{20 * time.Second, nil}, {time.Minute, catalog.ErrUnavailable}} {
			c := must(w.begin(request{perMiB: fast}))
			w.blobs.down.Store(true)
			time.AfterFunc(tt.outage, func() { w.blobs.down.Store(false) })
			_, err := io.Copy(struct{ io.Writer }{c}, c.body)
			c.body.Close()
			if !errors.Is(err, tt.want) || err != nil && *c.cause.Load() != deliver.CauseReplica {
				t.Errorf("an outage of %v: %v, want %v", tt.outage, err, tt.want)
			}
		}
	})
}

func TestPurgeAbortsWaitingDownload(t *testing.T) {
	simulate(t, everywhere[:1], func(t *testing.T, w *world, _ options) {
		c := must(w.begin(request{}))
		defer c.body.Close()
		w.Erase(func(catalog.Digest) bool { return true })
		synctest.Wait()
		if cause := c.cause.Load(); cause == nil || *cause != deliver.CausePurge {
			t.Error("the connection was not aborted because of the purge")
		}
	})
}

func TestStats(t *testing.T) {
	simulate(t, []options{{cache: 10 << 20}}, func(t *testing.T, w *world, _ options) {
		part := request{part: deliver.Span{N: 5 << 20}, perMiB: fast}
		time.AfterFunc(time.Second, w.HoldMemory(0))
		for _, r := range []request{part, part, part, {}, {form: deliver.Cabinet}} {
			w.mustDownload(r)
			w.awaitIdle()
		}
		want := deliver.Stats{CacheHits: 2, CacheMisses: 1, CacheNoRoom: 1, MemoryWaits: 1, MemoryWaitTime: time.Second}
		if got := w.Stats(); got != want {
			t.Errorf("Stats = %+v, want %+v", got, want)
		}
	})
}
