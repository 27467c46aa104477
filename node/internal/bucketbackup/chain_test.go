package bucketbackup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// catalogOfClone returns a backup of a cluster that has the same ID, and a package that the fixture never had.
func (f *fixture) catalogOfClone() string {
	clone := clustertest.New(f.t)
	for range 5 {
		clone.CommitGood("app.sym")
	}
	w, err := backup.New(clone.FSM, time.Now())
	f.must(err)
	defer w.Close()
	var file strings.Builder
	_, err = w.WriteTo(&file)
	f.must(err)
	return file.String()
}

// publishRival appends a link of another cluster to the chain.
func (f *fixture) publishRival() {
	link := f.Catalog.Bucket().Chain.Newest
	link.Number++
	link.State[0]++
	f.must(f.store.Publish(f.t.Context(), link))
}

// atRequest calls do once, before the first request with a method and a part of a key.
func (f *fixture) atRequest(method, part string, do func()) {
	var done atomic.Bool
	f.onRequest = func(r *http.Request) {
		if r.Method == method && strings.Contains(r.URL.Path, part) && done.CompareAndSwap(false, true) {
			do()
		}
	}
}

func TestBackupNeedsOwnChain(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		unguarded:                    func(*fixture) {},
		"displaced":                  func(f *fixture) { f.record(raftfsm.RecordChain{DisplacedBy: "a backup"}) },
		"another owner":              func(f *fixture) { f.put(catalog.OwnerKey, "other\n") },
		"newer link":                 (*fixture).publishRival,
		"no leader":                  func(f *fixture) { f.cluster.Err = catalog.ErrUnavailable },
		"unlinked backup of a clone": func(f *fixture) { f.put(catalog.CatalogKey(time.Now()), f.catalogOfClone()) },
		"bucket replaced":            func(f *fixture) { f.store.Number++ },
		"bucket removed during the upload": func(f *fixture) {
			f.atRequest(http.MethodPut, catalog.CatalogPrefix, func() { f.cluster.Apply(raftfsm.SetBucket{Number: f.store.Number, Replace: true}) })
		},
	} {
		run(t, name, func(f *fixture) {
			change(f)
			head := f.objects()[repo.HeadKey]
			err := f.backUp(f.t.Context(), f.store, f.deleter)
			if linked := f.objects()[repo.HeadKey] != head; linked != (name == unguarded) || linked != (err == nil) {
				f.t.Errorf("backUp = %v, and has added a link: %t", err, linked)
			}
		})
	}
}

func TestKeptBackupDisplacesNobody(t *testing.T) {
	run(t, "unlinked", func(f *fixture) {
		f.keep(f.put(catalog.CatalogKey(time.Now()), f.catalogOfClone()))
		f.save()
	})
}

func TestOnlyLeaderRepairsChain(t *testing.T) {
	for _, leads := range []bool{false, true} {
		run(t, fmt.Sprint(leads), func(f *fixture) {
			f.leading.Store(leads)
			f.must(f.store.Delete(f.t.Context(), repo.HeadKey))
			f.must(f.reconcileChain(f.t.Context(), f.store))
			f.wantExists(repo.HeadKey, leads)
		})
	}
}

func TestTakeOverGuards(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		unguarded:                   func(*fixture) {},
		"backup of other packages":  func(f *fixture) { f.put(catalog.CatalogKey(time.Now()), f.catalogOfClone()) },
		"backup during it":          func(f *fixture) { f.atRequest(http.MethodPut, catalog.OwnerKey, f.publishRival) },
		"list of purges is refused": func(f *fixture) { f.server.FailReads(f.put(catalog.PurgedKey, ""), http.StatusForbidden) },
		"kept backup is refused": func(f *fixture) {
			kept := f.put(catalog.CatalogKey(time.Now().Add(-time.Hour)), "x")
			f.keep(kept)
			f.server.FailReads(kept, http.StatusForbidden)
		},
	} {
		run(t, name, func(f *fixture) {
			change(f)
			f.record(raftfsm.RecordChain{DisplacedBy: "a backup"})
			_, err := f.TakeOverBucket(f.t.Context())
			if owns := f.Catalog.Bucket().Writable(); owns != (name == unguarded) || !owns && !errors.Is(err, catalog.ErrConflict) {
				f.t.Errorf("take-over = %v, and the cluster backs up: %t", err, owns)
			}
		})
	}
}

