package bucketbackup

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// Each case in this file starts from a state in which something would be deleted, and changes one condition. The case named
// unguarded changes nothing, which shows that the others test their condition.
const unguarded = "unguarded"

func TestBatchIsDue(t *testing.T) {
	for name, change := range map[string]func(*fixture, *catalog.Bucket){
		unguarded:         func(*fixture, *catalog.Bucket) {},
		"restored":        func(_ *fixture, b *catalog.Bucket) { b.ReadOnly = true },
		"displaced":       func(_ *fixture, b *catalog.Bucket) { b.Chain.DisplacedBy = "a backup" },
		"objection":       func(_ *fixture, b *catalog.Bucket) { b.Chain.Objector = "a clone" },
		"another bucket":  func(_ *fixture, b *catalog.Bucket) { b.Number++ },
		"later take-over": func(_ *fixture, b *catalog.Bucket) { b.Chain.Newest.TakeOver++ },
		"corrupt catalog": func(f *fixture, _ *catalog.Bucket) { f.failedCheck.Store(&schema.ErrDamaged) },
		"recent backup": func(f *fixture, _ *catalog.Bucket) {
			f.batches[0].published = time.Now().Add(time.Second - catalog.ObjectionTime)
		},
		"outage": func(f *fixture, _ *catalog.Bucket) { f.recordAccess(bucket.ErrUnavailable) },
		"recent outage": func(f *fixture, _ *catalog.Bucket) {
			f.recordAccess(bucket.ErrUnavailable)
			f.recordAccess(nil)
			time.Sleep(catalog.ObjectionTime - time.Second)
		},
	} {
		run(t, name, func(f *fixture) {
			f.dueDeletion()
			b := f.Catalog.Bucket()
			change(f, &b)
			if got, want := f.due(b), name == unguarded; got != want {
				f.t.Errorf("due = %t, want %t", got, want)
			}
		})
	}
}

func TestDeleteBlobs(t *testing.T) {
	for name, change := range map[string]func(f *fixture, listedBy string){
		unguarded:              func(*fixture, string) {},
		"kept backup lists it": (*fixture).keep,
		"kept backup corrupt":  func(f *fixture, key string) { f.keep(f.put(key, "corrupt")) },
		"kept backup missing":  func(f *fixture, _ string) { f.keep(catalog.CatalogKey(time.Now())) },
		"owner just repaired":  func(f *fixture, _ string) { f.put(catalog.OwnerKey, "\x00") },
		"owner just replaced":  func(f *fixture, _ string) { f.must(f.store.Delete(f.t.Context(), catalog.OwnerKey)) },
		"link just repaired":   func(f *fixture, _ string) { f.put(f.newestLinkKey(), "{") },
		"newest link unconfirmed": func(f *fixture, _ string) {
			f.must(f.store.Delete(f.t.Context(), f.newestLinkKey()))
			f.cluster.Err = catalog.ErrUnavailable
		},
		"outage during the batch": func(f *fixture, _ string) {
			kept := f.Catalog.Bucket().Upload.Key
			f.keep(kept)
			f.onRequest = func(r *http.Request) {
				if strings.HasSuffix(r.URL.Path, kept) && r.Header.Get("Range") == "" {
					f.recordAccess(bucket.ErrUnavailable)
				}
			}
		},
	} {
		run(t, name, func(f *fixture) {
			object, listedBy := f.dueDeletion()
			change(f, listedBy)
			f.t.Log(f.deleteNext(f.t.Context(), f.store))
			f.wantExists(object, name != unguarded)
		})
	}
	run(t, "due only after it was chosen", func(f *fixture) {
		object, _ := f.dueDeletion()
		f.keep(f.Catalog.Bucket().Upload.Key)
		f.batches[0].published = time.Now()
		f.onRequest = func(r *http.Request) {
			if strings.Contains(r.URL.Path, catalog.CatalogPrefix) && r.Header.Get("Range") == "" {
				f.batches[0].published = time.Time{} // as after a long download
			}
		}
		f.must(f.deleteNext(f.t.Context(), f.store))
		f.wantExists(object, true)
	})
	run(t, "pushed again", func(f *fixture) {
		retired, _ := f.dueDeletion()
		again := f.upload()
		f.must(f.deleteNext(f.t.Context(), f.store))
		f.wantExists(retired, false)
		f.wantExists(again.ObjectKey(), true)
	})
}

