package deliver_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/symfile"
)

func TestDownloadWaitsForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, largeFile(), options{})
		release := w.HoldMemory(0)
		if _, err := w.begin(request{}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("a download without memory = %v, want ErrUnavailable", err)
		}
		time.AfterFunc(time.Second, release)
		w.mustDownload(request{})
	})
}

// TestSecondaryLeavesMemory checks that both stores use one budget, of which the secondary one cannot take the last part.
func TestSecondaryLeavesMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, largeFile(), options{memory: 24 << 20})
		defer w.HoldMemory(2 * deliver.BufferSize)()
		w.mustDownload(request{})
		primary := w.Store
		w.Store = primary.Secondary(w.blobs)
		if _, err := w.begin(request{}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("a secondary download with the last memory = %v, want ErrUnavailable", err)
		}
	})
}

// elfFile returns an ELF file with one section. Its section headers are at the end.
func elfFile(name string, content []byte) []byte {
	le, head := binary.LittleEndian, make([]byte, 64)
	names := "\x00" + name + "\x00.shstrtab\x00"
	copy(head, "\x7fELF\x02\x01\x01")
	le.PutUint16(head[16:], 3)  // ET_DYN
	le.PutUint16(head[18:], 62) // x86-64
	le.PutUint32(head[20:], 1)
	le.PutUint64(head[40:], uint64(64+len(content)+len(names)))
	le.PutUint16(head[52:], 64)
	le.PutUint16(head[58:], 64)
	le.PutUint16(head[60:], 3)
	le.PutUint16(head[62:], 2)
	table := make([]byte, 3*64)
	section := func(i, name, kind, off, size int) {
		h := table[i*64:]
		le.PutUint32(h, uint32(name))
		le.PutUint32(h[4:], uint32(kind))
		le.PutUint64(h[24:], uint64(off))
		le.PutUint64(h[32:], uint64(size))
	}
	section(1, 1, 1, 64, len(content))
	section(2, 2+len(name), 3, 64+len(content), len(names))
	return bytes.Join([][]byte{head, content, []byte(names), table}, nil)
}

func TestSections(t *testing.T) {
	info := noise(3 << 20)
	file := pack(elfFile(".debug_info", info))
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, file, options{})
		release := w.HoldMemory(0)
		if _, err := w.OpenSection(file.digest, ".debug_info", soon()); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("without memory: %v, want ErrUnavailable", err)
		}
		release()
		a, err := w.OpenSection(file.digest, ".debug_info", soon())
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		body, err := a.Body(soon(), deliver.Span{N: a.Size}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer body.Close()
		if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, info) {
			t.Errorf("section: %d bytes, %v; want %d", len(got), err, len(info))
		}
		if _, err := w.OpenSection(file.digest, ".nope", soon()); !errors.Is(err, deliver.ErrNoForm) {
			t.Errorf("a section that is not there: %v, want ErrNoForm", err)
		}
	})
}

// TestFailedSearchIsNoMiss checks that a read error is not mistaken for a file in another format, which would cause a 404.
func TestFailedSearchIsNoMiss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, largeFile(), options{remote: true})
		err := w.Search(w.file.digest, soon(), func(r io.ReaderAt, size int64) error {
			w.blobs.down.Store(true)
			r.ReadAt(make([]byte, 1), size-1)
			return &symfile.FormatError{}
		})
		if !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("Search = %v, want ErrUnavailable", err)
		}
	})
}

// TestGzipContainer downloads a file in the form that files above 2 GiB have.
func TestGzipContainer(t *testing.T) {
	raw, rawErr := os.ReadFile("../../store/cab/testdata/golden/v1.raw")
	packed, err := os.ReadFile("../../store/cab/testdata/golden/v1.gz")
	if err := errors.Join(rawErr, err); err != nil {
		t.Fatal(err)
	}
	for _, remote := range []bool{false, true} {
		w := newWorld(t, describe(raw, packed), options{remote: remote})
		for _, form := range []deliver.Form{deliver.Raw, deliver.Gzip} {
			a, err := w.Open(deliver.Variant{Digest: w.file.digest, Form: form}, time.Now().Add(time.Hour))
			if err != nil || !bytes.Equal(a.Data, w.file.forms[form]) {
				t.Errorf("form %d, remote %t: %v, or wrong bytes", form, remote, err)
			}
		}
		if _, err := w.begin(request{form: deliver.Cabinet}); !errors.Is(err, deliver.ErrNoForm) {
			t.Errorf("the cabinet of a gz container = %v, want ErrNoForm", err)
		}
	}
}

func TestEraseDropsAnswers(t *testing.T) {
	w := newWorld(t, pack([]byte("secret")), options{})
	d := w.file.digest
	open := func() error {
		_, err := w.Open(deliver.Variant{Digest: d, Form: deliver.Raw}, time.Now().Add(time.Hour))
		return err
	}
	if err := open(); err != nil {
		t.Fatal(err)
	}
	w.blobs.down.Store(true)
	if w.Erase(func(other catalog.Digest) bool { return other != d }); open() != nil {
		t.Error("Erase of other blobs dropped the answer")
	}
	if w.Erase(func(other catalog.Digest) bool { return other == d }); open() == nil {
		t.Error("the answer is still in memory after Erase")
	}
}
