package pdb

import (
	"bytes"
	"cmp"
	"io"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
)

// Lines that are no lines, but tell a debugger not to step into the code. That code belongs to the line before.
const (
	lineHidden    = 0xFEEFEE
	lineNeverStep = 0xF00F00
)

// moduleLines is the line information of one module.
type moduleLines struct {
	parser    *lineParser
	tables    []lineTable            // sorted, and not overlapping
	rows      []debuginfo.Line       // of all tables, sorted; a row without a line ends each table
	checksums int64                  // their offset in the stream
	inlinees  map[uint32]sourcePlace // where the source of each inlined function starts, by id
	imports   []moduleImports

	buf bytes.Buffer
}

// A lineTable has the blocks of line numbers of one piece of code.
type lineTable struct {
	symfile.Range
	header lineHeader
}

// readStrings reads the names of source files and modules.
func (r *functionReader) readStrings() (err error) {
	r.paths = map[uint32]debuginfo.Text{}
	r.strings, err = r.f.readStrings()
	return err
}

// readStrings returns the texts of the stream /names, or nil if there is none.
func (f *File) readStrings() ([]byte, error) {
	table, ok, err := f.readNames()
	if !ok {
		return nil, err
	}
	return load(new(bytes.Buffer), io.NewSectionReader(f.Stream(int(f.Info.Streams[namesStream])), namesHeaderLen, table.size))
}

// readLines reads the line information of the current module. It skips damaged subsections, and returns the first error.
func (r *functionReader) readLines() error {
	l := &r.lines
	p, first := r.f.loadLines(r.module, &l.buf)
	note := func(err error) { first = cmp.Or(first, err) }
	each := func(kind uint32, read func(subsection)) {
		note(p.subsections(kind, func(sub subsection) error { read(sub); return nil }))
	}
	checksums, err := p.readFiles(int64(len(r.strings)))
	note(err)
	l.parser, l.checksums = p, checksums
	l.tables, l.rows, l.inlinees, l.imports = l.tables[:0], l.rows[:0], map[uint32]sourcePlace{}, nil
	each(subsecInlinees, func(sub subsection) {
		note(p.inlinees(sub, func(id uint32, start sourcePlace) { l.inlinees[id] = start }))
	})
	each(subsecImports, func(sub subsection) { l.imports = appendImports(l.imports, p.loaded(sub.off, sub.end)) })
	each(subsecLines, func(sub subsection) {
		h, err := p.header(sub)
		note(err)
		if h.blocks.off < h.blocks.end {
			l.tables = append(l.tables, lineTable{r.layout.code(h.section, h.offset, h.size), h})
		}
	})
	// Functions that were folded have tables for the same code. The first table belongs to the first function.
	slices.SortStableFunc(l.tables, func(a, b lineTable) int { return cmp.Compare(a.Start, b.Start) })
	apart, end := l.tables[:0], uint64(0)
	for _, t := range l.tables {
		if t.Start >= end && t.Size() > 0 {
			note(r.addRows(t))
			apart, end = append(apart, t), t.End
		}
	}
	l.tables = apart
	return first
}

// addRows adds the rows of a table. A damaged table gets none, because the code of a lost row would seem to belong to the row before it.
func (r *functionReader) addRows(t lineTable) error {
	p, rows, first := r.lines.parser, r.lines.rows, len(r.lines.rows)
	err := p.blocks(t.header, func(checksum uint32, off, end int64) {
		file := r.path(checksum)
		for row := range slices.Chunk(p.loaded(off, end), lineRowLen) {
			addr, line := t.Start+uint64(le.Uint32(row)), le.Uint32(row[4:])&0xffffff
			if addr < t.End && line != lineHidden && line != lineNeverStep {
				rows = append(rows, debuginfo.Line{Addr: addr, File: file, Line: line})
			}
		}
	})
	if err != nil {
		return err
	}
	slices.SortStableFunc(rows[first:], func(a, b debuginfo.Line) int { return cmp.Compare(a.Addr, b.Addr) })
	r.lines.rows = append(rows, debuginfo.Line{Addr: t.End})
	return nil
}

// path returns the path of the source file whose checksum is at an offset in the current module.
func (r *functionReader) path(checksum uint32) debuginfo.Text {
	p, row := r.lines.parser, r.lines.checksums+int64(checksum)
	if !p.hasFile(checksum) {
		return 0
	}
	name := le.Uint32(p.loaded(row, row+4))
	path, ok := r.paths[name]
	if !ok {
		path = r.sink.Path(textAt(r.strings, name))
		r.paths[name] = path
	}
	return path
}
