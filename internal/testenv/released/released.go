// Package released gives tests the data that each release of symkeep has stored. Every later version must open it whole.
// testdata/README.md describes the archives.
package released

import (
	"archive/tar"
	"bytes"
	"embed"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"
)

//go:embed testdata/*.tar.zst testdata/deletions.txt
var testdata embed.FS

// A Release describes the archive of one released version.
type Release struct {
	Commit string
	Level  int      // the feature level of its cluster
	Nodes  []string // the members; the last one may lag behind
	Backup string   // the path of a backup file in the archive, if it has one
}

var threeNodes = []string{"n1", "n2", "n3"}

// All lists the releases, oldest first.
var All = []Release{
	{"08e4caf", 4, []string{"r1", "r2", "r3"}, ""},
	{"f2d3f28", 7, []string{"s1", "s2", "s3"}, "backup/all.bak"},
	{"424772a", 9, []string{"s1", "s2", "s3"}, "backup/all.bak"},
	{"a2a8f5d", 12, threeNodes, "backup/all.bak"},
	{"97f28d6", 14, threeNodes, ""},
	{"2f25d8b", 16, threeNodes, "backup/catalog.bak"},
	{"3a8b208", 17, threeNodes, "backup/catalog.bak"},
	{"63f7b05", 18, threeNodes, "backup/catalog.bak"},
	{"7b5519f", 19, threeNodes, "backup/catalog.bak"},
	{"0349481", 20, threeNodes, "backup/catalog.bak"},
}

// Data is a copy of the files of a release, which a test may change.
type Data struct {
	Release
	t   testing.TB
	dir string
}

// Unpack extracts the archive of a release into an existing directory.
func (r Release) Unpack(t testing.TB, dir string) Data {
	t.Helper()
	if err := extract("testdata/data-"+r.Commit+".tar.zst", dir); err != nil {
		t.Fatalf("release %s: %v", r.Commit, err)
	}
	return Data{r, t, dir}
}

// Path returns the path of a file of the archive, such as nodes/n1.
func (d Data) Path(elems ...string) string { return filepath.Join(d.dir, filepath.Join(elems...)) }

// Has reports whether the archive contains a file or directory.
func (d Data) Has(name string) bool {
	_, err := os.Stat(d.Path(name))
	return err == nil
}

func extract(archive, dir string) error {
	packed, err := testdata.ReadFile(archive)
	if err != nil {
		return err
	}
	z, err := zstd.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	defer z.Close()
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for entries := tar.NewReader(z); ; {
		h, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case h.Typeflag == tar.TypeDir:
			err = root.MkdirAll(filepath.Clean(h.Name), h.FileInfo().Mode().Perm())
		case h.Typeflag == tar.TypeLink:
			err = root.Link(h.Linkname, h.Name)
		default:
			err = writeSparse(root, h, entries)
		}
		if err != nil {
			return err
		}
	}
}

// writeSparse skips blocks of zeros, because each catalog has 16 MiB of them.
func writeSparse(root *os.Root, h *tar.Header, content io.Reader) (err error) {
	f, err := root.OpenFile(h.Name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, h.FileInfo().Mode().Perm())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	const blockSize = 256 << 10
	buffer, zeros := make([]byte, min(h.Size, blockSize)), make([]byte, min(h.Size, blockSize))
	for offset := int64(0); offset < h.Size; offset += blockSize {
		block := buffer[:min(h.Size-offset, blockSize)]
		if _, err := io.ReadFull(content, block); err != nil {
			return err
		}
		if bytes.Equal(block, zeros[:len(block)]) {
			continue
		}
		if _, err := f.WriteAt(block, offset); err != nil {
			return err
		}
	}
	return f.Truncate(h.Size)
}