// TestRemove covers the checks that precede every delete request.
func TestRemove(t *testing.T) {
	changes := map[string]func(*fixture){
		unguarded:            func(*fixture) {},
		"another owner":      func(f *fixture) { f.put(catalog.OwnerKey, "other\n") },
		"displaced":          func(f *fixture) { f.record(raftfsm.RecordChain{DisplacedBy: "a backup"}) },
		"recorded objection": func(f *fixture) { f.record(raftfsm.RecordChain{Objector: "a clone"}) },
		"new objection":      (*fixture).object,
		"bucket replaced":    func(f *fixture) { f.store.Number++ },
		"newer link": func(f *fixture) {
			own := f.Catalog.Bucket().Chain.Newest
			newer := own
			newer.Number++
			f.must(f.store.Publish(f.t.Context(), newer))
			f.must(f.store.Publish(f.t.Context(), own))
		},
	}
	for _, key := range []string{catalog.OwnerKey, repo.HeadKey, repo.LinkPrefix + "0000000001", repo.ObjectionKey} {
		changes[key+" empty"] = func(f *fixture) { f.put(key, "") }
		changes[key+" archived"] = func(f *fixture) { f.server.Archived.Store(key) }
		for _, status := range []int{http.StatusOK, http.StatusForbidden, http.StatusServiceUnavailable} {
			changes[fmt.Sprint(key, " fails with ", status)] = func(f *fixture) { f.server.FailReads(key, status) }
		}
	}
	for name, change := range changes {
		run(t, name, func(f *fixture) {
			key := f.put("object", "x")
			f.must(f.store.WriteObjection(f.t.Context(), repo.Objection{}))
			change(f)
			f.t.Log(f.store.Remove(f.t.Context(), key))
			f.wantExists(key, name != unguarded)
		})
	}
}

func TestBackupQueuesOnlyRetiredBlobs(t *testing.T) {
	for name, prepare := range map[string]func(*fixture, catalog.Blob){
		unguarded: (*fixture).retire,
		"in use":  func(*fixture, catalog.Blob) {},
		"unknown blob": func(f *fixture, b catalog.Blob) {
			b.Digest[5]++
			f.put(b.ObjectKey(), "x")
		},
		"newer generation": func(f *fixture, b catalog.Blob) {
			b.Gen++
			f.put(b.ObjectKey(), "x")
		},
		"link not published": func(f *fixture, b catalog.Blob) {
			f.retire(b)
			f.onRequest = func(r *http.Request) {
				if r.Method == http.MethodPut && strings.Contains(r.URL.Path, repo.LinkPrefix) {
					f.server.Down.Store(true)
				}
			}
		},
		"retired after the snapshot": func(f *fixture, b catalog.Blob) {
			b.Packed.SHA256[0]++
			f.put(b.ObjectKey(), "another packed form")
			f.onRequest = func(r *http.Request) {
				if strings.Contains(r.URL.Query().Get("prefix"), catalog.BlobPrefix) {
					f.retire(b)
				}
			}
		},
	} {
		run(t, name, func(f *fixture) {
			prepare(f, f.upload())
			f.t.Log(f.backUp(f.t.Context(), f.store, f.deleter))
			if got, want := len(f.batches) > 0, name == unguarded; got != want {
				f.t.Errorf("queued a deletion: %t, want %t", got, want)
			}
		})
	}
}

// TestComparisonDeletesNothing: only a backup lets the leader delete objects.
func TestComparisonDeletesNothing(t *testing.T) {
	run(t, "leftover", func(f *fixture) {
		blob := f.upload()
		f.retire(blob)
		blob.Packed.SHA256[0]++
		leftover := f.put(blob.ObjectKey(), "another packed form")
		f.must(f.compare(f.t.Context(), f.store))
		f.wantExists(leftover, true)
	})
}

func TestUnknownObjectsStay(t *testing.T) {
	run(t, "copy of a retired object", func(f *fixture) {
		retired, _ := f.dueDeletion()
		foreign := f.put(retired+"-copy", "somebody else's object")
		f.must(f.deleteNext(f.t.Context(), f.store))
		f.wantExists(retired, false)
		f.wantExists(foreign, true)
	})
}

