package node

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// A bucketWire is the network between one node and the bucket.
type bucketWire struct {
	server                 http.RoundTripper
	refuse, drop, readOnly atomic.Bool
	sent, received         atomic.Int64 // bytes of blobs
}

func (w *bucketWire) RoundTrip(r *http.Request) (*http.Response, error) {
	refusal, blob := httptest.NewRecorder(), strings.Contains(r.URL.Path, catalog.BlobPrefix)
	switch {
	case w.drop.Load():
		<-r.Context().Done()
		return nil, r.Context().Err()
	case w.refuse.Load(), w.readOnly.Load() && r.Method != http.MethodGet:
		buckettest.Refuse(refusal, http.StatusForbidden, "AccessDenied")
		return refusal.Result(), nil
	case !blob:
		return w.server.RoundTrip(r)
	}
	sleep.For(r.Context(), 50*time.Millisecond) // so that requests overlap
	if r = r.Clone(r.Context()); r.Body != nil {
		r.Body = wireBody{r.Body, &w.sent}
	}
	resp, err := w.server.RoundTrip(r)
	if err == nil {
		resp.Body = wireBody{resp.Body, &w.received}
	}
	return resp, err
}

type wireBody struct {
	io.ReadCloser
	bytes *atomic.Int64
}

func (b wireBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes.Add(int64(n))
	return n, err
}

// A wiredCluster has a bucketWire for each node.
type wiredCluster struct {
	*bucketCluster
	wires []*bucketWire
}

func startWiredCluster(t *testing.T, size, replicas int) wiredCluster {
	c := wiredCluster{bucketCluster: &bucketCluster{server: buckettest.NewMemory()}}
	c.server.Versioning.Store(true)
	for i := range size {
		n, wire := newTestNode(t, fmt.Sprintf("n%d", i+1)), &bucketWire{server: c.server}
		n.cfg.BucketCredentialsFile, n.cfg.bucketTransport, n.cfg.CacheBytes = buckettest.Credentials(t), wire, 64<<20
		if n.cfg.Settings.Replicas = replicas; i > 0 {
			n.cfg.Join = []string{c.nodes[0].gossip.Addr()}
		}
		n.start()
		c.nodes, c.wires = append(c.nodes, n), append(c.wires, wire)
	}
	awaitHealthy(t, c.nodes...)
	c.testNode = c.nodes[0]
	c.must(c.c.SetBucket(t.Context(), api.SetBucketRequest{URL: buckettest.S3URL("http://127.0.0.1:1")}))
	c.objects, _ = c.backups.Link.Open(c.fsm.Bucket().URL)
	return c
}

// filesOf returns small files of which a node is in charge.
func (c wiredCluster) filesOf(n *testNode, count int) (files []content) {
	for seed := uint64(1); len(files) < count; seed++ {
		if f := breakpad(seed, 3000); c.repl.Owners(f.digest())[0] == n.id.Node {
			files = append(files, f)
		}
	}
	return files
}

func (c wiredCluster) awaitUploads(limit time.Duration, files ...content) {
	c.t.Helper()
	eventually(c.t, limit, func() bool {
		return !slices.ContainsFunc(files, func(f content) bool { return !c.row(f).InBucket })
	}, func() string { return fmt.Sprintf("want the uploads within %s: %+v", limit, c.backups.Status()) })
}

// awaitCold makes files cold, and resets the count of downloaded bytes.
func (c wiredCluster) awaitCold(files ...content) {
	c.t.Helper()
	c.backUp()
	c.compare()
	c.keepLocal(2 * time.Second)
	for _, f := range files {
		c.awaitCopies(f, 0)
	}
	c.downloaded()
}

// downloaded returns the bytes of blobs that came from the bucket since the last call.
func (c wiredCluster) downloaded() (n int64) {
	for _, w := range c.wires {
		n += w.received.Swap(0)
	}
	return n
}

func (c wiredCluster) wantOneDownload(files ...content) {
	c.t.Helper()
	var want int64
	for _, f := range files {
		want += c.row(f).Packed.Size
	}
	if got := c.downloaded(); got != want {
		c.t.Errorf("%d bytes came from the bucket, want %d", got, want)
	}
}

