package upstream

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
)

var (
	vendor = folderOf(catalog.Upstream{Name: "vendor-sdk", URL: "https://symbols.example.org", Protocol: catalog.ProtocolSymSrv})
	other  = folderOf(catalog.Upstream{Name: "other"})
)

const fileBytes = 40 << 10 // the packed file has a few more

// addFile adds an incompressible file that was fetched at a time that grows with n.
func addFile(t *testing.T, c *cache, folder string, n byte) error {
	t.Helper()
	raw := make([]byte, fileBytes)
	rand.NewChaCha8([32]byte{n}).Read(raw)
	f, err := os.Create(filepath.Join(t.TempDir(), "packed"))
	if err != nil {
		t.Fatal(err)
	}
	w, err := cab.NewWriter(f, cab.Options{RawSize: fileBytes, Name: "a.pdb"})
	if err == nil {
		w.Write(raw)
		_, err = w.Close()
	}
	if err := errors.Join(err, f.Close(), os.Chtimes(f.Name(), time.Time{}, time.Unix(1e9+int64(n), 0))); err != nil {
		t.Fatal(err)
	}
	return c.add(folder, fileID{n}, f.Name())
}

func mustOpen(t *testing.T, dir string, files int64) *cache {
	t.Helper()
	c, err := openCache(dir, files*(fileBytes+1024))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// wantFiles checks the entries and the disk, without counting as a use.
func wantFiles(t *testing.T, when string, c *cache, want ...byte) {
	t.Helper()
	onDisk, _ := filepath.Glob(filepath.Join(c.dir, "*", "*-*"))
	if len(c.entries) != len(want) || len(onDisk) != len(want) || c.Bytes()/fileBytes != int64(len(want)) {
		t.Fatalf("%s: %d entries of %d bytes and %d files, want %v", when, len(c.entries), c.Bytes(), len(onDisk), want)
	}
	for _, n := range want {
		if c.entries[fileID{n}] == nil {
			t.Fatalf("%s: file %d is missing, want %v", when, n, want)
		}
	}
}

func TestCache(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "upstream")
	if err := addFile(t, mustOpen(t, dir, 0), vendor, 1); err == nil {
		t.Error("a file larger than the cache was added")
	}
	c := mustOpen(t, dir, 4)
	add := func(folder string, n byte) {
		t.Helper()
		if err := addFile(t, c, folder, n); err != nil {
			t.Fatal(err)
		}
	}
	for n := range byte(4) {
		add(vendor, n)
	}
	c.get(fileID{0})
	add(vendor, 4)
	wantFiles(t, "above the limit", c, 0, 2, 3, 4)
	add(vendor, 4)
	add(other, 3)
	wantFiles(t, "after replacing files", c, 0, 2, 3, 4)

	os.WriteFile(filepath.Join(dir, vendor, "notes.txt"), nil, 0o600)
	c = mustOpen(t, dir, 3)
	wantFiles(t, "after a start with a lower limit", c, 2, 3, 4)
	if e := c.get(fileID{4}); e.Upstream != "vendor-sdk" || e.Fetched.Unix() != 1e9+4 {
		t.Errorf("entry after a start = %+v, want the upstream and the time of the fetch", e)
	}
	c.Shrink(1)
	wantFiles(t, "after a request for space", c, 3, 4)
	if err := c.keepOnly([]string{vendor}); err != nil {
		t.Fatal(err)
	}
	wantFiles(t, "after an upstream was removed", c, 4)

	os.RemoveAll(dir)
	if _, _, err := c.open(fileID{4}); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("open of a deleted file = %v, want ErrNotFound", err)
	}
	add(vendor, 5)
	wantFiles(t, "after the directory was deleted", c, 5)
}

// TestFolderOf pins the name of FORMAT.md, which later versions must find again.
func TestFolderOf(t *testing.T) {
	if want := "596b1e840d43dd6c-vendor-sdk"; vendor != want {
		t.Errorf("folderOf = %s, want %s", vendor, want)
	}
}

func TestBounded(t *testing.T) {
	var b bounded[int, int]
	for i := range 2*generation + 1 {
		b.put(i, i)
	}
	_, first := b.get(0)
	if v, ok := b.get(generation); first || !ok || v != generation {
		t.Errorf("has the oldest entry: %t; a younger one = %d, %t", first, v, ok)
	}
}