func TestExpireCatalogs(t *testing.T) {
	type scene struct {
		*fixture
		key      string
		previous catalog.BucketRun
	}
	recordUpload := func(s *scene, key string, lost int) {
		s.cluster.Apply(raftfsm.RecordBucketTasks{Number: s.store.Number, Upload: &catalog.BucketRun{Key: key, At: time.Now(), Lost: lost}})
	}
	for name, change := range map[string]func(*scene){
		unguarded:         func(*scene) {},
		"13 days old":     func(s *scene) { s.key = s.put(catalog.CatalogKey(time.Now().AddDate(0, 0, -13)), "x") },
		"kept":            func(s *scene) { s.keep(s.key) },
		"objection":       func(s *scene) { s.object() },
		"previous backup": func(s *scene) { s.previous.Key = s.key },
		"clock jumped":    func(s *scene) { s.previous.At = time.Now().AddDate(0, 0, -8) },
		"newest backup":   func(s *scene) { recordUpload(s, s.key, 1) },
		"newest complete backup": func(s *scene) {
			recordUpload(s, s.key, 0)
			recordUpload(s, catalog.CatalogKey(time.Now()), 1)
		},
		"no complete backup": func(s *scene) { s.forgetOwnBackup() },
		"clock alarm": func(s *scene) {
			s.cluster.Apply(raftfsm.RaiseAlarm{Alarm: catalog.Alarm{Node: clustertest.Self, Code: catalog.AlarmClock, Text: "skew"}})
		},
	} {
		run(t, name, func(f *fixture) {
			s := &scene{fixture: f, key: f.put(catalog.CatalogKey(time.Now().AddDate(0, 0, -15)), "x")}
			change(s)
			f.must(f.expireCatalogs(f.t.Context(), f.store, s.previous))
			f.wantExists(s.key, name != unguarded)
		})
	}
}

func TestIsExpired(t *testing.T) {
	limit := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	recent := catalog.CatalogKey(limit.Add(time.Hour))
	if isExpired(bucket.Object{Key: recent}, limit) {
		t.Error("a recent catalog expires because the listing has no modification time")
	}
	if !isExpired(bucket.Object{Key: recent, Modified: limit.Add(-time.Hour)}, limit) {
		t.Error("an old catalog that a wrong clock has named does not expire")
	}
}

// forgetOwnBackup puts the cluster into the state after a take-over.
func (f *fixture) forgetOwnBackup() {
	b := f.Catalog.Bucket()
	f.cluster.Apply(raftfsm.SetBucket{Number: b.Number, Settings: b.BucketSettings, TakeOver: true, At: time.Now()})
}

func TestDiscardBackup(t *testing.T) {
	for name, change := range map[string]func(f *fixture, key string){
		unguarded:           func(*fixture, string) {},
		"not kept":          func(f *fixture, _ string) { f.keep(catalog.CatalogKey(time.Now())) },
		"no own backup":     func(f *fixture, _ string) { f.forgetOwnBackup() },
		"objection":         func(f *fixture, _ string) { f.object() },
		"throttled":         func(f *fixture, key string) { f.server.FailReads(key, http.StatusServiceUnavailable) },
		"own backup denied": func(f *fixture, _ string) { f.server.FailReads(f.Catalog.Bucket().Backup.Key, http.StatusForbidden) },
		"restored": func(f *fixture, _ string) {
			_, err := f.Catalog.ResetForNewCluster("restored", 0)
			f.must(err)
			f.record(raftfsm.RecordChain{Append: &catalog.ChainLink{Number: 1}}) // a restored catalog is behind the chain
		},
	} {
		run(t, name, func(f *fixture) {
			blob := f.upload()
			key := f.save()
			f.save()
			f.keep(key)
			change(f, key)
			_, err := f.DiscardBackup(f.t.Context(), api.DiscardBackupRequest{Key: key})
			f.t.Log(err)
			f.wantExists(key, name != unguarded)
			f.wantExists(repo.ObjectionKey, name == "objection")
			if row, _ := f.Catalog.Blob(blob.Digest); row.Retired {
				f.t.Error("a blob that the cluster uses was retired")
			}
		})
	}
}
