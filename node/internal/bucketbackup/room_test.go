package bucketbackup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

func runOnDisk(t *testing.T, name string, test func(*fixture)) {
	runOn(t, name, &disk{size: 100 << 20}, test)
}

// fill leaves that many bytes and no ballast, as an older version would.
func (f *fixture) fill(free int64) {
	f.must(os.RemoveAll(filepath.Join(f.disk.dir, ".symkeep-ballast")))
	f.disk.leave(free)
}

func (f *fixture) tryBackup() error {
	defer time.Sleep(time.Second)
	return f.backUpMakingRoom(f.t.Context(), f.store, f.deleter)
}

// uploadLarge is upload for a blob that takes more room than a catalog.
func (f *fixture) uploadLarge() catalog.Blob {
	const size = 200 << 10
	digest := catalog.Digest{7, 1}
	id := catalog.PackageID("01JD3Z" + strings.Repeat("7", 20))
	packed := catalog.Packed{SHA256: catalog.Digest{7, 2}, Size: size, Container: catalog.ContainerCab}
	f.cluster.Apply(raftfsm.OpenPackage{ID: id, IdempotencyKey: "large", Product: "app", Version: "1", LeaseMillis: catalog.PackageLease.Milliseconds()})
	f.cluster.Apply(raftfsm.AddFiles{Package: id, Files: []raftfsm.FileEntry{{Path: "large", Size: size, SHA256: digest}}})
	f.cluster.Apply(raftfsm.PutReceipts{Receipts: []catalog.Receipt{{Digest: digest, RawSize: size, Holders: []catalog.NodeID{clustertest.Self, clustertest.Away}, Packed: packed}}})
	row, err := f.Catalog.Blob(digest)
	f.must(err)
	f.put(row.ObjectKey(), strings.Repeat("x", size))
	f.cluster.Apply(raftfsm.MarkObjects{Marks: []catalog.ObjectMark{row.Mark(f.store.Number, catalog.ObjectPresent)}})
	return row
}

func (f *fixture) changeSettings(change func(*catalog.BucketSettings)) {
	b := f.Catalog.Bucket()
	change(&b.BucketSettings)
	f.cluster.Apply(raftfsm.SetBucket{Number: b.Number, Settings: b.BucketSettings})
}

func TestReserve(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for name, tt := range map[string]struct {
		size, free, catalog, blob int64
		sameDisk, admitted, low   bool
	}{
		"empty":                   {size: 100 * mib, free: 99 * mib, blob: mib, admitted: true},
		"nearly full":             {size: 100 * mib, free: 15 * mib, blob: mib, admitted: true, low: true},
		"blob needs the reserve":  {size: 100 * mib, free: 50 * mib, blob: 49 * mib},
		"large catalog":           {size: 100 * mib, free: 30 * mib, catalog: 10 * mib, blob: mib, low: true},
		"large shared disk":       {size: 20_000 * gib, free: 1000 * gib, blob: gib, admitted: true},
		"data disk with room":     {size: 100 * mib, free: 50 * mib, blob: 25 * mib, sameDisk: true, admitted: true},
		"data disk before pushes": {size: 100 * mib, free: 50 * mib, blob: 35 * mib, sameDisk: true},
	} {
		runOnDisk(t, name, func(f *fixture) {
			f.changeSettings(func(s *catalog.BucketSettings) { s.SameDisk = tt.sameDisk })
			f.Link.CatalogSize = func() int64 { return tt.catalog }
			f.disk.size = tt.size
			f.disk.leave(tt.free)
			_, err := f.Link.Admit(f.t.Context(), f.store, tt.blob)
			if sp := f.store.Space(); errors.Is(err, bucket.ErrFull) == tt.admitted || sp.Low != tt.low {
				f.t.Errorf("Admit = %v with %+v, want admitted: %t, low: %t", err, sp, tt.admitted, tt.low)
			}
		})
	}
	runOnDisk(t, "concurrent uploads", func(f *fixture) {
		done, err := f.Link.Admit(f.t.Context(), f.store, 60*mib)
		f.must(err)
		time.AfterFunc(time.Minute, func() {
			f.disk.leave(40 * mib)
			done()
		})
		if _, err := f.Link.Admit(f.t.Context(), f.store, 60*mib); !errors.Is(err, bucket.ErrFull) {
			f.t.Errorf("the second upload gets %v, want no room", err)
		}
	})
	runOnDisk(t, "catalog on a full data disk", func(f *fixture) {
		first := f.Catalog.Bucket().Backup.Key
		f.save()
		f.changeSettings(func(s *catalog.BucketSettings) { s.SameDisk = true })
		f.disk.leave(2 * mib)
		if err := f.tryBackup(); !errors.Is(err, bucket.ErrRefused) {
			f.t.Errorf("backup = %v, want a refusal", err)
		}
		f.wantExists(first, true)
	})
}