func TestTakeOverEndsOnlyEarlierObjections(t *testing.T) {
	run(t, "two objections", func(f *fixture) {
		f.object()
		_, err := f.TakeOverBucket(f.t.Context())
		f.must(err)
		for _, against := range []uint64{1, f.Catalog.Bucket().Chain.Newest.Number} {
			f.must(f.store.WriteObjection(f.t.Context(), repo.Objection{Against: against, From: "a clone"}))
			f.must(f.reconcileChain(f.t.Context(), f.store))
			if stands := f.Catalog.Bucket().Chain.Objector != ""; stands != (against > 1) {
				f.t.Errorf("the objection against link %d stands: %t", against, stands)
			}
		}
	})
}

// A cluster that was rolled back to a time without the bucket must not continue over newer backups.
func TestReturnToBucketWithOtherPackages(t *testing.T) {
	run(t, "set again", func(f *fixture) {
		f.removeAway()
		url, newer := f.Catalog.Bucket().URL, f.put(catalog.CatalogKey(time.Now()), f.catalogOfClone())
		_, err := f.RemoveBucket(f.t.Context(), api.RemoveBucketRequest{})
		f.must(err)
		if st, err := f.SetBucket(f.t.Context(), api.SetBucketRequest{URL: url}); err != nil || st.Chain.DisplacedBy != newer {
			f.t.Errorf("SetBucket = %+v, %v, want the cluster displaced by %s", st.Chain, err, newer)
		}
	})
}

func TestReturningDiskGuards(t *testing.T) {
	for name, change := range map[string]func(f *fixture, newest string){
		unguarded:                    func(*fixture, string) {},
		"objection":                  func(f *fixture, _ string) { f.object() },
		"unreadable objection":       func(f *fixture, _ string) { f.put(repo.ObjectionKey, "{") },
		"unreadable backup":          func(f *fixture, newest string) { f.put(newest, "corrupt") },
		"backup of a clone":          func(f *fixture, newest string) { f.put(newest, f.catalogOfClone()) },
		"unlinked backup of a clone": func(f *fixture, _ string) { f.put(catalog.CatalogKey(time.Now()), f.catalogOfClone()) },
	} {
		runOnDisk(t, name, func(f *fixture) {
			older, newest := f.t.TempDir(), f.Catalog.Bucket().Backup.Key
			f.must(os.CopyFS(older, os.DirFS(f.disk.dir)))
			f.save()
			f.save()
			f.must(errors.Join(os.RemoveAll(f.disk.dir), os.CopyFS(f.disk.dir, os.DirFS(older))))
			change(f, newest)
			err := f.reconcileDisk(f.t.Context(), f.store)
			if continues := f.Catalog.Bucket().Writable(); continues != (name == unguarded) || continues != (err == nil) {
				f.t.Errorf("reconcileDisk = %v, and the backups continue: %t", err, continues)
			}
		})
	}
}

func TestRestoreIsAdvisedOnlyWithoutLoss(t *testing.T) {
	for name, change := range map[string]func(*fixture, *backupComparison){
		unguarded:           func(*fixture, *backupComparison) {},
		"two histories":     func(_ *fixture, c *backupComparison) { c.others = append(c.others, c.others[0]) },
		"lacks own package": func(_ *fixture, c *backupComparison) { c.others[0].MissingOwn = true },
		"not the newest":    func(_ *fixture, c *backupComparison) { c.chainEnd.Key = "newer" },
		"incomplete":        func(_ *fixture, c *backupComparison) { c.chainEnd.Lacks = 1 },
		"later push":        func(f *fixture, _ *backupComparison) { f.cluster.CommitGood("app.sym") },
	} {
		run(t, name, func(f *fixture) {
			c := &backupComparison{index: f.Catalog.AppliedIndex(), others: make([]savedcatalog.Difference, 1)}
			change(f, c)
			if got := f.restoreLosesNothing(c); got != (name == unguarded) {
				f.t.Errorf("restoreLosesNothing = %t", got)
			}
		})
	}
}

