package bucketbackup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
	"symkeep/replication"
)

// A fixture is a Service with a real catalog and a bucket in memory. No background task runs, so a test calls each step itself.
type fixture struct {
	*deleter
	t         *testing.T
	cluster   *clustertest.Cluster
	server    *buckettest.Memory
	disk      *disk // nil for a bucket
	store     *repo.Store
	onRequest func(*http.Request) // may be nil
}

// run runs a subtest in virtual time, with a cluster that has saved one backup.
func run(t *testing.T, name string, test func(*fixture)) { runOn(t, name, nil, test) }

// runOn is run with a backup directory on d, unless d is nil.
func runOn(t *testing.T, name string, d *disk, test func(*fixture)) {
	t.Run(name, func(t *testing.T) {
		cluster := clustertest.New(t)
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)))
			test(newFixture(t, cluster, d))
		})
	})
}

func newFixture(t *testing.T, cluster *clustertest.Cluster, d *disk) *fixture {
	f := &fixture{t: t, cluster: cluster, server: buckettest.NewMemory(), disk: d}
	log := slog.New(slog.DiscardHandler)
	blobs, err := blobstore.Open(blobstore.Config{Dir: t.TempDir(), Logger: log})
	f.must(err)
	t.Cleanup(func() { blobs.Close() })
	link := &repo.Link{
		Catalog: cluster.FSM,
		Access:  bucket.Access{CredentialsFile: buckettest.Credentials(t), Transport: f},
		Mark: func(ctx context.Context, marks []catalog.ObjectMark) error {
			_, err := cluster.Propose(ctx, raftfsm.MarkObjects{Marks: marks})
			return err
		},
	}
	url := buckettest.S3URL("http://127.0.0.1:1")
	if d != nil {
		url = t.TempDir()
		d.dir = url
		dir, err := bucket.Parse(url)
		f.must(err)
		link.Access = bucket.Access{Directory: dir, DirectoryClient: d, MayBeEmpty: true}
		link.CatalogSize, link.PushLimit = func() int64 { return 0 }, 0.92
	}
	f.deleter = &deleter{Service: &Service{
		Self: clustertest.Self, Catalog: cluster.FSM, Cluster: cluster, Link: link, Blobs: blobs, Logger: log, Now: time.Now,
		Replicator: &replication.Replicator{},
		Members:    members.New(clustertest.Self, "", cluster.FSM, nil, nil, time.Now()),
		SetAlarm:   func(catalog.AlarmCode, string) {},
		AskLeader: func(_ context.Context, _ time.Duration, local func() error, _ func(context.Context, string) error) error {
			return local()
		},
		PeerAddr: func() string { return "127.0.0.1:1" },
	}}
	cluster.Dead = []catalog.NodeID{clustertest.Away}
	cluster.Apply(raftfsm.SetBucket{Settings: catalog.BucketSettings{URL: url}, At: time.Now()})
	f.store, err = link.Current()
	f.must(err)
	f.must(f.store.Claim(t.Context()))
	f.leading.Store(true)
	f.recordAccess(nil)
	f.save()
	return f
}

