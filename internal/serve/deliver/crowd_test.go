package deliver_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/testenv/fulltest"
)

// The tests in this file run in virtual time, so the speeds of the clients are exact.

const (
	noRoom = 1 << 20
	room   = 100 << 20
	fast   = 10 * time.Millisecond // per MiB
)

var allForms = []deliver.Form{deliver.Raw, deliver.Gzip, deliver.Cabinet}

// simulate runs a test with the large file for each of the options.
func simulate(t *testing.T, all []options, test func(*testing.T, *world, options)) {
	file := largeFile()
	for _, o := range all {
		t.Run(o.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newWorld(t, file, o), o) })
		})
	}
}

var everywhere = []options{{cache: noRoom}, {cache: room}, {remote: true, cache: noRoom}, {remote: true, cache: room}}

// similar returns n clients like r, which start one after another and differ a little in speed.
func similar(n int, r request) (requests []request) {
	for i := range n {
		next := r
		next.after += time.Duration(i) * r.perMiB / 4
		next.perMiB += time.Duration(i%3) * r.perMiB / 20
		requests = append(requests, next)
	}
	return requests
}

// mixed returns clients of all forms.
func mixed(each int) []request {
	return slices.Concat(
		similar(each, request{form: deliver.Raw, perMiB: fast}),
		similar(each, request{form: deliver.Raw, part: deliver.Span{Off: 1000, N: 30 << 20}, perMiB: fast}),
		similar(each, request{form: deliver.Gzip, perMiB: 2 * fast}),
		similar(each, request{form: deliver.Cabinet, perMiB: 2 * fast}),
	)
}

func (w *world) wantPasses(what string, most float64) {
	w.t.Helper()
	w.awaitIdle()
	if got := w.passes(); got > most+0.01 {
		w.t.Errorf("%s: the packed file was read %.2f times, want at most %.2f", what, got, most)
	}
}

func (w *world) mustServe(requests []request) {
	w.t.Helper()
	if failed := w.crowd(requests); failed > 0 {
		w.t.Errorf("%d of %d downloads failed", failed, len(requests))
	}
}

func TestCrowdSharesWork(t *testing.T) {
	fulltest.Only(t)
	simulate(t, everywhere, func(t *testing.T, w *world, _ options) {
		for name, r := range map[string]request{
			"plain":     {form: deliver.Raw},
			"gzip":      {form: deliver.Gzip},
			"CAB":       {form: deliver.Cabinet},
			"range":     {form: deliver.Raw, part: deliver.Span{Off: 700_000, N: 31 << 20}},
			"CAB range": {form: deliver.Cabinet, part: deliver.Span{Off: 700_000, N: 12 << 20}},
		} {
			r.perMiB = fast
			w.mustServe(similar(4, r))
			w.wantPasses(name, 1)
			w.cache.Shrink(room)
		}
	})
}

func TestFormsShareTransfer(t *testing.T) {
	simulate(t, everywhere[2:], func(t *testing.T, w *world, _ options) {
		w.mustServe(mixed(2))
		w.wantPasses("all forms", 1)
	})
}

// TestLaggardsShareWork checks that clients that fall out of the window continue together.
func TestLaggardsShareWork(t *testing.T) {
	simulate(t, []options{{cache: noRoom, memory: 24 << 20}}, func(t *testing.T, w *world, _ options) {
		laggards := similar(5, request{perMiB: fast, stallAt: 2 << 20, stall: 10 * time.Second})
		w.mustServe(append(laggards, similar(3, request{perMiB: fast})...))
		w.wantPasses("two groups", 1.9)
	})
}

// TestSpreadCrowdSharesWork checks that sharing degrades gradually if a crowd is spread over more than the window.
func TestSpreadCrowdSharesWork(t *testing.T) {
	simulate(t, []options{{cache: noRoom, memory: 32 << 20}}, func(t *testing.T, w *world, _ options) {
		var requests []request
		for i := range 5 {
			requests = append(requests, request{perMiB: time.Second, after: time.Duration(i) * 5100 * time.Millisecond})
		}
		w.mustServe(requests)
		w.wantPasses("5 clients, 5 MiB apart", 3)
	})
}

// TestStalledClientsDelayNobody lets more clients stall at different blocks than the budget has blocks.
func TestStalledClientsDelayNobody(t *testing.T) {
	simulate(t, []options{{cache: noRoom, memory: 16 << 20}, {remote: true, cache: noRoom, memory: 16 << 20}}, func(t *testing.T, w *world, _ options) {
		var stalled []request
		for i := range 30 {
			part := deliver.Span{Off: int64(i) << 20, N: 1<<20 + 5}
			stalled = append(stalled, request{part: part, after: time.Duration(i) * time.Millisecond, stall: 25 * time.Second})
		}
		var others sync.WaitGroup
		others.Go(func() { w.mustServe(stalled) })
		time.Sleep(time.Second)
		begun := time.Now()
		w.mustDownload(request{})
		if waited := time.Since(begun); waited > 0 {
			t.Errorf("a fast client waited for %v", waited)
		}
		others.Wait()
	})
}