func TestMembersMustShareDirectory(t *testing.T) {
	runOnDisk(t, "witness", func(f *fixture) {
		test := func(t peerapi.BucketTest) peerapi.BucketTestResult {
			result, err := f.TestBucket(f.t.Context(), t)
			f.must(err)
			return result
		}
		if r := test(peerapi.BucketTest{URL: f.disk.dir, Witness: catalog.OwnerKey}); r.Error != "" {
			f.t.Errorf("test with a visible witness = %+v", r)
		}
		if r := test(peerapi.BucketTest{URL: f.disk.dir, Witness: "check/elsewhere"}); !r.OtherDirectory {
			f.t.Errorf("test with an invisible witness = %+v, want another directory", r)
		}
		if r := test(peerapi.BucketTest{URL: f.t.TempDir(), MayBeEmpty: true}); r.Error == "" {
			f.t.Error("the node tests a directory that is not in its settings")
		}

		f.store.Astray.Store(true) // the leader has not seen this node's witness
		f.AskLeader = func(context.Context, time.Duration, func() error, func(context.Context, string) error) error {
			return catalog.ErrUnavailable
		}
		if err := f.checkDirectory(f.t.Context(), f.store); err == nil {
			f.t.Error("the wrong directory passes the check while the leader is away")
		}
		if r := test(peerapi.BucketTest{URL: f.disk.dir}); r.Error == "" {
			f.t.Error("a node with the wrong directory offers to take over the backups")
		}
	})
}

// The blob was stored again in another form after the catalog was saved, so only the bucket can tell whether a restore finds it.
func TestBackupCountsBlobInFormerForm(t *testing.T) {
	for lost := range 2 {
		run(t, fmt.Sprint(lost), func(f *fixture) {
			former := f.upload()
			now := former
			now.InBucket = true
			now.Packed.SHA256[0]++
			if lost > 0 {
				f.must(f.store.Delete(f.t.Context(), former.ObjectKey()))
			}
			v := &bucketScan{Service: f.Service, store: f.store}
			f.must(v.countIfMissing(f.t.Context(), backup.Blob{Digest: former.Digest, Gen: former.Gen, Packed: former.Packed}, now))
			if v.run.Lost != lost {
				f.t.Errorf("the backup lacks %d blobs, want %d", v.run.Lost, lost)
			}
		})
	}
}

func TestBackupGivesUpOnMissingUploads(t *testing.T) {
	for name, tt := range map[string]struct {
		dead     []catalog.NodeID
		from, to time.Duration
	}{
		"holders are down":    {[]catalog.NodeID{clustertest.Self, clustertest.Away}, stallLimit, 2 * stallLimit},
		"a holder is running": {[]catalog.NodeID{clustertest.Away}, 10 * time.Minute, 11 * time.Minute},
	} {
		run(t, name, func(f *fixture) {
			digest := catalog.Digest{1, 1}
			f.cluster.OpenBlob("app.sym", digest)
			f.cluster.Dead = tt.dead
			v, began := &bucketScan{Service: f.Service, store: f.store}, time.Now()
			uploaded := v.awaitUploads(f.t.Context(), []catalog.Digest{digest}, began.Add(10*time.Minute))
			if waited := time.Since(began); uploaded || waited < tt.from || waited > tt.to {
				f.t.Errorf("awaitUploads = %t after %s, want false after %s", uploaded, waited, tt.from)
			}
		})
	}
}

func TestPurgeListNeedsOwner(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		unguarded:        func(*fixture) {},
		"deposed leader": func(f *fixture) { f.cluster.Err = catalog.ErrUnavailable },
		"another owner":  func(f *fixture) { f.put(catalog.OwnerKey, "other\n") },
	} {
		run(t, name, func(f *fixture) {
			change(f)
			f.t.Log((&purgeList{Service: f.Service}).upload(f.t.Context(), f.store))
			f.wantExists(catalog.PurgedKey, name == unguarded)
		})
	}
}