func TestCatalogsLeaveTheReserve(t *testing.T) {
	runOnDisk(t, "rotation", func(f *fixture) {
		first, second, third := f.Catalog.Bucket().Backup.Key, f.save(), f.save()
		f.wantExists(first, true)
		f.disk.leave(1 << 20)
		f.save()
		f.wantExists(first, false)
		f.wantExists(second, true)
		f.wantExists(third, true)
	})
}

func TestBallastGoesFirst(t *testing.T) {
	runOnDisk(t, "filled by another program", func(f *fixture) {
		only := f.Catalog.Bucket().Backup.Key
		f.disk.leave(0)
		f.must(f.tryBackup())
		f.wantExists(only, true)
	})
}

func TestFullDirectoryGivesUpOldCatalogs(t *testing.T) {
	for name, change := range map[string]func(f *fixture, oldest string){
		unguarded:   func(*fixture, string) {},
		"kept":      (*fixture).keep,
		"objection": func(f *fixture, _ string) { f.object() },
		"newest complete": func(f *fixture, oldest string) {
			f.cluster.Apply(raftfsm.RecordBucketTasks{Number: f.store.Number, Upload: &catalog.BucketRun{Key: oldest}})
			f.cluster.Open("never uploaded")
		},
	} {
		runOnDisk(t, name, func(f *fixture) {
			oldest := f.Catalog.Bucket().Backup.Key
			for range 6 {
				f.save()
			}
			newest := f.Catalog.Bucket().Backup.Key
			change(f, oldest)
			f.fill(0)
			if err := f.tryBackup(); (err != nil) != (name == "objection") {
				f.t.Errorf("backup = %v", err)
			}
			f.wantExists(oldest, name != unguarded)
			f.wantExists(newest, true)
		})
	}
}

// Another program takes all that is freed, or snapshots keep the deleted files.
func TestDeletionsInVainPause(t *testing.T) {
	runOnDisk(t, "no room appears", func(f *fixture) {
		var keys []string
		for range 2 * maxRounds {
			keys = append(keys, f.put(catalog.CatalogKey(time.Now().Add(-time.Hour)), strings.Repeat("x", 100<<10)))
			time.Sleep(time.Second)
		}
		f.fill(-10 << 20)
		for range 3 {
			if err := f.tryBackup(); !errors.Is(err, bucket.ErrFull) {
				f.t.Fatalf("backup = %v, want no room", err)
			}
		}
		f.wantExists(keys[maxRounds], true)
	})
}

func TestFullDirectoryGivesUpUnlistedBlobs(t *testing.T) {
	coldFiles := func(f *fixture) {
		f.changeSettings(func(s *catalog.BucketSettings) { s.KeepLocalMillis = 1000 })
		f.cluster.Apply(raftfsm.Tick{Millis: 1000})
	}
	for name, tt := range map[string]struct {
		change  func(*fixture, catalog.Blob)
		deleted bool
	}{
		"on a node":       {func(*fixture, catalog.Blob) {}, true},
		"retired":         {(*fixture).retire, true},
		"in a backup":     {func(f *fixture, _ catalog.Blob) { f.save() }, false},
		"holders down":    {func(f *fixture, _ catalog.Blob) { f.cluster.Dead = append(f.cluster.Dead, clustertest.Self) }, false},
		"cold in a clone": {func(f *fixture, _ catalog.Blob) { coldFiles(f) }, false},
		"retired, but cold in a clone": {func(f *fixture, b catalog.Blob) {
			coldFiles(f)
			f.retire(b)
		}, false},
		"unreadable catalog": {func(f *fixture, _ catalog.Blob) { f.put(f.Catalog.Bucket().Backup.Key, "corrupt") }, false},
		"objection":          {func(f *fixture, _ catalog.Blob) { f.object() }, false},
	} {
		runOnDisk(t, name, func(f *fixture) {
			blob := f.uploadLarge()
			tt.change(f, blob)
			f.fill(0)
			if err := f.tryBackup(); tt.deleted && err != nil {
				f.t.Errorf("backup = %v", err)
			}
			f.wantExists(blob.ObjectKey(), !tt.deleted)
			if lost := f.Catalog.Bucket().Upload.Lost; name == "on a node" && lost != 1 {
				f.t.Errorf("the backup lacks %d blobs, want it to count the deleted one", lost)
			}
		})
	}
}

