package deletion_test

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/node/internal/packages/deletion"
	"symkeep/raftfsm"
)

// A digestCache holds something for each of its digests.
type digestCache struct{ digests []catalog.Digest }

func (c *digestCache) Erase(selected func(catalog.Digest) bool) {
	c.digests = slices.DeleteFunc(c.digests, selected)
}

// oneUpstreamFile is the cache of an upstream with one file.
type oneUpstreamFile struct {
	digest catalog.Digest
	scans  int
}

func (u *oneUpstreamFile) Erase() { u.scans++ }

func (u *oneUpstreamFile) Supplied() func(catalog.Digest) bool {
	return func(d catalog.Digest) bool { return d == u.digest }
}

func TestEraser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		first := w.push(program)
		secret := w.pushAs("app", "2", library)
		kept, purged, foreign, unknown := program.digest(), library.digest(), catalog.Digest{8}, catalog.Digest{9}
		var cache, results, quarantine digestCache
		upstreams := &oneUpstreamFile{digest: foreign}
		eraser := deletion.Eraser{Catalog: w.FSM, Cluster: w.Cluster, Upstreams: upstreams, Results: &results, Caches: []deletion.Cache{&cache}}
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
			cache.digests, results.digests, quarantine.digests = slices.Clone(all), slices.Clone(all), slices.Clone(all)
			time.Sleep(wait)
			synctest.Wait()
			if !slices.Equal(cache.digests, inCache) || !slices.Equal(results.digests, inResults) || !slices.Equal(quarantine.digests, inQuarantine) {
				t.Errorf("%s: the cache has %.2s, the results %.2s, and the quarantine %.2s", when, cache.digests, results.digests, quarantine.digests)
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
		w.Err = catalog.ErrUnavailable
		withoutPurged := []catalog.Digest{kept, foreign, unknown}
		want("without a leader", time.Minute, withoutPurged, withoutPurged, all)
		w.Err = nil
		want("with a leader", oneScan, withoutPurged[:2], withoutPurged, withoutPurged)
		want("after a request has filled the caches again", oneScan, withoutPurged[:2], withoutPurged, withoutPurged)
		want("at rest", time.Minute, all, all, all)

		before := upstreams.scans
		w.Apply(raftfsm.ChangeSettings{PinTags: &[]string{"v*"}})
		want("after a change of settings, which may remove an upstream", time.Minute, withoutPurged[:2], withoutPurged, withoutPurged)
		if upstreams.scans == before {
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
