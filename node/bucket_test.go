package node

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// A bucketCluster is a cluster in virtual time with a bucket in memory. Requests go to its first node.
type bucketCluster struct {
	*testNode
	nodes   []*testNode
	server  *buckettest.Memory
	objects *repo.Store
}

func startBucketCluster(t *testing.T, size int, configure ...func(*Config)) *bucketCluster {
	c := &bucketCluster{server: buckettest.NewMemory()}
	c.server.Versioning.Store(true)
	for i := range size {
		n := newTestNode(t, fmt.Sprintf("n%d", i+1))
		n.cfg.BucketCredentialsFile, n.cfg.bucketTransport, n.cfg.CacheBytes = buckettest.Credentials(t), c.server, 64<<20
		for _, change := range configure {
			change(&n.cfg)
		}
		if i > 0 {
			n.cfg.Join = []string{c.nodes[0].gossip.Addr()}
		}
		n.start()
		c.nodes = append(c.nodes, n)
	}
	awaitHealthy(t, c.nodes...)
	c.testNode = c.nodes[0]
	c.must(c.c.SetBucket(t.Context(), api.SetBucketRequest{URL: buckettest.S3URL("http://127.0.0.1:1")}))
	c.objects, _ = c.backups.Link.Open(c.fsm.Bucket().URL)
	return c
}

func (c *bucketCluster) must(st api.BucketStatus, err error) api.BucketStatus {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
	return st
}

func (c *bucketCluster) until(what string, ok func(api.BucketStatus) bool) {
	c.t.Helper()
	eventually(c.t, 7*time.Minute, func() bool { return ok(c.backups.Status()) }, func() string { return fmt.Sprintf("want %s: %+v", what, c.backups.Status()) })
}

func (c *bucketCluster) keepLocal(d time.Duration) {
	c.t.Helper()
	c.must(c.c.SetBucket(c.t.Context(), api.SetBucketRequest{KeepLocalMillis: new(d.Milliseconds()), AllowUnversioned: c.cfg.BackupDir != ""}))
}

func (c *bucketCluster) backUp() {
	c.t.Helper()
	c.must(c.c.StartBucketBackup(c.t.Context()))
	c.until("a catalog", func(st api.BucketStatus) bool { return st.Upload.Index >= st.BackupAsked })
}

func (c *bucketCluster) compare() catalog.BucketRun {
	c.t.Helper()
	c.must(c.c.StartBucketCompare(c.t.Context()))
	c.until("a comparison", func(st api.BucketStatus) bool { return st.Compare.Index >= st.CompareAsked })
	return c.fsm.Bucket().Compare
}

func (c *bucketCluster) awaitCopies(f content, want int) {
	c.t.Helper()
	digest := f.digest() // too slow to repeat for each poll
	c.until(fmt.Sprintf("%d copies", want), func(api.BucketStatus) bool {
		with := slices.DeleteFunc(slices.Clone(c.nodes), func(n *testNode) bool { return !n.blobs.Has(digest) })
		row, _ := c.fsm.Blob(digest)
		return len(with) == want && len(row.Holders) == want
	})
}

func (c *bucketCluster) row(f content) catalog.Blob {
	b, _ := c.fsm.Blob(f.digest())
	return b
}

func (c *bucketCluster) list(prefix string) (keys []string) {
	c.objects.List(c.t.Context(), prefix, func(o bucket.Object) error {
		keys = append(keys, o.Key)
		return nil
	})
	return keys
}

func (c *bucketCluster) put(key, text string) {
	c.objects.Put(c.t.Context(), key, strings.NewReader(text), int64(len(text)))
}

// flip damages the object of a file, or undoes that.
func (c *bucketCluster) flip(f content) {
	c.t.Helper()
	body, err := c.objects.Stream(c.t.Context(), c.row(f), 0)
	if err != nil {
		c.t.Fatal(err)
	}
	defer body.Close()
	data, _ := io.ReadAll(body)
	data[len(data)-20] ^= 1
	c.put(c.row(f).ObjectKey(), string(data))
}

