//go:build large

package deliver

import (
	"archive/zip"
	"bytes"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"symkeep/internal/testenv/tooltest"
)

// A sparseFile skips pages of zeros, so that a huge archive needs little disk space.
type sparseFile struct {
	file *os.File
	size int64
}

func (s *sparseFile) Write(p []byte) (int, error) {
	data := bytes.TrimLeft(p, "\x00")
	s.size += int64(len(p))
	_, err := s.file.WriteAt(bytes.TrimRight(data, "\x00"), s.size-int64(len(data)))
	return len(p), err
}

// TestZip64 exceeds the original format's limits on file size, offset and number of files. Other tools must not even warn.
func TestZip64(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "package.zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	out := &sparseFile{file: file}
	modified := time.Date(2026, 12, 31, 23, 59, 58, 0, time.UTC)
	archive := NewZipWriter(out, modified)

	const count = 66_000
	zeros := make([]byte, 0xffff)
	storedBlock := append([]byte{0, 0xff, 0xff, 0, 0}, zeros...) // RFC 1951, section 3.2.4
	add := func(name string, blocks int) {
		e := zipEntry{method: zipMethodDeflate, name: name, size: uint64(blocks) * uint64(len(zeros)), dataSize: uint64(blocks)*uint64(len(storedBlock)) + 2}
		var parts []io.Reader
		for range blocks {
			e.crc32 = crc32.Update(e.crc32, crc32.IEEETable, zeros)
			parts = append(parts, bytes.NewReader(storedBlock))
		}
		parts = append(parts, strings.NewReader("\x03\x00")) // empty final block
		if err := archive.addEntry(e, io.MultiReader(parts...)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range count {
		add(strconv.Itoa(i), 0)
	}
	add("large", count)
	add("last", 1)
	if err := archive.Finish(); err != nil {
		t.Fatal(err)
	}
	file.Truncate(out.size)

	r, err := zip.NewReader(file, out.size)
	if err != nil || len(r.File) != count+2 || !r.File[0].Modified.Equal(modified) {
		t.Fatalf("archive/zip does not find %d files from %s: %v", count+2, modified, err)
	}
	for tool, verb := range map[string]string{"unzip": "-tq", "7z": "t"} {
		output, err := exec.Command(tooltest.Need(t, tool), verb, file.Name()).CombinedOutput()
		if err != nil || strings.Contains(strings.ToLower(string(output)), "warning") {
			t.Errorf("%s: %v\n%.2000s", tool, err, output)
		}
	}
}
