//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// need returns the path of the first of these programs that is installed.
func need(t testing.TB, names ...string) string {
	t.Helper()
	for _, name := range names {
		for _, dir := range []string{"", "/usr/sbin/", "/sbin/"} {
			if p, err := exec.LookPath(dir + name); err == nil {
				return p
			}
		}
	}
	skipWithout(t, strings.Join(names, " or "))
	return ""
}

// needCached returns the path of something that make needs installs in the cache directory of the user.
func needCached(t testing.TB, elems ...string) string {
	t.Helper()
	dir, err := os.UserCacheDir()
	path := filepath.Join(dir, "symkeep", filepath.Join(elems...))
	if err == nil {
		_, err = os.Stat(path)
	}
	if err != nil {
		skipWithout(t, path)
	}
	return path
}

// needNPM returns the path of a file or directory in an npm package.
func needNPM(t testing.TB, path string) string {
	t.Helper()
	return needCached(t, "npm", "node_modules", path)
}

// skipWithout skips the test because a tool is missing. In CI it fails the test.
func skipWithout(t testing.TB, tool string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatalf("%s is not installed, and CI must not skip: run make needs", tool)
	}
	t.Skipf("%s is not installed: run make needs", tool)
}
