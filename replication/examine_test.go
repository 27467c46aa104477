package replication_test

import (
	"os"
	"sync/atomic"
	"testing"

	"symkeep/internal/store/blobstore"
)

// An interruptedDisk runs a function once, after the next blob has been opened.
type interruptedDisk struct {
	blobstore.OS
	afterOpen atomic.Pointer[func()]
}

func (d *interruptedDisk) Open(path string) (*os.File, error) {
	f, err := d.OS.Open(path)
	if run := d.afterOpen.Swap(nil); run != nil {
		(*run)()
	}
	return f, err
}

// TestRepairDuringVerification expects that a repaired replica stays in service, although the verification of the damaged one ends later.
func TestRepairDuringVerification(t *testing.T) {
	t.Parallel()
	c, disk := newCluster(t, 1), new(interruptedDisk)
	a := c.add(0, options{store: func(s *blobstore.Config) { s.FS = disk }})
	content := raw(1, 1000)
	e := a.push("a", content)
	a.damage(e.Digest)
	a.r.Suspect(e.Digest, os.ErrInvalid)
	disk.afterOpen.Store(new(func() {
		if err := a.store.Quarantine(e.Digest, "damaged"); err != nil {
			t.Fatal(err)
		}
		a.stage("a", content)
	}))

	if _, err := a.r.Pull(t.Context(), wanted(e), nil); err != nil {
		t.Errorf("Pull of the repaired replica: %v", err)
	}
	if n := quarantined(a, e.Digest); n != 2 {
		t.Errorf("%d files are in quarantine, want only the damaged copy and its reason", n)
	}
	c.honest(e.Digest)
}
