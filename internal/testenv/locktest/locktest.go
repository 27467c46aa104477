// Package locktest checks that locks on files end when they should.
package locktest

import (
	"context"
	"os"
	"os/exec"
	"sync"
	"testing"

	"symkeep/internal/sys/lockfile"
)

// rounds is enough to meet many starting children.
const rounds = 1000

// LeavesNone calls use many times while child processes start, and expects that path can be locked right after each call.
// Package lockfile explains why the children matter.
func LeavesNone(t *testing.T, path string, use func() error) {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var children sync.WaitGroup
	defer children.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	children.Go(func() {
		for ctx.Err() == nil {
			child := exec.CommandContext(ctx, program, "-test.run=^$")
			if child.Start() == nil {
				_ = child.Process.Kill() // only its start matters
				_ = child.Wait()
			}
		}
	})
	for i := range rounds {
		if err := use(); err != nil {
			t.Fatalf("call %d: %v", i, err)
		}
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		taken := lockfile.Taken(lockfile.Lock(f))
		if err := lockfile.Close(f); err != nil || taken {
			t.Fatalf("after call %d: %s is locked: %t, %v, want no lock", i, path, taken, err)
		}
	}
}
