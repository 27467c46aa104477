package node

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/directory"
	"symkeep/internal/sys/sleep"
	"symkeep/node/offline"
)

var testBucketURL = buckettest.S3URL("http://127.0.0.1:1")

// A machine is a cluster of one node that shares its bucket with its clones, snapshots and restores.
type machine struct {
	*bucketCluster
	link *cuttableLink
}

// A cuttableLink is the network between one machine and the bucket, or its mount of the backup directory.
type cuttableLink struct {
	mount
	server *buckettest.Memory
	cutAt  atomic.Value // a part of a key, as a string. The answer to its next PUT is lost, and all later requests fail
	cut    atomic.Bool
	writes atomic.Int64
	reads  atomic.Int64 // of blobs
	delay  atomic.Int64 // of each request for a blob, in nanoseconds
}

func (l *cuttableLink) RoundTrip(r *http.Request) (*http.Response, error) {
	if l.cut.Load() {
		return nil, errors.New("no route to host")
	}
	if strings.Contains(r.URL.Path, catalog.BlobPrefix) {
		if sleep.For(r.Context(), time.Duration(l.delay.Load())); r.Method == http.MethodGet {
			l.reads.Add(1)
		}
	}
	resp, err := l.server.RoundTrip(r)
	if r.Method == http.MethodGet || err != nil || resp.StatusCode/100 != 2 {
		return resp, err
	}
	l.writes.Add(1)
	if r.Method == http.MethodPut && l.cutsAt(r.URL.Path) {
		return nil, errors.Join(errors.New("connection reset"), resp.Body.Close())
	}
	return resp, nil
}

func (l *cuttableLink) Do(ctx context.Context, r directory.Request) (directory.Response, error) {
	if l.cut.Load() {
		return directory.Response{}, errors.New("host is down")
	}
	resp, err := l.mount.Do(ctx, r)
	if r.Op.OnlyReads() || err != nil || resp.Fault != 0 {
		return resp, err
	}
	l.writes.Add(1)
	if r.Op == directory.Write && l.cutsAt(r.Key) {
		return directory.Response{}, errors.New("host is down")
	}
	return resp, nil
}

// cutsAt cuts the link if a write of this key has been waited for.
func (l *cuttableLink) cutsAt(key string) bool {
	part, _ := l.cutAt.Load().(string)
	if part == "" || !strings.Contains(key, part) {
		return false
	}
	l.cutAt.Store("")
	l.cut.Store(true)
	return true
}

func newMachine(t *testing.T, server *buckettest.Memory) machine {
	n, link := newTestNode(t, "n1"), &cuttableLink{server: server}
	n.cfg.BucketCredentialsFile, n.cfg.bucketTransport, n.cfg.CacheBytes = buckettest.Credentials(t), link, 0
	n.cfg.directoryClient = link
	return machine{&bucketCluster{testNode: n, nodes: []*testNode{n}, server: server}, link}
}

// foundMachine starts a new cluster of a feature level, with a new bucket.
func foundMachine(t *testing.T, level int) machine {
	m := newMachine(t, buckettest.NewMemory())
	m.server.Versioning.Store(true)
	m.cfg.firstLevel = level
	m.boot()
	m.must(m.c.SetBucket(t.Context(), api.SetBucketRequest{URL: testBucketURL}))
	return m
}

// foundWithDirectory starts a new cluster with a backup directory, which it claims by itself.
func foundWithDirectory(t *testing.T) machine {
	m := newMachine(t, buckettest.NewMemory())
	m.cfg.BackupDir = memoryDir(t)
	m.boot().until("a backup", func(st api.BucketStatus) bool { return st.Backup.Key != "" })
	return m
}

func (m machine) boot() machine {
	m.t.Helper()
	m.start()
	eventually(m.t, time.Minute, func() bool { return len(m.members.All()) == 1 && m.leader.ConfirmApplied(m.t.Context()) == nil }, func() string { return "no leader" })
	time.Sleep(3 * time.Second)
	m.objects, _ = m.backups.Link.Open(m.bucketURL())
	return m
}

func (m machine) bucketURL() string { return cmp.Or(m.cfg.BackupDir, testBucketURL) }

// snapshot restarts the machine, and returns a stopped copy of it.
func (m machine) snapshot() machine {
	m.t.Helper()
	m.halt()
	twin := m.copyWith(m.server)
	m.boot()
	return twin
}

// copyWith returns a copy of a stopped machine that uses the bucket of server.
func (m machine) copyWith(server *buckettest.Memory) machine {
	m.t.Helper()
	twin := newMachine(m.t, server)
	twin.cfg.firstLevel, twin.cfg.BackupDir = m.cfg.firstLevel, m.cfg.BackupDir
	if err := os.CopyFS(twin.cfg.DataDir, os.DirFS(m.cfg.DataDir)); err != nil {
		m.t.Fatal(err)
	}
	os.Chmod(twin.cfg.DataDir, 0o700)
	os.Chmod(filepath.Join(twin.cfg.DataDir, "security"), 0o700)
	return twin
}

// restore returns a stopped machine with a backup from the bucket. An empty object selects the newest.
func (m machine) restore(object string) (machine, api.RestoreResult, error) {
	fresh := newMachine(m.t, m.server)
	fresh.cfg.firstLevel, fresh.cfg.BackupDir = m.cfg.firstLevel, m.cfg.BackupDir
	request := fresh.restoreRequest()
	request.Object = object
	r, err := offline.Restore(m.t.Context(), request, nil)
	return fresh, r, err
}

func (m machine) restoreRequest() api.RestoreRequest {
	return api.RestoreRequest{
		Source: m.bucketURL(), DataDir: m.cfg.DataDir,
		BucketCredentialsFile: m.cfg.BucketCredentialsFile, BucketTransport: m.link, BucketPatience: api.RestorePatience,
	}
}

// restores expects a restore with so many whole packages.
func (m machine) restores(whole int, lacks bool) (machine, api.RestoreResult) {
	m.t.Helper()
	fresh, r, err := m.restore("")
	if err != nil || r.Servable != whole || r.Lacks() != lacks {
		m.t.Fatalf("restore = %+v, %v, want %d whole packages, lacking something: %t", r, err, whole, lacks)
	}
	return fresh, r
}

func (m machine) isOK() bool { return len(render.BucketFaults(m.backups.Status())) == 0 }

// cutDuringBackup starts a backup, and returns when the link was cut at the upload of an object.
func (m machine) cutDuringBackup(part string) {
	m.t.Helper()
	m.link.cutAt.Store(part)
	m.must(m.c.StartBucketBackup(m.t.Context()))
	m.until("a cut link", func(api.BucketStatus) bool { return m.link.cut.Load() })
}
