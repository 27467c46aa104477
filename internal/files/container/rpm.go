package container

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"sync"

	"symkeep/internal/symfile"
)

// Layout of an RPM package (rpm.org, "Package format", version 3, 4 and 6): a lead,
// two header structures, of which the first is padded to 8 bytes, and a cpio
// archive, compressed as a rule.
const (
	rpmLead      = 96
	rpmHead      = 16 // before the index of a header structure
	rpmIndex     = 16 // one index entry
	rpmMaxHeader = 256 << 20
)

func (w *walk) rpm() error {
	signatureEnd, err := w.rpmHeader(rpmLead)
	if err != nil {
		return w.fault("%s: %v", w.name, err)
	}
	start := (signatureEnd + 7) &^ 7
	off, err := w.rpmHeader(start)
	if err != nil {
		return w.fault("%s: %v", w.name, err)
	}
	if off >= w.size {
		return damaged("%s: rpm: the file ends at %d, before its payload starts at %d", w.name, w.size, off)
	}
	f, err := symfile.Sniff(io.NewSectionReader(w.in, off, w.size-off), w.size-off)
	if err != nil {
		return w.fault("%s: %v", w.name, err)
	}
	files := sync.OnceValues(func() (*rpmFiles, error) { return w.readRPMFiles(start, off) })
	payload := func(r *bufio.Reader) error { return w.cpio(r, files) }
	r := w.section(off)
	switch f {
	case symfile.Gzip, symfile.XZ, symfile.Zstd, symfile.Bzip2:
		return w.decompress(f, r, payload)
	}
	head := make([]byte, min(6, w.size-off))
	if _, err := io.ReadFull(io.NewSectionReader(w.in, off, w.size-off), head); err != nil {
		return w.fault("%s: %v", w.name, err)
	}
	switch {
	case strings.HasPrefix(string(head), "0707"):
		return payload(bufio.NewReaderSize(r, 64<<10))
	case strings.HasPrefix(string(head), lzmaStart):
		return w.decompressLZMA(r, payload)
	}
	return unsupported("%s: rpm: payload at %#x starts with % x, expected a cpio archive compressed with gzip, xz, lzma, zstd or bzip2", w.name, off, head)
}

// rpmHeader returns the offset after the header structure at off.
func (w *walk) rpmHeader(off int64) (int64, error) {
	b, err := symfile.Read(w.in, w.size, off, rpmHead, "rpm header", ErrDamaged)
	if err != nil {
		return 0, err
	}
	n, store := int64(binary.BigEndian.Uint32(b[8:])), int64(binary.BigEndian.Uint32(b[12:]))
	if string(b[:3]) != "\x8e\xad\xe8" || n > rpmMaxHeader/rpmIndex || store > rpmMaxHeader {
		return 0, damaged("rpm: invalid header at %#x: magic % x, %d entries, %d bytes", off, b[:3], n, store)
	}
	return off + rpmHead + n*rpmIndex + store, nil
}

// Layout of a member of a cpio archive in "newc" form (cpio(5)): 13 numbers of 8
// hex digits behind 6 of magic.
const (
	cpioHead    = 110
	cpioTrailer = "TRAILER!!!"
	cpioMaxName = 4096
	cpioRegular = 0o100000
	cpioSymlink = 0o120000
	cpioType    = 0o170000
)

// cpio visits the members of a payload. It calls files only if the payload is stripped.
func (w *walk) cpio(r *bufio.Reader, files func() (*rpmFiles, error)) error {
	w.links = true
	var links []cpioHeader
	for n := 0; ; n++ {
		h, err := readCPIO(r, files)
		if err != nil {
			return w.fault("%s: cpio member %d: %v", w.name, n, err)
		}
		if h.name == cpioTrailer {
			return nil
		}
		body := &io.LimitedReader{R: r, N: h.size}
		if h.mode&cpioType == cpioRegular {
			if links, err = w.cpioFile(h, body, links); err != nil {
				return err
			}
		}
		if err := skip(r, body.N+(-h.size&3)); err != nil {
			return w.fault("%s: cpio member %q: %v", w.name, h.name, err)
		}
	}
}

// cpioFile visits a regular file. One with several names is as many members, one behind
// the other, and only the last has the bytes. links are those before h without; the result
// is those that wait still.
func (w *walk) cpioFile(h cpioHeader, r io.Reader, links []cpioHeader) ([]cpioHeader, error) {
	if len(links) > 0 && links[0].inode != h.inode {
		links = nil // an empty file
	}
	if h.links > 1 && h.size == 0 {
		return append(links, h), errors.Join(w.budget.member(), w.budget.Name(h.name))
	}
	err := w.member(h.name, h.size, r)
	for _, l := range links {
		if err == nil {
			err = w.link(l.name, h.name)
		}
	}
	return nil, err
}

type cpioHeader struct {
	inode, mode, links uint32
	size               int64
	name               string
}

func readCPIO(r *bufio.Reader, files func() (*rpmFiles, error)) (h cpioHeader, err error) {
	var b [cpioHead]byte
	if _, err := io.ReadFull(r, b[:14]); err != nil {
		return h, damaged("header: %v", err)
	}
	switch magic := string(b[:6]); magic {
	case "070701", "070702":
	case cpioStripped:
		return readStripped(r, b[6:14], files)
	default:
		return h, damaged("magic: found %q, expected 070701", magic)
	}
	if _, err := io.ReadFull(r, b[14:]); err != nil {
		return h, damaged("header: %v", err)
	}
	var fields [13]uint32
	for i := range fields {
		v, ok := hex8(b[6+8*i:])
		if !ok {
			return h, damaged("header: found %q, expected 8 hex digits", b[6+8*i:14+8*i])
		}
		fields[i] = v
	}
	h.inode, h.mode, h.links, h.size = fields[0], fields[1], fields[4], int64(fields[6])
	n := int64(fields[11])
	if n < 1 || n > cpioMaxName {
		return h, damaged("header: invalid name length %d", n)
	}
	name := make([]byte, n)
	if _, err := io.ReadFull(r, name); err != nil {
		return h, damaged("name: %v", err)
	}
	h.name = strings.TrimRight(string(name), "\x00")
	return h, skip(r, -(cpioHead+n)&3)
}

// readStripped continues after the index of a stripped member.
func readStripped(r *bufio.Reader, digits []byte, files func() (*rpmFiles, error)) (cpioHeader, error) {
	index, ok := hex8(digits)
	if !ok {
		return cpioHeader{}, damaged("header: found %q, expected 8 hex digits", digits)
	}
	list, err := files()
	if err != nil {
		return cpioHeader{}, err
	}
	if err := skip(r, 2); err != nil { // padding
		return cpioHeader{}, err
	}
	return list.member(index)
}

func hex8(b []byte) (v uint32, ok bool) {
	for _, c := range b[:8] {
		switch {
		case c >= '0' && c <= '9':
			v = v<<4 | uint32(c-'0')
		case c >= 'a' && c <= 'f':
			v = v<<4 | uint32(c-'a'+10)
		case c >= 'A' && c <= 'F':
			v = v<<4 | uint32(c-'A'+10)
		default:
			return 0, false
		}
	}
	return v, true
}

// skip passes over n bytes.
func skip(r io.Reader, n int64) error {
	m, err := io.CopyN(io.Discard, r, n)
	if err == io.EOF {
		return damaged("ends after %d of %d bytes", m, n)
	}
	return err
}
