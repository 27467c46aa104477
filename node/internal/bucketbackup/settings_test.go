package bucketbackup

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// otherURL is another bucket of the fixture's server.
const otherURL = "s3://other/backup?endpoint=http://127.0.0.1:1"

// removeAway leaves the cluster with the one member that can test a bucket.
func (f *fixture) removeAway() { f.cluster.Apply(raftfsm.RemoveMember{ID: clustertest.Away}) }

func (f *fixture) restore() {
	_, err := f.Catalog.ResetForNewCluster("restored", 0)
	f.must(err)
}

// fillOther stores objects in the bucket at otherURL, and returns that bucket.
func (f *fixture) fillOther(objects map[string]string) *repo.Store {
	other, err := f.Link.Open(otherURL)
	f.must(err)
	for key, content := range objects {
		f.must(other.Put(f.t.Context(), key, strings.NewReader(content), int64(len(content))))
	}
	return other
}

// objects returns the content of each object in the cluster's bucket, by its key.
func (f *fixture) objects() map[string]string {
	objects := map[string]string{}
	f.must(f.store.List(f.t.Context(), "", func(o bucket.Object) error {
		body, _, err := f.store.Get(f.t.Context(), o.Key, 0)
		f.must(err)
		defer body.Close()
		data, err := io.ReadAll(body)
		objects[o.Key] = string(data)
		return err
	}))
	return objects
}

// wantSet expects an error of a kind and no change of the bucket's settings, or a change if want is nil.
func (f *fixture) wantSet(r api.SetBucketRequest, want error) {
	f.t.Helper()
	before := f.Catalog.Bucket().BucketSettings
	_, err := f.SetBucket(f.t.Context(), r)
	if changed := f.Catalog.Bucket().BucketSettings != before; !errors.Is(err, want) || changed != (want == nil) {
		f.t.Errorf("SetBucket(%+v) = %v, and has changed the settings: %t; want %v", r, err, changed, want)
	}
}

func TestClaimLeavesOthersAlone(t *testing.T) {
	for name, tt := range map[string]struct {
		key  string
		want error
	}{
		"foreign file": {catalog.CatalogPrefix + "index.html", nil},
		"owner":        {catalog.OwnerKey, catalog.ErrConflict},
		"catalog":      {catalog.CatalogKey(time.Now()), catalog.ErrConflict},
		"chain":        {repo.HeadKey, catalog.ErrConflict},
	} {
		run(t, name, func(f *fixture) {
			f.removeAway()
			other := f.fillOther(map[string]string{tt.key: "other\n"})
			f.wantSet(api.SetBucketRequest{URL: otherURL}, tt.want)
			if owner, _ := other.Owner(f.t.Context()); (owner == clustertest.ClusterID) != (tt.want == nil) {
				f.t.Errorf("the owner is %q", owner)
			}
		})
	}
	run(t, "a member is down", func(f *fixture) { f.wantSet(api.SetBucketRequest{URL: otherURL}, catalog.ErrConflict) })
}

