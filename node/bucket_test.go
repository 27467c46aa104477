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
	"symkeep/node/nodetest/machinetest"
	"symkeep/node/offline"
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
	c.must(c.c.SetBucket(c.t.Context(), api.SetBucketRequest{KeepLocalMillis: new(d.Milliseconds())}))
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
	c.objects.Put(c.t.Context(), c.row(f).ObjectKey(), bytes.NewReader(data), int64(len(data)))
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
		time.Sleep(machinetest.UntilDeleted)
		if keys := c.list(catalog.BlobPrefix); len(keys) != 0 {
			t.Fatalf("the bucket has %q after the purges", keys)
		}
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

func TestBucketLeaderWithOldKey(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startBucketCluster(t, 3)
		c.push("first", breakpad(1, 300))
		c.backUp()
		c.testNode, _ = leaderOf(t, c.nodes...)
		os.WriteFile(c.cfg.BucketCredentialsFile, []byte(strings.Replace(buckettest.S3Credentials, buckettest.AccessKey, "revoked-key", 1)), 0o600)
		time.Sleep(2 * time.Second)
		if c.backUp(); c.fsm.Bucket().Upload.Lost > 0 {
			t.Errorf("backup = %+v", c.fsm.Bucket().Upload)
		}
		if leader, _ := leaderOf(t, c.nodes...); leader == c.testNode {
			t.Error("the node with the old key still leads")
		}
	})
}

func TestBucketBackupOnFullDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startBucketCluster(t, 3, func(cfg *Config) { cfg.fs = new(filledDisk) })
		full, _ := leaderOf(t, c.nodes...)
		for _, percent := range []float64{95, 99.5} {
			full.cfg.fs.(*filledDisk).fill(percent)
			c.backUp()
			leader, _ := leaderOf(t, c.nodes...)
			if handedOver, want := leader != full, percent > 99; handedOver != want {
				t.Errorf("at %.1f%%, the leader has handed over: %t, want %t", percent, handedOver, want)
			}
		}
	})
}

// TestNodeRestoredFromBucket starts a spare node from the bucket of a cluster at the previous feature level, which keeps running.
func TestNodeRestoredFromBucket(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, f, ctx := startBucketCluster(t, 1, func(cfg *Config) { cfg.firstLevel = raftfsm.PreviousFeature }), breakpad(1, 300), t.Context()
		id := c.push("first", f)
		c.backUp()
		spare := &bucketCluster{testNode: newTestNode(t, "spare")}
		spare.cfg.BucketCredentialsFile, spare.cfg.bucketTransport = c.cfg.BucketCredentialsFile, c.server
		r, err := offline.Restore(ctx, api.RestoreRequest{
			Source: c.fsm.Bucket().URL, DataDir: spare.cfg.DataDir, BucketCredentialsFile: c.cfg.BucketCredentialsFile, BucketTransport: c.server,
		}, nil)
		if err != nil || r.Lacks() {
			t.Fatalf("restore = %+v, %v", r, err)
		}
		spare.start()
		awaitHealthyBut(t, spare.testNode)
		spare.serves(f)
		spare.push("only on the spare", breakpad(2, 300))
		awaitHealthy(t, spare.testNode)
		list, err := spare.c.BucketBackups(ctx)
		if level := spare.fsm.FeatureLevel(); err != nil || len(list.Backups) == 0 || level != raftfsm.PreviousFeature {
			t.Errorf("the spare has the feature level %d, and lists the backups %+v, %v", level, list, err)
		}

		spare.must(spare.c.TakeOverDespiteNewer(ctx))
		spare.until("an objection", func(st api.BucketStatus) bool { return st.Chain.Objector != "" })
		plan, err := spare.c.PlanPackages(ctx, api.PlanRequest{Change: api.ChangePurge, Packages: []catalog.PackageID{id}})
		if !strings.Contains(plan.Bucket, "a second cluster") {
			t.Errorf("a purge says %q, %v", plan.Bucket, err)
		}
	})
}
