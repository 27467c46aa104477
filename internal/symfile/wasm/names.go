package wasm

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"symkeep/internal/symfile"
)

// Subsections of the name section that hold a map of names for a debugger. Core Specification 3.0,
// appendix 7.4; 7 and 9 are of the extended-name-section proposal.
const (
	namesFunctions = 1
	namesGlobals   = 7
	namesSegments  = 9
)

// CheckNames reads the name section, which LLVM reads as a whole before it opens a module. The
// names of functions, globals and data segments must fill their subsections; other subsections are
// skipped. Errors wrap ErrHeader, or are those of the reader.
func (m *Module) CheckNames() error {
	for _, s := range m.names {
		n := m.reader(s)
		for n.at < s.end {
			if err := n.subsection(s.end); err != nil {
				return err
			}
		}
	}
	return nil
}

// A sectionReader goes forward through one section.
type sectionReader struct {
	in *bufio.Reader
	at int64 // offset in the file
}

func (m *Module) reader(s section) *sectionReader {
	return &sectionReader{in: bufio.NewReaderSize(io.NewSectionReader(m.r, s.off, s.end-s.off), 32<<10), at: s.off}
}

const subsectionText = "subsection of the name section"

// header reads the kind and the size of a subsection.
func (n *sectionReader) header(end int64) (kind byte, size uint32, err error) {
	if kind, err = n.in.ReadByte(); err != nil {
		return 0, 0, err
	}
	n.at++
	size, err = n.number(subsectionText, end)
	return kind, size, err
}

// subsection reads a kind, a size and that many bytes, which have to end before end.
func (n *sectionReader) subsection(end int64) error {
	kind, size, err := n.header(end)
	if err != nil {
		return err
	}
	stop := n.at + int64(size)
	if kind != namesFunctions && kind != namesGlobals && kind != namesSegments || stop > end {
		return n.skip(subsectionText, size, end)
	}
	count, err := n.number("number of names", stop)
	for ; count > 0 && err == nil; count-- {
		_, _, err = n.name(stop)
	}
	if err == nil && n.at != stop {
		err = damaged(n.at, subsectionText, fmt.Sprintf("%d extra bytes after the names", stop-n.at), "none")
	}
	return err
}

// name reads an index and the name that belongs to it, which it cuts at symfile.MaxName.
func (n *sectionReader) name(end int64) (index uint32, name string, err error) {
	if index, err = n.number("name index", end); err != nil {
		return 0, "", err
	}
	length, err := n.number("name length", end)
	if err != nil {
		return 0, "", err
	}
	b, _ := n.in.Peek(int(min(length, symfile.MaxName))) // skip reports what is missing
	name = string(b)
	return index, name, n.skip("name", length, end)
}

// number reads an LEB128 number that ends before end.
func (n *sectionReader) number(what string, end int64) (uint32, error) {
	b, err := n.in.Peek(int(min(5, end-n.at)))
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	v, used, ok := uleb32(b)
	if !ok {
		return 0, damaged(n.at, what, fmt.Sprintf("% x", b), "a 32-bit LEB128 number")
	}
	n.at += int64(used)
	_, err = n.in.Discard(used)
	return v, err
}

func (n *sectionReader) skip(what string, size uint32, end int64) error {
	if int64(size) > end-n.at {
		return damaged(n.at, what, fmt.Sprintf("%d bytes", size), fmt.Sprintf("at most the remaining %d", end-n.at))
	}
	n.at += int64(size)
	_, err := n.in.Discard(int(size))
	return err
}