func TestColdFileSettings(t *testing.T) {
	keep := func(d time.Duration, allowUnversioned bool) api.SetBucketRequest {
		return api.SetBucketRequest{KeepLocalMillis: new(d.Milliseconds()), AllowUnversioned: allowUnversioned}
	}
	run(t, "without versioning", func(f *fixture) {
		f.removeAway()
		f.wantSet(keep(time.Second-time.Millisecond, true), catalog.ErrInvalid)
		f.wantSet(keep(-time.Hour, true), catalog.ErrInvalid)
		f.wantSet(keep(maxKeepLocal+time.Second, true), catalog.ErrInvalid)
		f.wantSet(api.SetBucketRequest{AllowUnversioned: true}, catalog.ErrInvalid)
		f.wantSet(keep(time.Hour, false), catalog.ErrConflict)
		f.wantSet(keep(time.Hour, true), nil)
		f.wantSet(keep(2*time.Hour, false), nil)                            // the consent lasts
		f.wantSet(api.SetBucketRequest{URL: otherURL}, catalog.ErrConflict) // but not for another bucket
		f.wantSet(keep(0, true), nil)
		f.wantSet(keep(time.Hour, false), catalog.ErrConflict) // and not after a time without cold files
	})
	run(t, "lifecycle rule", func(f *fixture) {
		f.removeAway()
		f.server.Versioning.Store(true)
		f.cluster.Apply(raftfsm.RecordBucketTasks{Number: f.store.Number, Expires: new("tidy")})
		_, err := f.SetBucket(f.t.Context(), keep(0, false)) // tests nothing
		f.must(err)
		if len(f.Status().Problems) != 1 {
			f.t.Errorf("problems = %q, want the rule", f.Status().Problems)
		}
		f.wantSet(keep(time.Hour, false), nil)
		if !f.Catalog.Bucket().Evicts() {
			f.t.Errorf("bucket = %+v, want the rule forgotten", f.Catalog.Bucket())
		}
	})
	run(t, "restored", func(f *fixture) {
		f.restore()
		before := f.objects()
		f.wantSet(keep(time.Hour, true), nil)
		if !maps.Equal(f.objects(), before) || f.Catalog.Bucket().Writable() {
			f.t.Error("a change of the settings has taken the bucket over")
		}
	})
}

// leaveOnDeadMember makes the blob of upload depend on the bucket, because its remaining holder is down.
func (f *fixture) leaveOnDeadMember() catalog.Blob {
	blob := f.upload()
	f.cluster.Apply(raftfsm.DropHolders{Node: clustertest.Self, Digests: []catalog.Digest{blob.Digest}})
	return blob
}

func TestRemoveBucketKeepsOnlyCopies(t *testing.T) {
	for name, tt := range map[string]struct {
		prepare   func(*fixture)
		loseFiles bool
		want      error
	}{
		"a holder is running":   {prepare: func(f *fixture) { f.upload() }},
		"its holder is down":    {prepare: func(f *fixture) { f.leaveOnDeadMember() }, want: catalog.ErrConflict},
		"the operator confirms": {prepare: func(f *fixture) { f.leaveOnDeadMember() }, loseFiles: true},
		"no leader":             {prepare: func(f *fixture) { f.cluster.Err = catalog.ErrUnavailable }, want: catalog.ErrUnavailable},
	} {
		run(t, name, func(f *fixture) {
			tt.prepare(f)
			_, err := f.RemoveBucket(f.t.Context(), api.RemoveBucketRequest{LoseFiles: tt.loseFiles})
			if url := f.Catalog.Bucket().URL; !errors.Is(err, tt.want) || (url == "") != (tt.want == nil) {
				f.t.Errorf("RemoveBucket = %v, leaving %q, want %v", err, url, tt.want)
			}
		})
	}
}

func TestMoveNeedsCompleteCopy(t *testing.T) {
	for name, change := range map[string]func(f *fixture, objects map[string]string, blob string){
		unguarded:           func(*fixture, map[string]string, string) {},
		"missing blob":      func(_ *fixture, objects map[string]string, blob string) { delete(objects, blob) },
		"truncated blob":    func(_ *fixture, objects map[string]string, blob string) { objects[blob] = "x" },
		"archived blob":     func(f *fixture, _ map[string]string, blob string) { f.server.Archived.Store(blob) },
		"truncated catalog": func(f *fixture, objects map[string]string, _ string) { objects[f.Catalog.Bucket().Upload.Key] = "x" },
	} {
		run(t, name, func(f *fixture) {
			blob := f.leaveOnDeadMember()
			f.save()
			objects := f.objects()
			change(f, objects, blob.ObjectKey())
			f.fillOther(objects)
			c, err := f.CheckWanted(f.t.Context(), f.Catalog.Bucket(), catalog.BucketSettings{URL: otherURL})
			if moves := err == nil && !c.Replace; moves != (name == unguarded) || !moves && !errors.Is(err, catalog.ErrConflict) {
				f.t.Errorf("CheckWanted = %+v, %v", c, err)
			}
		})
	}
}

