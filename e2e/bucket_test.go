//go:build linux && slow

package e2e

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/e2e/rig"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
)

func runBucket(t testing.TB, server string, args ...string) (st api.BucketStatus) {
	t.Helper()
	runJSON(t, 0, &st, append([]string{"bucket", args[0], "--server", server}, args[1:]...)...)
	return st
}

func awaitStatus(t testing.TB, n *node, what string, ok func(api.ClusterStatus) bool) {
	t.Helper()
	err := rig.Eventually(t.Context(), hangLimit, func() error {
		st, err := n.status()
		if err == nil && !ok(st) {
			err = fmt.Errorf("want %s: %+v, %+v", what, st, st.Bucket)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func allCold(st api.ClusterStatus) bool {
	return st.Healthy && st.Nodes[0].Holds+st.Nodes[1].Holds+st.Nodes[2].Holds == 0
}

// TestBucket takes a cluster through the life of a bucket, on each real server.
func TestBucket(t *testing.T) {
	t.Parallel()
	buckettest.EachReal(t, func(t *testing.T, s *buckettest.Server) {
		c := newCluster(t, 3, nil, "--bucket-credentials-file", s.CredentialsFile)
		n, server, objects := c.nodes[0], urls(c.nodes...), s.Open(t)
		list := func() (keys []string) {
			objects.List(t.Context(), catalog.BlobPrefix, func(o bucket.Object) error {
				keys = append(keys, o.Key)
				return nil
			})
			return keys
		}
		large := makeELF(t, c.dir, "large", 5<<20)
		keys := keysOf(t, mustPush(t, server, "large", large.path))
		s.Proxy.Set(buckettest.Faults{Down: true})
		mustRun(t, 1, "node ", "bucket", "set", "--server", server, s.URL)
		s.Proxy.Set(buckettest.Faults{})
		runBucket(t, server, "set", s.URL)

		s.Proxy.Set(buckettest.Faults{Down: true})
		purged := mustPush(t, server, "purged", makeELF(t, c.dir, "purged", 1000).path)
		mustRun(t, 4, "gave up", "bucket", "backup", "--timeout", "1s", "--server", server)
		s.Proxy.Set(buckettest.Faults{})
		if st := runBucket(t, server, "backup"); st.Blobs != 2 || st.Waiting != 0 || len(list()) != 2 {
			t.Fatalf("after a backup: %+v, with the objects %q", st, list())
		}
		runBucket(t, server, "compare")
		objects.Delete(t.Context(), list()[0])
		var st api.BucketStatus
		if runJSON(t, 1, &st, "bucket", "compare", "--server", server); st.Compare.Bad != 1 || len(st.Compare.Packages) != 1 {
			t.Errorf("comparison = %+v, want one missing object", st.Compare)
		}

		runBucket(t, server, "backup")
		mustRun(t, 0, "5m after the backup", "package", "purge", string(purged.Package), "--yes", "--server", server)

		mustRun(t, 1, "versioning is not enabled", "bucket", "set", "--keep-local", "1s", "--server", server)
		runBucket(t, server, "set", "--keep-local", "1s", fmt.Sprint("--allow-unversioned=", s.EnableVersioning() != nil))
		awaitStatus(t, n, "one cold blob", allCold)
		mustRun(t, 1, "only copy", "bucket", "remove", "--yes", "--server", server)
		t.Log("\n" + mustRun(t, 0, "", "bucket", "status", "--server", server).stdout)

		checkServed(t, keys, n)
		before := s.Proxy.Count("", catalog.BlobPrefix)
		time.Sleep(3 * time.Second) // for several scans
		checkServed(t, keys, n)
		if k := s.Proxy.Count("", catalog.BlobPrefix) - before; k > 0 {
			t.Errorf("an idle cluster and a file in use caused %d requests for blobs", k)
		}
		s.Proxy.Set(buckettest.Faults{Down: true})
		for path := range keys {
			if resp, err := once(c.nodes[1], path); err == nil {
				resp.Body.Close()
				t.Errorf("a cold file gets status %d while the bucket is down, want a reset", resp.StatusCode)
			}
			break
		}
		s.Proxy.Set(buckettest.Faults{})
		checkServed(t, keys, c.nodes...)

		mustRun(t, 0, "", "backup", "save", filepath.Join(c.dir, "catalog.bak"), "--server", server)
		checkNoBucketSecret(t, c.dir, s)
		noPanics(t, c)
	})
}

// checkNoBucketSecret searches the logs, catalogs and backups below dir.
func checkNoBucketSecret(t *testing.T, dir string, s *buckettest.Server) {
	secret := buckettest.SecretKey
	credentials, _ := os.ReadFile(s.CredentialsFile)
	if sas, _ := url.ParseQuery(strings.TrimSpace(string(credentials))); sas.Has("sig") {
		secret = sas.Get("sig")
	}
	filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() || e.Name() == "ballast" {
			return nil
		}
		if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(secret)) || bytes.Contains(b, []byte(url.QueryEscape(secret))) {
			t.Errorf("%s has the secret of the bucket", path)
		}
		return nil
	})
}

// TestStoreLargerThanDisks pushes twice as much as three nodes can store, and reads meanwhile. Then it lets hours pass. With
// SYMKEEP_E2E_HUGE=1 it pushes five times the size of all three disks, which takes minutes.
func TestStoreLargerThanDisks(t *testing.T) {
	const disk, file, perPush = 40 << 20, 2 << 20, 4
	needRig(t)
	s := buckettest.SeaweedFS(t)
	f := newFleet(t, rig.Config{Hosts: 3, Disk: rig.Disk{Kind: rig.DiskLoop, Size: disk, Raft: 48 << 20}, Flags: []string{"--bucket-credentials-file", s.CredentialsFile}})
	ln, err := net.Listen("tcp", f.Outside()+":0")
	f.must(err)
	front := &http.Server{Handler: s.Proxy}
	go front.Serve(ln)
	defer front.Close()
	server, n := rig.URLs(f.Hosts()...), f.onHost(f.Host(1))
	f.must(s.EnableVersioning())
	runBucket(t, server, "set", buckettest.S3URL("http://"+ln.Addr().String()), "--keep-local", "1s")

	total := 2 * disk
	if os.Getenv("SYMKEEP_E2E_HUGE") != "" {
		total = 5 * 3 * disk
	}
	var pushed []map[string]string
	for i := range total / (file * perPush) {
		dir := t.TempDir()
		for j := range perPush {
			makeELF(t, dir, fmt.Sprintf("lib%d-%d", i, j), file)
		}
		awaitStatus(t, n, "space", func(st api.ClusterStatus) bool { return st.Blobs-st.Bucket.ColdBlobs <= perPush })
		running := startPush(t, server, fmt.Sprint("product", i), dir)
		if i > 0 {
			checkServed(t, pushed[i/2], f.onHost(f.Host(1+i%3)))
		}
		pushed = append(pushed, keysOf(t, good(t, running.wait(t))))
		maps.Copy(f.keys, pushed[i])
		os.RemoveAll(dir)
	}
	awaitStatus(t, n, "only cold blobs", allCold)
	f.served(f.Host(2))
	t.Log("\n" + mustRun(t, 0, "", "bucket", "backup", "--server", server).stdout)

	for _, h := range f.Hosts() {
		f.must(h.SetNumber("objection-seconds", 1))
	}
	mustRun(t, 0, "", "package", "purge", "--product", "product0", "--yes", "--server", server)
	awaitStatus(t, n, "retired blobs", func(st api.ClusterStatus) bool { return st.Bucket.Chain.DueAt == 0 })
	awaitStatus(t, n, "deleted objects", func(api.ClusterStatus) bool { return s.Proxy.Count("DELETE", catalog.BlobPrefix) == perPush })

	s.Proxy.Set(buckettest.Faults{Down: true})
	for _, h := range f.Hosts() {
		f.must(h.SetClock(4 * time.Hour))
	}
	f.alarm(f.Host(1), f.leads(), catalog.AlarmBackupOld)
	s.Proxy.Set(buckettest.Faults{})
	f.calm(f.Host(1), f.leads(), catalog.AlarmBackupOld)
}
