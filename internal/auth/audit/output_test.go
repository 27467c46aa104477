package audit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestMoved writes to a new file after somebody moved the old one.
func TestMoved(t *testing.T) {
	o := &output{path: filepath.Join(t.TempDir(), "audit.log"), limit: maxBytes}
	defer o.close()
	if err := o.write([]byte("1\n")); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(o.path, o.path+".old"); err != nil {
		t.Skip(err) // Windows moves no open file
	}
	if err := o.write([]byte("2\n")); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(o.path); string(b) != "2\n" {
		t.Errorf("new file = %q, %v, want the second line", b, err)
	}
}

// TestRotate keeps the newest lines in a bounded number of files.
func TestRotate(t *testing.T) {
	o := &output{path: filepath.Join(t.TempDir(), "audit.log"), limit: 10}
	for _, line := range []string{"1234\n", "5678\n", "b\n", "c67890123456\n", "d\n", "e67890\n", "f67890\n", "g67890\n"} {
		if err := o.write([]byte(line)); err != nil {
			t.Fatal(err)
		}
	}
	o.close()
	files, err := filepath.Glob(o.path + "*")
	if err != nil || len(files) != maxFiles {
		t.Errorf("files = %v, %v, want %d", files, err, maxFiles)
	}
	var all []string
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, string(b))
	}
	if got, want := strings.Join(all, "|"), "g67890\n|f67890\n|d\ne67890\n|c67890123456\n|b\n"; got != want {
		t.Errorf("files = %q, want %q", got, want)
	}
}

// TestRotateAgain has the files that a rotation leaves if it fails at the newest one.
func TestRotateAgain(t *testing.T) {
	o := &output{path: filepath.Join(t.TempDir(), "audit.log")}
	for _, suffix := range []string{"", ".2", ".3", ".4"} {
		if err := os.WriteFile(o.path+suffix, []byte(suffix), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	err := o.rotate()
	if oldest, _ := os.ReadFile(o.path + ".4"); err != nil || string(oldest) != ".4" {
		t.Errorf("rotate = %v, and the oldest file has %q, want it unchanged", err, oldest)
	}
}