func TestBucketOwner(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, purged, late := startBucketCluster(t, 1), breakpad(1, 3000), breakpad(2, 3000)
		expired, recent := catalog.CatalogKey(time.Now().AddDate(0, 0, -15)), catalog.CatalogKey(time.Now().AddDate(0, 0, -13))
		c.put(expired, "x")
		c.put(recent, "x")
		id := c.push("purged", purged)
		c.backUp()
		c.compare()
		before, retired := c.list(""), c.row(purged).ObjectKey()
		if slices.Contains(before, expired) || !slices.Contains(before, recent) {
			t.Errorf("the bucket has %q, want the catalogs of 14 days", before)
		}

		c.put(catalog.OwnerKey, "other\n")
		time.Sleep(repo.OwnerValid)
		c.push("late", late)
		c.c.Purge(t.Context(), id, api.DeleteRequest{})
		c.until("an alarm", func(st api.BucketStatus) bool { return len(st.Problems) > 0 && c.row(purged).Retired })
		c.compare()
		_, err := c.c.SetBucket(t.Context(), api.SetBucketRequest{URL: c.fsm.Bucket().URL})
		wantError(t, "bucket of another cluster", err, catalog.ErrConflict)
		if after := c.list(""); !slices.Equal(slices.Sorted(slices.Values(after)), slices.Sorted(slices.Values(before))) {
			t.Fatalf("the bucket of another cluster has %q, want %q", after, before)
		}

		c.must(c.c.TakeOverBucket(t.Context()))
		time.Sleep(untilDeleted)
		c.until("the purge and the upload", func(st api.BucketStatus) bool {
			return len(st.Problems) == 0 && slices.Equal(c.list(catalog.BlobPrefix), []string{c.row(late).ObjectKey()})
		})
		c.push("again", purged)
		c.backUp()
		c.put(retired, "a late upload")
		c.put(catalog.Blob{Digest: catalog.Digest{7}, Gen: 1}.ObjectKey(), "of a newer catalog")
		c.backUp()
		time.Sleep(untilDeleted)
		if run := c.compare(); run.Unknown != 1 || run.Sampled != 2 || run.Bad != 0 || len(c.list(catalog.BlobPrefix)) != 3 {
			t.Errorf("comparison = %+v, want only the retired generation deleted", run)
		}
	})
}

func TestColdFiles(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, f := startBucketCluster(t, 3), breakpad(1, 3000)
		id := c.push("first", f)
		c.backUp()
		c.flip(f) // the read-back has to find this
		c.keepLocal(2 * time.Second)
		c.awaitCopies(f, 0)
		awaitHealthy(t, c.nodes...)
		c.serves(f)
		_, err := c.c.RemoveBucket(t.Context(), api.RemoveBucketRequest{})
		wantError(t, "removal of the only copy", err, catalog.ErrConflict)
		_, err = c.c.SetBucket(t.Context(), api.SetBucketRequest{URL: "s3://other?endpoint=http://127.0.0.1:1"})
		wantError(t, "another bucket", err, catalog.ErrConflict)
		c.must(c.c.SetBucket(t.Context(), api.SetBucketRequest{URL: buckettest.S3URL("http://127.0.0.1:2")})) // the same server
		c.compare()
		c.backUp()

		c.flip(f)
		if status, _ := c.nodes[1].get(f.lookup()); status != 0 {
			t.Errorf("a damaged object gets status %d, want a reset", status)
		}
		c.until("an alarm", func(st api.BucketStatus) bool { return strings.Contains(fmt.Sprint(st.Problems), "--lost") })
		if c.backUp(); c.confirmed().Lost != 1 || c.fsm.Bucket().Backup.Key == c.fsm.Bucket().Upload.Key {
			t.Errorf("want a lost blob, and no new backup: %+v", c.fsm.Bucket())
		}
		c.flip(f) // an operator restores the version
		c.compare()
		c.until("a cold blob", func(st api.BucketStatus) bool { return st.ColdBlobs == 1 })
		c.awaitCopies(f, 0)

		c.server.Down.Store(true)
		if status, _ := c.nodes[2].get(f.lookup()); status != 0 {
			t.Errorf("a cold file gets status %d while the bucket is down, want a reset", status)
		}
		renamed := f
		renamed.path = "other.sym" // gives another packed form
		again := c.open("again", renamed)
		time.Sleep(3 * time.Second)
		if under := c.confirmed().Under; under != 0 {
			t.Errorf("%d blobs lack copies while a cold file is pushed, want 0", under)
		}
		c.finish(again, renamed)
		c.awaitCopies(f, 3)
		c.nodes[2].serves(f)
		c.server.Down.Store(false)
		c.awaitCopies(f, 0)
		if keys := c.list(catalog.BlobPrefix); len(keys) != 2 {
			t.Errorf("the bucket has %q, want both packed forms", keys)
		}

		c.keepLocal(0)
		c.awaitCopies(f, 3)
		c.c.Purge(t.Context(), id, api.DeleteRequest{})
		c.c.Purge(t.Context(), again, api.DeleteRequest{})
		time.Sleep(untilDeleted)
		c.wantObjects(0)
		c.must(c.c.RemoveBucket(t.Context(), api.RemoveBucketRequest{}))
	})
}