func (f *fixture) RoundTrip(r *http.Request) (*http.Response, error) {
	if f.onRequest != nil {
		f.onRequest(r)
	}
	return f.server.RoundTrip(r)
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// save makes a backup, and returns its key.
func (f *fixture) save() string {
	f.t.Helper()
	f.must(f.backUp(f.t.Context(), f.store, f.deleter))
	time.Sleep(repo.OwnerValid)
	return f.Catalog.Bucket().Upload.Key
}

func (f *fixture) put(key, content string) string {
	f.t.Helper()
	f.must(f.store.Put(f.t.Context(), key, strings.NewReader(content), int64(len(content))))
	return key
}

func (f *fixture) wantExists(key string, want bool) {
	f.t.Helper()
	_, err := f.store.Stat(f.t.Context(), key)
	if exists := !errors.Is(err, bucket.ErrMissing); exists != want {
		f.t.Errorf("%s exists: %t, want %t", key, exists, want)
	}
}

func (f *fixture) record(c raftfsm.RecordChain) {
	c.Number, c.After = f.store.Number, f.Catalog.Bucket().Chain.Newest.Number
	f.cluster.Apply(c)
}

// keep makes a backup a kept one, as a take-over would.
func (f *fixture) keep(key string) {
	b := f.Catalog.Bucket()
	b.Chain.Kept = []catalog.KeptBackup{{Key: key, Packages: 1}}
	f.cluster.Apply(raftfsm.SetBucket{Number: b.Number, Settings: b.BucketSettings, Chain: &b.Chain})
}

// upload opens a package with one blob, and stores that blob's object.
func (f *fixture) upload() catalog.Blob {
	digest := catalog.Digest{1, 1}
	f.cluster.OpenBlob("app.sym", digest)
	row, err := f.Catalog.Blob(digest)
	f.must(err)
	f.put(row.ObjectKey(), strings.Repeat("x", int(row.Packed.Size)))
	f.cluster.Apply(raftfsm.MarkObjects{Marks: []catalog.ObjectMark{row.Mark(f.store.Number, catalog.ObjectPresent)}})
	return row
}

// retire lets the package of upload expire, and retires its blob.
func (f *fixture) retire(blob catalog.Blob) {
	for f.Catalog.Counts().Packages[catalog.StateOpen] > 0 {
		f.cluster.Apply(raftfsm.Tick{Millis: raftfsm.MaxTick})
	}
	f.cluster.Apply(raftfsm.Sweep{Limit: 100})
	f.cluster.Apply(raftfsm.RetireBlobs{Blobs: []raftfsm.Retiree{{Digest: blob.Digest, Gen: blob.Gen}}})
}

// dueDeletion returns the key of an object that is ready to be deleted, and of an older backup that lists it.
func (f *fixture) dueDeletion() (object, listedBy string) {
	blob := f.upload()
	listedBy = f.save()
	f.retire(blob)
	f.save()
	time.Sleep(catalog.ObjectionTime)
	return blob.ObjectKey(), listedBy
}

func (f *fixture) newestLinkKey() string {
	return fmt.Sprintf("%s%010d", repo.LinkPrefix, f.Catalog.Bucket().Chain.Newest.Number)
}

func (f *fixture) object() {
	f.must(f.store.WriteObjection(f.t.Context(), repo.Objection{Against: 1, From: "a clone"}))
}

func TestTakeOverWithDeadMemberKeepsUnreadableBackup(t *testing.T) {
	run(t, "unlinked", func(f *fixture) {
		newer := f.put(catalog.CatalogKey(time.Now().Add(time.Hour)), "corrupt")
		f.put(repo.ObjectionKey, "corrupt")
		st, err := f.TakeOverBucket(f.t.Context())
		if err != nil || !st.Chain.Keeps(newer) {
			f.t.Fatalf("take-over = %v, keeping %v, want %s kept", err, st.Chain.Kept, newer)
		}
		f.save()
		f.must(f.store.Remove(f.t.Context(), "any")) // the take-over has cleared the objection
	})
}

func TestCorruptUploadIsNoBackup(t *testing.T) {
	run(t, "truncated", func(f *fixture) {
		good := f.Catalog.Bucket().Backup.Key
		old := f.put(catalog.CatalogKey(time.Now().AddDate(0, 0, -15)), "old")
		f.server.Damage = func(key string, data []byte) []byte {
			if strings.Contains(key, catalog.CatalogPrefix) {
				return data[:len(data)/2]
			}
			return data
		}
		err := f.backUp(f.t.Context(), f.store, f.deleter)
		if newest := f.Catalog.Bucket().Chain.Newest.Key; err == nil || newest != good {
			f.t.Errorf("backUp = %v with the newest backup %s, want an error and %s", err, newest, good)
		}
		f.wantExists(old, true)
	})
}
