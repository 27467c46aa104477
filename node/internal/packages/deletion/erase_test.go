package deletion_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/node/internal/packages/deletion"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// A digestCache holds something for each of its digests.
type digestCache struct {
	mu      sync.Mutex
	digests []catalog.Digest
}

func (c *digestCache) Erase(selected func(catalog.Digest) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.digests = slices.DeleteFunc(c.digests, selected)
}

// fill replaces the digests, and returns the previous ones.
func (c *digestCache) fill(digests []catalog.Digest) (previous []catalog.Digest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	previous, c.digests = c.digests, slices.Clone(digests)
	return previous
}

// oneUpstreamFile is the cache of an upstream with one file.
type oneUpstreamFile struct {
	digest catalog.Digest
	scans  atomic.Int32
}

func (u *oneUpstreamFile) Erase() { u.scans.Add(1) }

func (u *oneUpstreamFile) Supplied() func(catalog.Digest) bool {
	return func(d catalog.Digest) bool { return d == u.digest }
}

// A fickleCluster can lose its leader while others use it.
type fickleCluster struct {
	*clustertest.Cluster
	isLeaderless atomic.Bool
}

func (c *fickleCluster) ConfirmApplied(context.Context) error {
	if c.isLeaderless.Load() {
		return catalog.ErrUnavailable
	}
	return nil
}

func TestEraser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		first := w.push(program)
		secret := w.pushAs("app", "2", library)
		kept, purged, foreign, unknown := program.digest(), library.digest(), catalog.Digest{8}, catalog.Digest{9}
		var cache, results, quarantine digestCache
		upstreams, link := &oneUpstreamFile{digest: foreign}, &fickleCluster{Cluster: w.Cluster}
		eraser := deletion.Eraser{Catalog: w.FSM, Cluster: link, Upstreams: upstreams, Results: &results, Caches: []deletion.Cache{&cache}}
		eraser.EraseQuarantined = func(selected func(catalog.Digest) bool) error {
			quarantine.Erase(selected)
			return nil
		}
		var running sync.WaitGroup
		running.Go(func() { eraser.Run(t.Context()) })
		t.Cleanup(running.Wait)
		all := []catalog.Digest{kept, purged, foreign, unknown}
		want := func(when string, wait time.Duration, inCache, inResults, inQuarantine []catalog.Digest) {
			t.Helper()
			caches := []*digestCache{&cache, &results, &quarantine}
			for _, c := range caches {
				c.fill(all)
			}
			time.Sleep(wait)
			synctest.Wait()
			for i, wanted := range [][]catalog.Digest{inCache, inResults, inQuarantine} {
				if left := caches[i].fill(nil); !slices.Equal(left, wanted) {
					t.Errorf("%s: cache %d has %.2s, want %.2s", when, i, left, wanted)
				}
			}
		}
		const oneScan = 5 * time.Second
		want("at the start", time.Minute, all[:3], all, all)
		w.push(laterBuild)
		want("after a push", time.Minute, all, all, all)

		w.Apply(raftfsm.PurgePackage{Package: secret})
		w.Apply(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
		idle, _ := w.FSM.RetireCandidates(0, 10)
		w.Apply(raftfsm.RetireBlobs{Blobs: idle})
		link.isLeaderless.Store(true)
		withoutPurged := []catalog.Digest{kept, foreign, unknown}
		want("without a leader", time.Minute, withoutPurged, withoutPurged, all)
		link.isLeaderless.Store(false)
		want("with a leader", oneScan, withoutPurged[:2], withoutPurged, withoutPurged)
		want("after a request has filled the caches again", oneScan, withoutPurged[:2], withoutPurged, withoutPurged)
		want("at rest", time.Minute, all, all, all)

		before := upstreams.scans.Load()
		w.Apply(raftfsm.ChangeSettings{PinTags: &[]string{"v*"}})
		want("after a change of settings, which may remove an upstream", time.Minute, withoutPurged[:2], withoutPurged, withoutPurged)
		if upstreams.scans.Load() == before {
			t.Error("the files of upstreams were not scanned")
		}
		want("an hour later", time.Hour, withoutPurged[:2], withoutPurged, withoutPurged)

		// During a backup nothing is retired, but a purge must not wait for it.
		w.Apply(raftfsm.FreezeRetiring{Millis: time.Hour.Milliseconds()})
		time.Sleep(time.Minute)
		w.Apply(raftfsm.PurgePackage{Package: first})
		w.Apply(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
		want("after a purge during a freeze", time.Minute, all[2:3], all[2:], all[2:])
	})
}
