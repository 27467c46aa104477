package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/duties"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// TestRetentionFreesDisk expects that the files of packages that no rule keeps are deleted after their time in the trash.
func TestRetentionFreesDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "n1")
		n.start()
		awaitHealthy(t, n)
		const pushed, kept = 6, 2
		var files []content
		for i := range pushed {
			files = append(files, breakpad(uint64(i+1), 200<<10))
			n.pushBuild(fmt.Sprint(i), nil, files[i])
		}
		before := n.blobBytes()
		if _, err := n.retainer.SetRetention(t.Context(), api.RetentionRequest{Rules: &[]string{fmt.Sprintf("last=%d", kept)}}); err != nil {
			t.Fatal(err)
		}
		if deleted, err := n.retainer.ApplyRetention(t.Context()); err != nil || deleted != pushed-kept {
			t.Fatalf("%d packages deleted, %v, want %d", deleted, err, pushed-kept)
		}
		if in := n.blobBytes(); in != before {
			t.Errorf("%d bytes on the disk while the packages are in the trash, want all %d", in, before)
		}
		n.pass(schema.KeepTrashed * time.Millisecond)
		eventually(t, 30*time.Second, func() bool { return n.fsm.Counts().Packages[catalog.StatePurged] == pushed-kept }, func() string {
			return "packages stay in the trash"
		})
		time.Sleep(2 * time.Second) // the grace period starts when the next sweep releases the files
		n.pass(duties.RetireGrace + time.Hour)
		var after int64
		eventually(t, 30*time.Second, func() bool { after = n.blobBytes(); return after <= before*kept/pushed+1000 }, func() string {
			return fmt.Sprintf("%d of %d bytes are on the disk, want %d of %d packages", after, before, kept, pushed)
		})
		t.Logf("%d KiB before, %d KiB after", before>>10, after>>10)
		n.serves(files[pushed-1])
	})
}

// pushBuild is push for a package with its own version and labels.
func (n *testNode) pushBuild(version string, labels map[string]string, files ...content) catalog.PackageID {
	n.t.Helper()
	return n.finish(n.openAs(api.OpenRequest{IdempotencyKey: version, Product: "app", Version: version, Labels: labels}, files...), files...)
}

// pass advances cluster time.
func (n *testNode) pass(d time.Duration) {
	n.t.Helper()
	for left := d.Milliseconds(); left > 0; left -= raftfsm.MaxTick {
		if _, err := n.leader.Propose(n.t.Context(), raftfsm.Tick{Millis: min(left, raftfsm.MaxTick), At: time.Now()}); err != nil {
			n.t.Fatal(err)
		}
	}
}

// blobBytes returns the size of all files in the directory of blobs.
func (n *testNode) blobBytes() (sum int64) {
	n.t.Helper()
	err := filepath.WalkDir(filepath.Join(n.cfg.DataDir, "blobs"), func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		fi, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil // the node deleted the file after the directory was read
		}
		if err == nil {
			sum += fi.Size()
		}
		return err
	})
	if err != nil {
		n.t.Fatal(err)
	}
	return sum
}

// TestReleaseNeedsNightly follows a release that has only the stripped program and a dwz link, through pins, plans and find.
func TestReleaseNeedsNightly(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "n1")
		n.start()
		awaitHealthy(t, n)
		ctx := t.Context()
		push := func(version string, labels map[string]string, names ...string) catalog.PackageID {
			var files []content
			for _, name := range names {
				b, err := os.ReadFile("../internal/symfile/elf/testdata/" + name)
				if err != nil {
					t.Fatal(err)
				}
				files = append(files, content{name, b})
			}
			return n.pushBuild(version, labels, files...)
		}
		nightly := push("nightly", map[string]string{catalog.LabelTransactionDate: "2011-05-17 08:30:00"}, "tiny.debug", "sup.dwz")
		release := push("1.0", map[string]string{catalog.LabelTag: "v1.0"}, "tiny.stripped", "sup.so")

		page, err := n.c.Packages(ctx, api.PackagesQuery{BuiltBefore: time.Date(2012, 1, 1, 0, 0, 0, 0, time.UTC)})
		if err != nil || len(page.Packages) != 1 || page.Packages[0].BuiltAt.Year() != 2011 {
			t.Errorf("packages built before 2012 = %+v, %v, want the nightly build of 2011", page.Packages, err)
		}
		wantError(t, "deletion of the nightly build", n.c.Delete(ctx, nightly, api.DeleteRequest{}), catalog.ErrConflict)
		if err := n.c.Unpin(ctx, nightly, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		plan, err := n.c.PlanPackages(ctx, api.PlanRequest{Change: api.ChangeDelete, Packages: []catalog.PackageID{nightly}})
		if err != nil || plan.Harmed != 1 || plan.Losses[0].Package != release || plan.Losses[0].From != nightly {
			t.Errorf("plan = %+v, %v, want a loss of the release", plan, err)
		}
		find := func(want api.Answer) {
			t.Helper()
			for _, q := range []string{"buildid/73a9d786065a824045e602818939a32deb15d8a7/executable", "buildid/8d9f2054250df54bbebc79b4945378ea12fc1e74/debuginfo"} {
				if got, err := n.explainer.FindKeys(ctx, []api.FindQuery{{Q: q}}); err != nil || got[0].Answer != want || len(got[0].Near) > 0 {
					t.Errorf("find %s = %+v, %v, want %s and no near miss", q, got, err, want)
				}
			}
		}
		find(api.AnswerServed)
		if err := n.c.Delete(ctx, nightly, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		find(api.AnswerPartial)

		if st, err := n.c.Package(ctx, release, 0); err != nil || st.Pin != "pinned by its tag v1.0" {
			t.Errorf("pin of the release = %q, %v, want its tag", st.Pin, err)
		}
		for _, err := range []error{n.c.Delete(ctx, release, api.DeleteRequest{}), n.c.Purge(ctx, release, api.DeleteRequest{})} {
			if !errors.Is(err, catalog.ErrConflict) {
				t.Errorf("deletion of the release = %v, want ErrConflict", err)
			}
		}
		if err := errors.Join(n.c.Unpin(ctx, release, api.DeleteRequest{}), n.c.Purge(ctx, release, api.DeleteRequest{})); err != nil {
			t.Errorf("purge after unpin = %v", err)
		}
	})
}
