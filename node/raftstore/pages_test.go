package raftstore

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
)

// TestCheckPagesLeavesNoLock expects that the log can be opened at once after the check, although child processes start
// meanwhile. A child shares the open files of its parent, and their locks, until its program is loaded.
func TestCheckPagesLeavesNoLock(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var children sync.WaitGroup
	t.Cleanup(children.Wait)
	children.Go(func() {
		for t.Context().Err() == nil {
			child := exec.CommandContext(t.Context(), program, "-test.run=^$")
			if child.Start() == nil {
				_ = child.Process.Kill() // only its start matters
				_ = child.Wait()
			}
		}
	})
	path := filepath.Join(t.TempDir(), logFile)
	for i := range 2000 {
		if err := checkPages(path); err != nil {
			t.Fatal(err)
		}
		db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: time.Nanosecond, NoSync: true})
		if err != nil {
			t.Fatalf("open after check %d: %v", i, err)
		}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