func TestRemoteReplicaIsReadAhead(t *testing.T) {
	simulate(t, everywhere[2:3], func(t *testing.T, w *world, _ options) {
		w.blobs.delay = 40 * time.Millisecond
		for _, form := range allForms {
			begun := time.Now()
			w.mustDownload(request{form: form})
			if trips := time.Since(begun) / w.blobs.delay; trips > 4 {
				t.Errorf("form %d: %d round trips for 16 blocks, want at most 4", form, trips)
			}
			w.wantPasses("read-ahead", 1)
		}
	})
}

func TestCachedFormsNeedNoReplica(t *testing.T) {
	simulate(t, []options{{cache: room}, {remote: true, cache: room}}, func(t *testing.T, w *world, o options) {
		part := request{part: deliver.Span{Off: 5<<20 + 1, N: 10 << 20}, perMiB: 10 * fast}
		w.mustDownload(part)
		w.wantPasses("a range", 0.5)
		w.mustDownload(part)
		w.wantPasses("the same range again", 0)
		w.mustDownload(request{perMiB: 10 * fast})
		w.wantPasses("the rest", 0.7)
		if o.remote {
			w.mustServe(mixed(1))
			w.wantPasses("other forms", 0)
		}
		files := must(filepath.Glob(filepath.Join(w.cacheDir, "*.raw")))
		time.Sleep(24 * time.Hour)
		w.blobs.down.Store(true)
		w.mustDownload(request{})
		if later := must(filepath.Glob(filepath.Join(w.cacheDir, "*.raw"))); len(files) != 1 || !slices.Equal(files, later) {
			t.Errorf("cached files = %q, and %q a day later, want the same one", files, later)
		}
	})
}

// TestSlowClientUsesOnlyItsForm checks that the cache may evict the other forms of a blob that is being downloaded.
func TestSlowClientUsesOnlyItsForm(t *testing.T) {
	simulate(t, []options{{cache: room}}, func(t *testing.T, w *world, _ options) {
		slow := must(w.begin(request{form: deliver.Cabinet}))
		defer slow.body.Close()
		w.mustDownload(request{})
		time.Sleep(time.Second)
		if w.cache.Bytes() == 0 || w.cache.InUse() > 0 {
			t.Errorf("%d bytes are cached and %d files are in use, want an idle file", w.cache.Bytes(), w.cache.InUse())
		}
	})
}

// TestSlowDiskDelaysNobody checks that blocks are skipped while the disk hangs, and added later.
func TestSlowDiskDelaysNobody(t *testing.T) {
	simulate(t, []options{{cache: room}, {remote: true, cache: room}}, func(t *testing.T, w *world, o options) {
		var looks atomic.Int64
		recovered := make(chan struct{})
		w.disk.usage = func() {
			if looks.Add(1) == 3 {
				<-recovered
			}
		}
		w.mustDownload(request{perMiB: fast})
		close(recovered)
		if o.remote {
			w.wantPasses("with a hung disk", 1)
			w.mustDownload(request{perMiB: fast})
		}
		w.awaitIdle()
		if _, ok := w.cache.Complete(blobstore.CacheKey{Digest: w.file.digest, Form: blobstore.FormRaw}); !ok {
			t.Errorf("%d bytes are cached, want the whole file", w.cache.Bytes())
		}
	})
}

// TestFastClientGetsProcessors checks that the cache is filled after a download whose bottleneck is decompression, but during others.
func TestFastClientGetsProcessors(t *testing.T) {
	simulate(t, []options{{cache: room}}, func(t *testing.T, w *world, _ options) {
		w.blobs.delay = 20 * time.Millisecond // stands for the time of decompression
		size := int64(len(w.file.forms[deliver.Raw]))
		for _, tt := range []struct {
			name       string
			requests   []request
			cachedSoon bool
		}{
			{"a fast client", []request{{}}, false},
			{"two fast clients", []request{{}, {}}, true},
			{"a slow client", []request{{perMiB: 2 * w.blobs.delay}}, true},
		} {
			time.AfterFunc(115*time.Millisecond, func() {
				if got := w.cache.Bytes(); (got > 0) != tt.cachedSoon {
					t.Errorf("%s: %d bytes are cached during the download", tt.name, got)
				}
			})
			w.mustServe(tt.requests)
			if tt.cachedSoon {
				w.wantPasses(tt.name, 1)
			}
			w.awaitIdle()
			w.passes()
			if got := w.cache.Bytes(); got != size {
				t.Errorf("%s: %d of %d bytes are cached afterwards", tt.name, got, size)
			}
			w.cache.Shrink(room)
		}
	})
}

// overwrite changes one byte in the middle of a file.
func overwrite(path string) {
	f := must(os.OpenFile(path, os.O_RDWR, 0))
	defer f.Close()
	var b [1]byte
	middle := must(f.Stat()).Size() / 2
	must(f.ReadAt(b[:], middle))
	b[0] ^= 1
	must(f.WriteAt(b[:], middle))
}

