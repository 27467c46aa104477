package partstest

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A File is one file of a package.
type File struct {
	Path  string
	Bytes []byte
}

// Digest returns the SHA-256 of the file.
func (f File) Digest() catalog.Digest { return catalog.Digest(sha256.Sum256(f.Bytes)) }

// Entry returns the file as a push lists it.
func (f File) Entry() api.FileEntry {
	return api.FileEntry{Path: f.Path, Size: int64(len(f.Bytes)), SHA256: f.Digest()}
}

// Breakpad makes a valid symbol file of about size bytes that differs by seed.
func Breakpad(seed uint64, size int) File {
	rnd := rand.New(rand.NewPCG(seed, 1))
	name := fmt.Sprintf("lib%d.so", seed)
	var b bytes.Buffer
	fmt.Fprintf(&b, "MODULE Linux x86_64 %016X%016X0 %s\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n", rnd.Uint64(), rnd.Uint64(), name)
	for at := 0x2000; b.Len() < size; at += 16 {
		fmt.Fprintf(&b, "PUBLIC %x 0 f%x%x\n", at, rnd.Uint64(), rnd.Uint64())
	}
	return File{Path: name + ".sym", Bytes: b.Bytes()}
}

// Lookup is the path at which a debugger asks for the file.
func (f File) Lookup() string {
	fields := strings.Fields(string(f.Bytes[:bytes.IndexByte(f.Bytes, '\n')]))
	return "/" + fields[4] + "/" + fields[3] + "/" + f.Path
}

// TinyELF returns a form of the test library. With otherCode, it has the same build ID but different instructions.
func TinyELF(t *testing.T, name string, otherCode bool) File {
	t.Helper()
	data, err := os.ReadFile(RepositoryPath("internal/symfile/elf/testdata/" + name))
	if err != nil {
		t.Fatal(err)
	}
	f, err := elf.NewFile(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	if text := f.Section(".text"); otherCode && text.Type == elf.SHT_PROGBITS {
		data[text.Offset] ^= 0xff
	}
	return File{Path: name, Bytes: data}
}

// LargeELF returns a form of the test library that is padded to size bytes, and its debuginfod path. The padding is half as large
// when it is compressed. The seed decides it, and the build ID.
func LargeELF(t *testing.T, name string, seed uint64, size int) (_ File, lookup string) {
	t.Helper()
	f := TinyELF(t, name, false)
	parsed, err := elf.NewFile(bytes.NewReader(f.Bytes))
	if err != nil {
		t.Fatal(err)
	}
	const noteHeader = 16
	note := parsed.Section(".note.gnu.build-id")
	id := f.Bytes[note.Offset+noteHeader : note.Offset+note.Size]
	binary.LittleEndian.PutUint64(id, seed)
	for rnd := rand.New(rand.NewPCG(seed, 2)); len(f.Bytes) < size; {
		f.Bytes = fmt.Appendf(f.Bytes, "symbol_%016x\x00", rnd.Uint64())
	}
	f.Bytes = f.Bytes[:size]
	return f, fmt.Sprintf("/buildid/%x/debuginfo", id)
}

// ArchiveOf packs files into a zip.
func ArchiveOf(t *testing.T, files ...File) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, f := range files {
		w, err := z.Create(f.Path)
		if err == nil {
			_, err = w.Write(f.Bytes)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// RepositoryPath returns the path of a file in the repository, from the directory of any package.
func RepositoryPath(path string) string {
	dir, _ := os.Getwd()
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	return filepath.Join(dir, path)
}
