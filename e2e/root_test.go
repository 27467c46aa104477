//go:build linux && slow

package e2e

import (
	"os"
	"testing"

	"symkeep/e2e/rig"
)

// needRoot skips the test for other users, in CI too.
func needRoot(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root, for namespaces and file systems")
	}
}

// needRig skips the test if this machine cannot run a rig. In CI it fails the test, unless the user is not root.
func needRig(t testing.TB) {
	t.Helper()
	needRoot(t)
	if err := rig.Supported(); err != nil {
		if os.Getenv("CI") != "" {
			t.Fatalf("%v, and CI must not skip", err)
		}
		t.Skip(err)
	}
}
