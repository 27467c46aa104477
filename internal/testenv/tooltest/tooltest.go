// Package tooltest finds the programs that tests run. It installs nothing. Only tests import it.
package tooltest

import (
	"os"
	"os/exec"
	"testing"
)

// Need returns the path of a program on the PATH or in /usr/sbin. If the program is missing, Need skips the test. If the
// variable CI is set, it fails the test instead.
func Need(t testing.TB, name string) string {
	t.Helper()
	for _, file := range []string{name, "/usr/sbin/" + name} {
		if path, err := exec.LookPath(file); err == nil {
			return path
		}
	}
	if os.Getenv("CI") != "" {
		t.Fatalf("%s is not installed, and CI must not skip: `make needs` installs it", name)
	}
	t.Skipf("%s is not installed: `make needs` installs it", name)
	return ""
}