// changeKeepLocal is keepLocal without the test of the bucket from every node.
func (c wiredCluster) changeKeepLocal(d time.Duration) {
	c.t.Helper()
	b := c.fsm.Bucket()
	b.KeepLocalMillis = d.Milliseconds()
	if _, err := c.leader.Propose(c.t.Context(), raftfsm.SetBucket{Number: b.Number, Settings: b.BucketSettings}); err != nil {
		c.t.Fatal(err)
	}
}

func (c wiredCluster) limitRate(rate int64) {
	c.t.Helper()
	if _, err := c.leader.Propose(c.t.Context(), raftfsm.ChangeSettings{RepairRate: &rate}); err != nil {
		c.t.Fatal(err)
	}
}

func TestRelayForNodeWithoutAccess(t *testing.T) {
	for _, tc := range []struct {
		name     string
		replicas int
		within   time.Duration
		cut      func(*testNode, *bucketWire)
	}{
		{"old key", 3, 2 * time.Second, func(_ *testNode, w *bucketWire) { w.refuse.Store(true) }},
		{"key that only reads", 3, 2 * time.Second, func(_ *testNode, w *bucketWire) { w.readOnly.Store(true) }},
		{"only holder behind a firewall", 1, 70 * time.Second, func(_ *testNode, w *bucketWire) { w.drop.Store(true) }},
		{"only holder without credentials", 1, 2 * time.Second, func(n *testNode, _ *bucketWire) {
			os.Remove(n.cfg.BucketCredentialsFile)
			n.backups.Link.Close()
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				c := startWiredCluster(t, 3, tc.replicas)
				n := c.nodes[2]
				files := c.filesOf(n, 3)
				tc.cut(n, c.wires[2])
				n.push("first", files...)
				c.awaitUploads(tc.within, files...)
				c.until("an alarm of n3 only", func(st api.BucketStatus) bool {
					return len(st.Problems) == 1 && strings.HasPrefix(st.Problems[0], "node n3:")
				})
				c.backUp()
				c.flip(files[0]) // the peer's read-back has to find this
				c.changeKeepLocal(2 * time.Second)
				for _, f := range files {
					c.awaitCopies(f, 0)
					n.serves(f)
				}
				c.changeKeepLocal(0)
				for _, f := range files {
					c.awaitCopies(f, tc.replicas)
				}
			})
		})
	}
}

func TestRelayedReads(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, large, damaged := startWiredCluster(t, 3, 3), breakpad(1, 3<<20), breakpad(2, 3000)
		c.push("first", large, damaged)
		c.awaitCold(large, damaged)
		c.wires[1].refuse.Store(true)
		c.wires[2].drop.Store(true)
		c.nodes[2].serves(large) // before the node knows of the firewall
		c.wantOneDownload(large)

		c.flip(damaged)
		if status, _ := c.nodes[1].get(damaged.lookup()); status != 0 {
			t.Errorf("a damaged object gets status %d through a peer, want a reset", status)
		}
		c.until("a lost object", func(api.BucketStatus) bool { return !c.row(damaged).InBucket })

		row := c.row(large)
		for _, task := range []peerapi.ObjectTask{
			{Kind: peerapi.ProbeObject, Bucket: c.fsm.Bucket().Number + 1, Digest: row.Digest, Key: row.ObjectKey()},
			{Kind: peerapi.ProbeObject, Bucket: c.fsm.Bucket().Number, Digest: row.Digest, Key: "outdated"},
		} {
			_, err := c.nodes[1].peers.RunObjectTask(t.Context(), c.addr(), task)
			wantError(t, fmt.Sprint(task), err, catalog.ErrConflict)
		}
	})
}

