package validate

import (
	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symfile/macho"
)

// An image is a file with DWARF: a program, a library, or the debug file of one.
type image interface {
	dwarf.File
	Code() []symfile.Range
	EachFunction(visit func(symfile.Function)) error
}

// maxLineTables bounds the memory for the sizes of line tables.
const maxLineTables = 1 << 20

// lineTables collects the code that the line tables of an image describe.
type lineTables struct {
	image       image
	code, lines symfile.Ranges
	codeSize    uint64            // 0 if the image does not say where its code is
	sizes       map[uint64]uint64 // bytes of code, by the offset of the table
}

func newLineTables(f image) *lineTables {
	t := &lineTables{image: f, sizes: map[uint64]uint64{}}
	for _, r := range f.Code() {
		t.code.Add(r)
	}
	t.codeSize = t.code.Size()
	return t
}

func (t *lineTables) add(table uint64, r symfile.Range) {
	if t.codeSize > 0 && !t.code.Contains(r.Start) { // the linker removed the function
		return
	}
	t.lines.Add(r)
	if len(t.sizes) < maxLineTables {
		t.sizes[table] += r.Size()
	}
}

// measure reads the names of units until it has found enough of the build's own code. The core reports
// errors of the reader, here and in entry.
func (t *lineTables) measure() measurement {
	m := measurement{Coverage: catalog.Coverage{Code: t.codeSize, Lines: min(t.lines.Size(), t.codeSize)}, entry: t.entry}
	m.bare = m.Code - m.Lines
	if sl, ok := t.image.(*macho.Slice); ok {
		m.arch = sl.Arch()
	}
	functions.UnitsWithLines(t.image, func(name string, table uint64) bool {
		switch {
		case name == "": // another unit of the table may have a name
			return true
		case runtimeSource(name):
			m.runtime += t.sizes[table]
		default:
			m.own += t.sizes[table]
		}
		delete(t.sizes, table)
		return !m.enough()
	})
	for _, size := range t.sizes {
		m.own += size
	}
	m.own = min(m.own, t.lines.Size()) // several units may describe one inline function
	return m
}

func (t *lineTables) entry() entry {
	var finder entryFinder
	_ = t.image.EachFunction(func(f symfile.Function) {
		if t.code.Contains(f.Addr) {
			finder.add(f)
		}
	})
	if _, ok := t.image.(*macho.Slice); ok {
		return finder.appleEntry(&t.lines)
	}
	return finder.entry(&t.lines)
}
