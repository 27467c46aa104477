// Package pclntab reads the table by which the runtime of Go prints stacks. It has the functions, lines, inlined calls and sizes
// of frames of all Go code, and strip cannot remove it. The package reads the tables of Go 1.16 and later, from the sections of a
// program in any format.
//
// Sources: Go, src/runtime/symtab.go (pcHeader, moduledata), runtime2.go (_func) and symtabinl.go (inlinedCall).
package pclntab

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
)

// A Program is a program or library that the linker of Go has made, or that contains its output.
type Program struct {
	Base     uint64 // the address of offset 0
	Order    binary.ByteOrder
	Sections []Section // that are loaded and have content

	// Pointers calls set for the pointers that the file stores apart from their sections. It may be nil.
	Pointers func(set func(addr, value uint64)) error
}

// A Section is a part of a program.
type Section struct {
	Addr    uint64
	Content *io.SectionReader
	Code    bool
}

// maxData bounds the memory for the sections of data.
const maxData = 512 << 20

// A Table is the table of a program. It holds the data of the program in memory.
type Table struct {
	table *table
	base  uint64
}

// Find returns the table of a program, or nil if it has none that the package knows. Errors come from p.
func Find(p Program) (*Table, error) {
	m, err := load(p)
	if err != nil {
		return nil, err
	}
	t, err := m.findTable(p.Pointers)
	if t == nil {
		return nil, err
	}
	return &Table{t, p.Base}, nil
}

// Functions passes the functions of Go code to sink, and returns the number of those that it skipped because they are damaged.
// Errors come from sink.
func (t *Table) Functions(sink debuginfo.Sink) (damaged int, err error) {
	r := functionReader{table: t.table, sink: sink, base: t.base, names: map[uint32]debuginfo.Text{}, paths: map[uint32]debuginfo.Text{}}
	return r.readAll()
}

// memory has the data of a program, and the addresses of its code.
type memory struct {
	order binary.ByteOrder
	data  []region
	code  []symfile.Range
}

type region struct {
	addr  uint64
	bytes []byte
}

func load(p Program) (*memory, error) {
	const maxSections = 256 // programs have a few dozen
	m := &memory{order: p.Order}
	left := int64(maxData)
	for _, s := range p.Sections[:min(len(p.Sections), maxSections)] {
		size := s.Content.Size()
		if n, err := s.Content.ReadAt(make([]byte, 1), size-1); n == 0 { // the file is not as long as it claims
			if err != io.EOF {
				return nil, err
			}
			continue
		}
		switch {
		case s.Code && s.Addr >= p.Base:
			m.code = append(m.code, symfile.RangeAt(s.Addr, uint64(size)))
		case !s.Code && size <= left:
			b := make([]byte, size)
			if n, err := s.Content.ReadAt(b, 0); n < len(b) {
				return nil, err
			}
			m.data, left = append(m.data, region{s.Addr, b}), left-size
		}
	}
	return m, nil
}

// at returns the bytes from addr to the end of its section.
func (m *memory) at(addr uint64) []byte {
	for _, r := range m.data {
		if addr-r.addr < uint64(len(r.bytes)) {
			return r.bytes[addr-r.addr:]
		}
	}
	return nil
}

func (m *memory) isCode(r symfile.Range) bool {
	return r.Start < r.End && slices.ContainsFunc(m.code, func(code symfile.Range) bool { return code.Start <= r.Start && r.End <= code.End })
}

// findTable searches the data, because only some formats give the table a section. It returns nil if there is no table.
func (m *memory) findTable(pointers func(set func(addr, value uint64)) error) (*table, error) {
	const maxHeaders = 16 // a program may embed others
	var tables []*table
	for _, version := range versions {
		start := make([]byte, 6)
		m.order.PutUint32(start, version.magic)
		for _, r := range m.data {
			for at := 0; len(tables) < maxHeaders; at++ {
				n := bytes.Index(r.bytes[at:], start)
				if n < 0 {
					break
				}
				at += n
				if t := m.readHeader(r.addr+uint64(at), r.bytes[at:], version); t != nil {
					tables = append(tables, t)
				}
			}
		}
	}
	if len(tables) > 0 && pointers != nil {
		if err := pointers(tables[0].setPointer); err != nil {
			return nil, err
		}
	}
	for _, t := range tables {
		if t.findModule() {
			return t, nil
		}
	}
	return nil, nil
}