func TestColdFilesOfAbandonedPush(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startBucketCluster(t, 3)
		unlisted, uploaded, unsent := breakpad(1, 3000), breakpad(2, 3000), breakpad(3, 3000)
		c.push("first", unlisted, uploaded, unsent)
		c.backUp()
		c.keepLocal(2 * time.Second)
		for _, f := range []content{unlisted, uploaded, unsent} {
			c.awaitCopies(f, 0)
		}
		id := c.open("abandoned", uploaded, unsent)
		c.keepLocal(0)
		c.awaitCopies(unlisted, 3)
		if err := c.upload(id, uploaded); err != nil {
			t.Fatal(err)
		}
		c.awaitCopies(uploaded, 3)

		if row := c.row(unsent); !row.Cold {
			t.Errorf("a blob that an open package lists is no longer cold: %+v", row)
		}
		c.serves(unsent)
		_, err := c.c.RemoveBucket(t.Context(), api.RemoveBucketRequest{})
		wantError(t, "removal of the only copy", err, catalog.ErrConflict)

		c.pass(catalog.PackageLease + time.Second)
		c.awaitCopies(unsent, 3)
		c.must(c.c.RemoveBucket(t.Context(), api.RemoveBucketRequest{}))
		c.serves(unsent)
	})
}

func TestBucketChangedByOthers(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startBucketCluster(t, 1)
		c.keepLocal(time.Hour)
		c.compare()
		c.backUp()
		c.objects.Delete(t.Context(), c.fsm.Bucket().Backup.Key)
		if run := c.compare(); run.Bad != 1 {
			t.Errorf("comparison = %+v, want a missing catalog", run)
		}
		c.until("a new backup", func(st api.BucketStatus) bool { return slices.Contains(c.list(catalog.CatalogPrefix), st.Backup.Key) })

		c.server.Versioning.Store(false)
		if _, err := c.c.SetBucket(t.Context(), api.SetBucketRequest{}); err == nil || c.fsm.Bucket().Evicts() {
			t.Errorf("SetBucket = %v without versioning, want an error and no more cold files", err)
		}
		for _, on := range []bool{true, false} {
			c.server.Versioning.Store(on)
			if c.backUp(); c.fsm.Bucket().Evicts() != on {
				t.Errorf("a backup has not recorded that versioning is %t", on)
			}
		}
	})
}

func TestRepairFromBucket(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, f := startBucketCluster(t, 1), breakpad(1, 3000)
		c.push("first", f)
		c.backUp()
		spoil(t, c.blobs.Path(f.digest()))
		if _, body := c.get(f.lookup()); !bytes.Equal(body, f.bytes) {
			t.Errorf("got %d other bytes while the only node has a damaged copy", len(body))
		}
		c.until("a good copy", func(api.BucketStatus) bool {
			_, err := c.blobs.Verify(t.Context(), f.digest())
			return err == nil
		})
	})
}

