//go:build linux && slow

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/repo"
)

// TestRestoreAfterWeeks lets a versioned SeaweedFS hide the newest backup behind expired ones. Then it sets the node back.
func TestRestoreAfterWeeks(t *testing.T) {
	t.Parallel()
	s := buckettest.SeaweedFS(t)
	if err := s.EnableVersioning(); err != nil {
		t.Fatal(err)
	}
	c := newBackedUp(t, s, 1)
	n, snapshot := c.nodes[0], filepath.Join(c.dir, "snapshot")
	c.pushNew("monday")
	old := c.read(runBucket(t, n.url(), "backup").Backup.Key)
	n.kill()
	if out, err := exec.Command("cp", "-a", n.dir, snapshot).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var uploads errgroup.Group
	uploads.SetLimit(8)
	for hours := 1; hours <= 49*24; hours++ {
		key := catalog.CatalogKey(time.Now().Add(-time.Duration(hours) * time.Hour))
		uploads.Go(func() error { return c.objects.Put(t.Context(), key, bytes.NewReader(old), int64(len(old))) })
	}
	if err := uploads.Wait(); err != nil {
		t.Fatal(err)
	}
	n.start()
	c.waitHealthy(1)
	c.operator("bucket", "backup") // deletes the catalogs of 35 days
	c.pushNew("tuesday")
	newest := runBucket(t, n.url(), "backup").Backup.Key
	if _, listed := c.list(catalog.CatalogPrefix)[newest]; listed {
		t.Errorf("this server lists %s, so the test shows nothing", newest)
	}
	wantNewest := func(when string, more ...string) {
		t.Helper()
		var got api.RestoreResult
		if runJSON(t, 0, &got, c.restoreInto(diskDir(t), more...)...); got.Object != newest || got.Servable != 2 {
			t.Errorf("restore %s = %+v, want 2 packages from %s", when, got, newest)
		}
	}
	wantNewest("after seven weeks")

	c.destroy()
	os.Rename(snapshot, n.dir)
	n.start()
	c.operator("cluster", "wait", "--leader")
	mustRun(t, 1, "newer backup", "bucket", "backup", "--server", n.url())
	mustRun(t, 1, "", "cluster", "check", "--server", n.url())
	mustRun(t, 1, "--despite-newer", "bucket", "take-over", "--yes", "--server", n.url())
	wantNewest("after a snapshot was set back")

	c.operator("bucket", "take-over", "--yes", "--despite-newer")
	c.operator("bucket", "backup")
	if st := runBucket(t, n.url(), "compare", "--all"); st.Proven.IsZero() || !slices.Equal(st.Chain.Kept, []catalog.KeptBackup{{Key: newest, Packages: 1}}) {
		t.Errorf("status = %+v, want a proof and a kept backup", st)
	}
	wantNewest("of the kept backup", "--object", newest)
	c.operator("bucket", "discard", newest, "--yes")
	c.pushNew("wednesday")
	st := runBucket(t, n.url(), "backup")
	c.destroy()

	newest = st.Backup.Key
	c.objects.Delete(t.Context(), repo.HeadKey)
	for number := range st.Chain.Newest.Number {
		c.objects.Delete(t.Context(), fmt.Sprintf("%s%010d", repo.LinkPrefix, number+1))
	}
	wantNewest("without a chain")
}