func TestSwitchKeepsOnlyCopies(t *testing.T) {
	run(t, "no member has the blob", func(f *fixture) {
		blob := f.leaveOnDeadMember()
		f.cluster.Apply(raftfsm.DropHolders{Node: clustertest.Away, Digests: []catalog.Digest{blob.Digest}})
		f.removeAway()
		other := f.fillOther(nil)
		f.wantSet(api.SetBucketRequest{URL: otherURL}, catalog.ErrConflict)
		if owner, _ := other.Owner(f.t.Context()); owner != "" {
			f.t.Errorf("the rejected bucket has got the owner %q", owner)
		}
	})
}

func TestWhatSettingsFileMayChange(t *testing.T) {
	apply := func(f *fixture, want catalog.BucketSettings) error {
		c, err := f.CheckWanted(f.t.Context(), f.Catalog.Bucket(), want)
		if err == nil {
			c, err = f.TestWanted(f.t.Context(), c)
		}
		if err == nil {
			f.cluster.Apply(c)
		}
		return err
	}
	type change struct {
		want    catalog.BucketSettings
		allowed bool
	}
	applyAll := func(f *fixture, changes ...change) {
		f.t.Helper()
		for _, c := range changes {
			if err := apply(f, c.want); (err == nil) != c.allowed {
				f.t.Errorf("the change %+v = %v", c, err)
			}
		}
	}
	run(t, "bucket", func(f *fixture) {
		f.removeAway()
		url := f.Catalog.Bucket().URL
		applyAll(f,
			change{}, // would stop the backups
			change{want: catalog.BucketSettings{URL: buckettest.S3URL("http://127.0.0.1:2")}}, // would get the credentials
			change{catalog.BucketSettings{URL: url, KeepLocalMillis: 1000, AllowUnversioned: true}, true},
			change{want: catalog.BucketSettings{URL: url, KeepLocalMillis: 1000}}, // the consent must be in the file
			change{catalog.BucketSettings{URL: otherURL}, true},
		)
		_, err := f.RemoveBucket(f.t.Context(), api.RemoveBucketRequest{})
		f.must(err)
		applyAll(f, change{allowed: true}, change{want: catalog.BucketSettings{KeepLocalMillis: 1000}})

		f.object()
		applyAll(f, change{want: catalog.BucketSettings{URL: url}}) // only a take-over may return to it
	})
	runOnDisk(t, "directory", func(f *fixture) {
		f.removeAway()
		applyAll(f, change{want: catalog.BucketSettings{URL: f.disk.dir}}, change{allowed: true})
		if url := f.Catalog.Bucket().URL; url != f.disk.dir {
			f.t.Errorf("the backup location is %q, want the directory", url)
		}
	})
}

// An operator learns at once that waiting would not help.
func TestRequestsThatCannotSucceed(t *testing.T) {
	run(t, "denied", func(f *fixture) {
		f.server.FailReads(catalog.OwnerKey, http.StatusForbidden)
		if _, err := f.StartBucketBackup(f.t.Context()); !errors.Is(err, catalog.ErrConflict) {
			f.t.Errorf("StartBucketBackup = %v, want a rejection", err)
		}
	})
	run(t, "emptied", func(f *fixture) {
		for key := range f.objects() {
			f.must(f.store.Delete(f.t.Context(), key))
		}
		_, backupErr := f.StartBucketBackup(f.t.Context())
		_, compareErr := f.StartBucketCompare(f.t.Context())
		if !errors.Is(backupErr, catalog.ErrConflict) || !errors.Is(compareErr, catalog.ErrConflict) || len(f.objects()) > 0 {
			f.t.Errorf("backup = %v, comparison = %v, want both rejected, and no new owner", backupErr, compareErr)
		}
		if err := f.compare(f.t.Context(), f.store); !errors.Is(err, repo.ErrNoOwner) {
			f.t.Errorf("compare = %v, want no result, because the server may have lost its disk", err)
		}
	})
}
