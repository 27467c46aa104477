package localpath_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"symkeep/internal/sys/localpath"
)

func TestReal(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	want, link := filepath.Join(dir, "disk/build/out"), filepath.Join(dir, "link")
	if err := errors.Join(err, os.MkdirAll(want, 0o755), os.Symlink("disk/build", link)); err != nil {
		t.Fatal(err)
	}
	t.Chdir(link)
	for _, path := range []string{want, link + "/out", "out/", "../build/out", link + "/../build/out"} {
		if got, err := localpath.Real(path); got != want {
			t.Errorf("Real(%q) = %q, %v, want %q", path, got, err, want)
		}
	}
	if _, err := localpath.Real("missing"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Real of a missing file = %v, want ErrNotExist", err)
	}
}
