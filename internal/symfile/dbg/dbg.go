// Package dbg reads the header of a .dbg file: the debug information of an image
// that was split off before PDBs were common. Its key is that of the image.
//
// It judges nothing and reads only headers. Functions are safe for concurrent use.
//
// Source: IMAGE_SEPARATE_DEBUG_HEADER of winnt.h; "Windows NT debug format" in the
// PE specification of 1996, section on .DBG files.
package dbg

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"symkeep/internal/symfile"
	"symkeep/internal/symid"
)

// ErrHeader is wrapped by every error about the file's bytes.
var ErrHeader = errors.New("corrupt .dbg header")

const (
	headerLen  = 48
	sectionLen = 40
)

// A File is what the header of a .dbg file tells.
type File struct {
	Machine uint16
	ID      symid.CodeID // of the image
}

// Parse reads the header of r, which holds size bytes. The section table, exported names and
// debug directory that it announces must fit. Errors wrap ErrHeader.
func Parse(r io.ReaderAt, size int64) (*File, error) {
	b, err := symfile.Read(r, size, 0, headerLen, "header", ErrHeader)
	if err != nil {
		return nil, err
	}
	le := binary.LittleEndian
	if m := le.Uint16(b); m != 0x4944 {
		return nil, damaged(0, "magic", fmt.Sprintf("%#04x", m), "0x4944")
	}
	f := &File{Machine: le.Uint16(b[4:]), ID: symid.CodeID{Timestamp: le.Uint32(b[8:]), ImageSize: le.Uint32(b[20:])}}
	sections, names, directory := int64(le.Uint32(b[24:])), int64(le.Uint32(b[28:])), int64(le.Uint32(b[32:]))
	if end := headerLen + sections*sectionLen + names + directory; end > size {
		return nil, damaged(headerLen, "section table, names and debug directory", fmt.Sprintf("end offset %#x", end),
			fmt.Sprintf("at most the file size %#x", size))
	}
	return f, nil
}

// Arch returns the name of the machine. Unknown numbers print as hex.
func (f *File) Arch() string {
	if name, ok := symfile.COFFArch(f.Machine); ok {
		return name
	}
	return fmt.Sprintf("%#x", f.Machine)
}

func damaged(off int64, what, found, want string) error {
	return &symfile.FormatError{Off: off, What: what, Found: found, Want: want, Kind: ErrHeader}
}