// TestCrowdSurvivesLossOfCache checks that running downloads continue from the replica.
func TestCrowdSurvivesLossOfCache(t *testing.T) {
	simulate(t, []options{{remote: true, cache: room}}, func(t *testing.T, w *world, _ options) {
		eachFile := func(change func(path string)) func() {
			return func() {
				for _, path := range must(filepath.Glob(filepath.Join(w.cacheDir, "*"))) {
					change(path)
				}
			}
		}
		for _, fault := range []struct {
			name  string
			cause func()
		}{
			{"evicted", func() { w.cache.Shrink(room) }},
			{"truncated", eachFile(func(path string) { os.Truncate(path, 3<<20+7) })},
			{"corrupt for more than 15 minutes", eachFile(overwrite)},
		} {
			w.mustServe(mixed(1))
			w.awaitIdle()
			requests := mixed(1)
			for i := range requests {
				requests[i].stallAt, requests[i].stall = 2<<20, 16*time.Minute
			}
			time.AfterFunc(time.Second, fault.cause)
			w.passes()
			if failed := w.crowd(requests); failed > 0 || w.passes() == 0 || w.blobs.suspects.Load() > 0 {
				t.Errorf("%s: %d downloads failed with %d suspects, want them to continue from the replica", fault.name, failed, w.blobs.suspects.Load())
			}
			w.awaitIdle()
		}
	})
}

func TestCrowdOnFullDisk(t *testing.T) {
	simulate(t, []options{{remote: true, cache: room}}, func(t *testing.T, w *world, _ options) {
		time.AfterFunc(10*fast, func() { w.disk.full.Store(true) })
		w.mustServe(mixed(2))
		w.wantPasses("the disk fills up", 1.1)
		w.cache.Shrink(room)
		w.mustServe(mixed(2))
		w.wantPasses("the disk is full", 1)
		if w.cache.Bytes() > 0 || w.blobs.suspects.Load() > 0 {
			t.Errorf("%d bytes are cached with %d suspects, want none", w.cache.Bytes(), w.blobs.suspects.Load())
		}
	})
}

func TestCrowdDuringPurge(t *testing.T) {
	simulate(t, everywhere, func(t *testing.T, w *world, _ options) {
		requests := mixed(2)
		for i := range requests {
			requests[i].stallAt, requests[i].stall = (i+1)<<20, 10*time.Second
		}
		time.AfterFunc(5*time.Second, func() {
			w.Erase(func(catalog.Digest) bool { return true })
			synctest.Wait()
			if files := must(os.ReadDir(w.cacheDir)); len(files) > 0 || w.blobs.open.Load() > 0 || w.MemoryUsed() > 0 {
				t.Errorf("after Erase: files %v, %d open replicas and %d bytes of memory", files, w.blobs.open.Load(), w.MemoryUsed())
			}
		})
		if failed := w.crowd(requests); failed != len(requests) || w.blobs.suspects.Load() > 0 {
			t.Errorf("%d of %d downloads were reset with %d suspects, want all with none", failed, len(requests), w.blobs.suspects.Load())
		}
		w.awaitIdle()
		if files := must(os.ReadDir(w.cacheDir)); len(files) > 0 {
			t.Errorf("the cache has the files %v", files)
		}
	})
}

// TestCrowdWithCorruptReplica corrupts the only replica, and then repairs it.
func TestCrowdWithCorruptReplica(t *testing.T) {
	simulate(t, everywhere[:2], func(t *testing.T, w *world, _ options) {
		overwrite(w.blobs.path)
		requests := mixed(1)
		if failed := w.crowd(requests); failed != len(requests) || w.blobs.suspects.Load() == 0 {
			t.Errorf("%d of %d downloads were reset with %d suspects, want all with some", failed, len(requests), w.blobs.suspects.Load())
		}
		overwrite(w.blobs.path)
		w.mustServe(requests)
	})
}

// TestRandomCrowds mixes forms, ranges, speeds and stalls, with little memory and a cache that fits only some of them.
func TestRandomCrowds(t *testing.T) {
	simulate(t, []options{{cache: 20 << 20, memory: 16 << 20}, {remote: true, cache: 20 << 20, memory: 16 << 20}}, func(t *testing.T, w *world, _ options) {
		rnd := rand.New(rand.NewPCG(1, 2))
		upTo := func(d time.Duration) time.Duration { return time.Duration(rnd.Int64N(int64(d))) }
		var requests []request
		for range 40 {
			r := request{form: allForms[rnd.IntN(3)], after: upTo(3 * time.Second), perMiB: upTo(10 * fast), stallAt: rnd.IntN(8 << 20), stall: upTo(time.Second)}
			if size := int64(len(w.file.forms[r.form])); r.form != deliver.Gzip {
				r.part.Off = rnd.Int64N(size) >> (rnd.IntN(2) * 20)
				r.part.N = 1 + rnd.Int64N(min(size-r.part.Off, 8<<20))>>(rnd.IntN(3)/2*16)
			}
			requests = append(requests, r)
		}
		w.mustServe(requests)
		if got := w.cache.Bytes(); got > 20<<20 {
			t.Errorf("the cache has %d bytes, which exceeds its limit", got)
		}
	})
}
