package node

import (
	"errors"
	"fmt"
	"io/fs"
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
