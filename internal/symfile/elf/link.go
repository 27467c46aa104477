package elf

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"symkeep/internal/symfile"
	"symkeep/internal/symid"
)

// A DebugLink names the file that holds the debug information, and the CRC-32
// (IEEE polynomial) of all its bytes.
type DebugLink struct {
	Name string
	CRC  uint32
}

// An AltLink names the common file that dwz moved shared DWARF to. The name may
// be a path.
type AltLink struct {
	Name    string
	BuildID symid.BuildID
	DWARF5  bool // in the form of DWARF 5, not in that of GNU
}

const maxLink = 8 << 10 // bytes

// DebugLink returns the content of .gnu_debuglink, or nil if there is none. A section that
// holds more than one name was joined from those of the linker's inputs, such as Scrt1.o and
// crti.o: none of them is about this file. Errors wrap ErrLink.
func (f *File) DebugLink() (*DebugLink, error) {
	s := f.content(".gnu_debuglink")
	if s == nil {
		return nil, nil
	}
	b, err := f.whole(s, maxLink, ErrLink)
	if err != nil {
		return nil, err
	}
	n := bytes.IndexByte(b, 0)
	crcOff := int(alignUp(uint64(n+1), 4))
	if n <= 0 || crcOff+4 > len(b) {
		return nil, linkError(s, fmt.Sprintf("%d bytes without a name and checksum", len(b)), "a name, padding and a 4-byte checksum")
	}
	if len(bytes.Trim(b[crcOff+4:], "\x00")) > 0 {
		return nil, nil
	}
	return &DebugLink{Name: string(b[:n]), CRC: f.Order.Uint32(b[crcOff:])}, nil
}

// AltLink returns what .gnu_debugaltlink or .debug_sup says, or nil if the file refers to
// no common one. Errors wrap ErrLink, ErrTruncated or ErrCompressed.
func (f *File) AltLink() (*AltLink, error) {
	s := f.content(".gnu_debugaltlink")
	if s == nil {
		link, common, err := f.supplement()
		if common {
			link = nil
		}
		return link, err
	}
	b, err := f.whole(s, maxLink, ErrLink)
	if err != nil {
		return nil, err
	}
	n := bytes.IndexByte(b, 0)
	if n <= 0 || n+1 >= len(b) || len(b)-n-1 > maxBuildID {
		return nil, linkError(s, fmt.Sprintf("%d bytes without a name and build ID", len(b)), "a name and a build ID")
	}
	return &AltLink{Name: string(b[:n]), BuildID: symid.BuildID(b[n+1:])}, nil
}

// supplement reads .debug_sup, which is in both files: the common one has no name there,
// and its own id. DWARF 5, section 7.3.6.
func (f *File) supplement() (link *AltLink, common bool, err error) {
	s := f.content(".debug_sup")
	if s == nil {
		return nil, false, nil
	}
	r, _, err := f.Open(s)
	if err != nil {
		return nil, false, err
	}
	defer r.Close()
	b, err := io.ReadAll(io.LimitReader(r, maxLink))
	if err != nil {
		return nil, false, err
	}
	if len(b) < 3 || f.Order.Uint16(b) != 5 || b[2] > 1 {
		return nil, false, linkError(s, fmt.Sprintf("header % x", b[:min(len(b), 3)]), "version 5 followed by a flag of 0 or 1")
	}
	name, id, _ := bytes.Cut(b[3:], []byte{0})
	n, used := binary.Uvarint(id)
	if used <= 0 || n == 0 || n > maxBuildID || n > uint64(len(id)-used) {
		return nil, false, linkError(s, fmt.Sprintf("%d bytes without a name and checksum", len(b)), "a name and a checksum")
	}
	return &AltLink{string(name), symid.BuildID(id[used:][:n]), true}, b[2] == 1, nil
}

func linkError(s *Section, found, want string) error {
	return &symfile.FormatError{Off: int64(s.Offset), What: "section " + s.Name, Found: found, Want: want, Kind: ErrLink}
}