// If no catalog fits, retired blobs that the newest backup lists are still deleted, but only after clones have had time to object.
func TestDeletionWithoutRoomForCatalog(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		unguarded: func(*fixture) {},
		"objection": func(f *fixture) {
			f.must(f.store.WriteObjection(f.t.Context(), repo.Objection{Against: f.Catalog.Bucket().Chain.Newest.Number, From: "a clone"}))
		},
		"no room for an objection": func(f *fixture) {
			f.disk.leave(0)
			f.t.Log(f.checkAccess(f.t.Context(), time.Minute))
		},
	} {
		runOnDisk(t, name, func(f *fixture) {
			blob := f.uploadLarge()
			f.save()
			f.retire(blob)
			before := f.Catalog.Bucket().Chain.Newest
			f.fill(blockSize)
			for range 2 {
				if err := f.tryBackup(); !errors.Is(err, bucket.ErrFull) {
					f.t.Fatalf("backup = %v, want no room", err)
				}
			}
			if link := f.Catalog.Bucket().Chain.Newest; !link.Displaces(before) || link.Number != before.Number+1 || f.due(f.Catalog.Bucket()) {
				f.t.Fatalf("the chain ends with %+v, want one more link, and a waiting period", link)
			}
			time.Sleep(catalog.ObjectionTime)
			change(f)
			f.t.Log(f.deleteNext(f.t.Context(), f.store))
			f.wantExists(blob.ObjectKey(), name != unguarded)
			if name == unguarded {
				f.save()
			}
		})
	}
}

func TestQuotaHoldsUploadsUntilDeletion(t *testing.T) {
	runOnDisk(t, "quota", func(f *fixture) {
		blob := f.uploadLarge()
		for range 6 {
			f.save()
		}
		f.retire(blob)
		f.disk.hasQuota = true
		f.disk.leave(0)
		f.must(f.tryBackup())
		if _, err := f.Link.Admit(f.t.Context(), f.store, 1); !errors.Is(err, bucket.ErrFull) {
			f.t.Errorf("Admit before the deletion = %v, want room kept for an objection", err)
		}
		time.Sleep(catalog.ObjectionTime)
		f.must(f.deleteNext(f.t.Context(), f.store))
		_, err := f.Link.Admit(f.t.Context(), f.store, 1)
		f.must(err)
	})
}

func TestFullDirectoryKeepsUnknownObjects(t *testing.T) {
	runOnDisk(t, "next to a blob", func(f *fixture) {
		blob := f.uploadLarge()
		unknown, newer := blob, blob
		unknown.Digest[5]++
		newer.Gen++
		keys := []string{f.put(unknown.ObjectKey(), "x"), f.put(newer.ObjectKey(), "x"), f.put(blob.ObjectKey()+"-copy", "x")}
		_, err := f.withdrawBlobs(f.t.Context(), f.store, nil, 1<<30)
		f.must(err)
		f.wantExists(blob.ObjectKey(), false)
		for _, key := range keys {
			f.wantExists(key, true)
		}
	})
}

// After a take-over, only the chain tells which backup is complete.
func TestCompleteBackupOfFormerOwnerIsEssential(t *testing.T) {
	runOnDisk(t, "take-over", func(f *fixture) {
		first, complete := f.Catalog.Bucket().Backup.Key, f.save()
		f.cluster.Open("never uploaded")
		f.cluster.Dead = append(f.cluster.Dead, clustertest.Self)
		f.save()
		_, err := f.TakeOverBucket(f.t.Context())
		f.must(err)
		older, _, err := f.splitCatalogs(f.t.Context(), f.store)
		if err != nil || len(older) != 1 || older[0].Key != first {
			f.t.Errorf("dispensable catalogs = %v, %v, want %s but not %s", older, err, first, complete)
		}
	})
}

// The new link would count as a take-over, and so end the objection.
func TestDeletionIsNotAnnouncedDuringConflict(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		unguarded:              func(*fixture) {},
		"objection":            (*fixture).object,
		"unreadable objection": func(f *fixture) { f.put(repo.ObjectionKey, "{") },
	} {
		runOnDisk(t, name, func(f *fixture) {
			f.retire(f.uploadLarge())
			change(f)
			f.must(f.announceDeletion(f.t.Context(), f.store, f.deleter))
			if announced := f.Catalog.Bucket().Chain.Newest.Number > 1; announced != (name == unguarded) {
				f.t.Errorf("the chain has a new link: %t", announced)
			}
		})
	}
}