func TestBucketIsGone(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, f := startBucketCluster(t, 1), breakpad(1, 3000)
		c.push("first", f)
		c.backUp()
		c.keepLocal(time.Second)
		c.awaitCopies(f, 0)
		c.objects.Delete(t.Context(), c.row(f).ObjectKey())
		_, err := c.c.SetBucket(t.Context(), api.SetBucketRequest{URL: buckettest.S3URL("http://127.0.0.1:2")})
		wantError(t, "an incomplete mirror", err, catalog.ErrConflict)

		for _, key := range c.list("") {
			c.objects.Delete(t.Context(), key)
		}
		c.get(f.lookup())
		if time.Sleep(5 * time.Second); !c.row(f).Cold {
			t.Errorf("a server without its disk has changed the row: %+v", c.row(f))
		}

		c.must(c.c.RemoveBucket(t.Context(), api.RemoveBucketRequest{LoseFiles: true}))
		c.until("a lost blob", func(api.BucketStatus) bool { return c.confirmed().Lost == 1 })
		c.push("again", f)
		c.serves(f)
		awaitHealthy(t, c.nodes...)
	})
}

func TestBucketWithArchivedObject(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, f := startBucketCluster(t, 1), breakpad(1, 3000)
		c.push("first", f, breakpad(2, 3000))
		c.backUp()
		c.server.Archived.Store(c.row(f).ObjectKey())
		if run := c.compare(); run.Archived != 1 || run.Sampled != 1 || run.Bad != 0 {
			t.Errorf("comparison = %+v, want one of two objects archived", run)
		}
		c.until("an alarm", func(st api.BucketStatus) bool { return len(st.Problems) > 0 })
		c.server.Archived.Store("")
		c.compare()
		c.until("no alarm", func(st api.BucketStatus) bool { return len(st.Problems) == 0 })
	})
}

func TestBucketBackupWithDeadHolder(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, f := startBucketCluster(t, 3), breakpad(1, 3000)
		c.server.Down.Store(true)
		c.push("first", f)
		c.awaitCopies(f, 3)
		c.nodes[2].halt()
		for _, n := range c.nodes[:2] {
			n.blobs.RemoveIf(f.digest(), func() (bool, error) { return true, nil })
		}
		for _, n := range c.nodes[:2] {
			n.backups.Cluster.Propose(t.Context(), raftfsm.DropHolders{Node: n.id.Node, Digests: []catalog.Digest{f.digest()}})
		}
		c.server.Down.Store(false)
		c.must(c.c.StartBucketBackup(t.Context()))
		c.until("a catalog with a lost blob", func(st api.BucketStatus) bool { return st.Upload.Lost == 1 })
	})
}

func TestBucketWarnsBeforeSASExpires(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := newMachine(t, buckettest.NewMemory()).boot()
		m.link.cut.Store(true) // the stand-in does not speak Azure, and a short outage raises no alarm
		for _, days := range []int{4, 2} {
			end := time.Now().AddDate(0, 0, days).UTC().Format(time.RFC3339)
			os.WriteFile(m.cfg.BucketCredentialsFile, []byte("BlobEndpoint=http://127.0.0.1:1\nsv=2021-08-06&sp=rwdl&se="+end+"&sig=c2ln\n"+strings.Repeat("\n", days)), 0o600)
			m.leader.Propose(t.Context(), raftfsm.SetBucket{Settings: catalog.BucketSettings{URL: buckettest.AzureURL("http://127.0.0.1:1")}, At: time.Now()})
			time.Sleep(5 * time.Second)
			if problems := m.backups.Status().Problems; strings.Contains(fmt.Sprint(problems), "SAS token expires") != (days == 2) {
				t.Errorf("%d days before the end, the problems are %q", days, problems)
			}
		}
	})
}
