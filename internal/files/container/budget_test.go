package container_test

import (
	"archive/tar"
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"symkeep/internal/files/container"
)

// TestDeclaredSize expects that the size in a header is enough to refuse a member. The archive ends after the header.
func TestDeclaredSize(t *testing.T) {
	var b bytes.Buffer
	if err := tar.NewWriter(&b).WriteHeader(&tar.Header{Name: "a.pdb", Size: 300 << 30}); err != nil {
		t.Fatal(err)
	}
	var over *container.LimitError
	if _, err := walk("a.tar", b.Bytes(), container.DefaultLimits()); !errors.As(err, &over) || over.Found != 300<<30 {
		t.Errorf("Walk = %v, want an error with the size of the member", err)
	}
}

// TestDeclaredDirectory expects that a zip is refused by the size of its directory, which here has only zeros.
func TestDeclaredDirectory(t *testing.T) {
	const size = 33 << 20
	le := binary.LittleEndian
	b := append([]byte("PK\x03\x04"), make([]byte, size)...)
	end := append([]byte("PK\x05\x06"), make([]byte, 18)...)
	le.PutUint32(end[12:], size)
	record, locator := append([]byte("PK\x06\x06"), make([]byte, 52)...), append([]byte("PK\x06\x07"), make([]byte, 16)...)
	le.PutUint64(record[40:], size+1)
	le.PutUint64(locator[8:], uint64(len(b)))
	for want, tail := range map[int64][]byte{size: end, size + 1: slices.Concat(record, locator, end)} {
		var over *container.LimitError
		if _, err := walk("a.zip", slices.Concat(b, tail), container.DefaultLimits()); !errors.As(err, &over) || over.Found != want {
			t.Errorf("Walk = %v, want an error with the size %d", err, want)
		}
	}
}