func TestUploadRateAndOrder(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		const rate = 32 << 10
		c := startWiredCluster(t, 1, 1)
		c.must(c.c.RemoveBucket(t.Context(), api.RemoveBucketRequest{}))
		var files []content
		for i := range 20 {
			files = append(files, breakpad(uint64(i), 200_000))
		}
		older, newer := files[:8], files[8:]
		c.push("older", older...)
		time.Sleep(time.Minute)
		c.push("newer", files...)
		c.limitRate(rate)
		c.must(c.c.SetBucket(t.Context(), api.SetBucketRequest{URL: buckettest.S3URL("http://127.0.0.1:1")}))
		c.until("an upload", func(api.BucketStatus) bool { return c.wires[0].sent.Swap(0) > 0 })
		for range 5 {
			time.Sleep(3 * time.Second)
			if got := c.wires[0].sent.Swap(0); got < 2*rate || got > 4*rate {
				t.Errorf("%d bytes were sent in 3 s, want about %d", got, 3*rate)
			}
		}
		c.awaitUploads(time.Minute, older...)
		if got := c.fsm.Bucket().Blobs - len(older); got > 1 {
			t.Errorf("%d newer blobs were uploaded before the older ones", got)
		}
		c.limitRate(0)
		c.awaitUploads(3*time.Second, newer...)
	})
}

func TestColdFilesComeBackOnce(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, files := startWiredCluster(t, 3, 3), []content{breakpad(100, 3<<20)}
		for i := range 24 {
			files = append(files, breakpad(uint64(i), 3000))
		}
		c.push("first", files...)
		c.awaitCold(files...)
		c.keepLocal(0)
		for _, f := range files {
			c.awaitCopies(f, 3)
		}
		c.wantOneDownload(files...)
	})
}

// readForms begins two answers in each form, and abandons the first. It reads the others one after another, so that each is as
// far behind as possible.
func (c wiredCluster) readForms(f content, cache *blobstore.Cache) {
	t := c.t
	store := deliver.New(t.Context(), deliver.Config{ReachTimeout: time.Minute, StreamBytes: 1 << 30}, c.replicas, cache)
	var bodies [6]io.ReadCloser
	var opened sync.WaitGroup
	for i := range bodies {
		opened.Go(func() {
			v, until := deliver.Variant{Digest: f.digest(), Form: deliver.Form(i % 3)}, time.Now().Add(time.Minute)
			if v.Form == deliver.Cabinet {
				v.Member = []string{f.path, "renamed"}[i/3]
			}
			a, err := store.Open(v, until)
			if err == nil {
				defer a.Close()
				if bodies[i] = io.NopCloser(bytes.NewReader(a.Data)); a.Data == nil {
					bodies[i], err = a.Body(until, deliver.Span{N: a.Size}, nil)
				}
			}
			if err != nil {
				t.Errorf("open %+v: %v", v, err)
			}
		})
	}
	if opened.Wait(); t.Failed() {
		t.FailNow()
	}
	bodies[0].Close()
	for i := 1; i < len(bodies); i++ {
		got, err := io.ReadAll(bodies[i])
		if bodies[i].Close(); err != nil || deliver.Form(i%3) == deliver.Raw && !bytes.Equal(got, f.bytes) {
			t.Errorf("answer %d has %d bytes, and the error %v", i, len(got), err)
		}
	}
}

func TestColdReadersShareDownload(t *testing.T) {
	fulltest.Only(t)
	memnet.Simulate(t, func(t *testing.T) {
		c, small, large := startWiredCluster(t, 1, 1), breakpad(1, 3000), breakpad(2, 22<<20)
		awaitSpools := func(want int) {
			t.Helper()
			c.until(fmt.Sprint(want, " temporary files"), func(api.BucketStatus) bool {
				files, _ := os.ReadDir(filepath.Join(c.blobs.Dir(), "tmp"))
				return len(slices.DeleteFunc(files, func(e os.DirEntry) bool { return strings.Contains(e.Name(), "probe") })) == want
			})
		}
		id := c.push("first", small, large)
		c.awaitCold(small, large)
		c.readForms(small, c.cache)
		c.wantOneDownload(small)
		for _, cache := range []*blobstore.Cache{nil, c.cache} {
			c.readForms(large, cache)
			c.wantOneDownload(large)
			awaitSpools(0)
		}

		stalled, err := c.repl.Open(t.Context(), large.digest())
		if err != nil {
			t.Fatal(err)
		}
		defer stalled.Close()
		stalled.ReadAt(make([]byte, 4<<20), 0)
		awaitSpools(1)
		c.c.Purge(t.Context(), id, api.DeleteRequest{})
		awaitSpools(0)
		if _, err := stalled.ReadAt(make([]byte, 1), 1<<20); err == nil {
			t.Error("a reader still gets the bytes of a purged file")
		}
	})
}
