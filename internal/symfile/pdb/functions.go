package pdb

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
)

// Functions passes the functions of native code, with their lines and inlined calls, and the public symbols to sink. Names have
// their class and namespace, but no parameters. Of folded functions, the function that the linker kept has lines, and the others
// have only their names.
//
// Functions skips damaged modules, streams and inlined calls, and returns their number. It holds the line information of one module
// in memory, and the names of the id stream. Errors wrap ErrDBI or ErrSymbols, or come from the reader or from sink.
func (f *File) Functions(sink debuginfo.Sink) (damaged int, err error) {
	if !f.HasDBI {
		return 0, f.DBIErr
	}
	r := &functionReader{f: f, sink: sink, records: newRecordReader("symbol record", ErrSymbols), budget: stepsPerByte * f.size}
	if r.layout, err = f.readCodeLayout(); err != nil {
		return 0, err
	}
	for _, read := range []func() error{r.readStrings, r.readIDs, r.readModuleTable} {
		if err := r.skipDamage(read()); err != nil {
			return 0, err
		}
	}
	for _, m := range r.modules {
		if err := r.skipDamage(r.readFunctions(m)); err != nil {
			return 0, err
		}
	}
	for _, p := range r.folded {
		if err := r.pass(&debuginfo.Function{Name: p.name, Entry: p.Start, Ranges: []symfile.Range{p.Range}}); err != nil {
			return 0, err
		}
	}
	err = r.skipDamage(r.readPublics())
	return r.damaged, err
}

// stepsPerByte bounds the time for a PDB whose records describe the same code repeatedly. Real PDBs need less than one step.
const stepsPerByte = 16

// A functionReader has the tables that the modules of a PDB share, and memory that each module reuses.
type functionReader struct {
	f       *File
	sink    debuginfo.Sink
	records *recordReader
	damaged int
	budget  int64 // steps that are left

	layout  codeLayout
	modules []Module // that have a stream of their own
	strings []byte   // of the stream /names
	paths   map[uint32]debuginfo.Text
	ids     idTable
	exports moduleExports
	folded  []namedCode
	// overruns has the functions of assemblers whose lines continue after their end.
	overruns []symfile.Range

	// The current module.
	module Module
	lines  moduleLines
	starts map[uint64]debuginfo.Text // of its functions that have lines
	named  []symfile.Range           // the code of all its functions
	body   functionBody
}

type namedCode struct {
	symfile.Range
	name debuginfo.Text
}

// skipDamage counts and drops an error about the content of the file. Other errors, and a spent budget, end the reading.
func (r *functionReader) skipDamage(err error) error {
	if _, damaged := errors.AsType[*symfile.FormatError](err); damaged {
		r.damaged++
		return nil
	}
	return err
}

func (r *functionReader) spend(steps int) error {
	if r.budget -= int64(steps); r.budget < 0 {
		return fmt.Errorf("too many records describe the same code: %w", ErrSymbols)
	}
	return nil
}

func (r *functionReader) readModuleTable() error {
	var used [NoStream + 1]bool
	for m, err := range r.f.Modules() {
		if err != nil {
			return err
		}
		if m.Stream != NoStream && !used[m.Stream] {
			r.modules, used[m.Stream] = append(r.modules, m), true
		}
	}
	return nil
}

// readFunctions passes on the functions of one module. Source: LLVM, docs/PDB/ModiStream.rst.
func (r *functionReader) readFunctions(m Module) error {
	r.module, r.starts, r.named = m, map[uint64]debuginfo.Text{}, r.named[:0]
	r.body.reset(0)
	if err := r.skipDamage(r.readLines()); err != nil { // functions without lines still have names
		return err
	}
	if m.SymBytes > 4 {
		if err := r.readProcedures(); err != nil {
			return err
		}
	}
	return r.passUnnamedCode()
}

// readProcedures follows the scopes of the symbol records. Source: microsoft/microsoft-pdb, include/cvinfo.h, PROCSYM32,
// THUNKSYM32, SEPCODESYM, INLINESITESYM and INLINESITESYM2.
func (r *functionReader) readProcedures() error {
	r.records.start(r.f.Stream(int(r.module.Stream)), 4, int64(r.module.SymBytes))
	var open []codeScope
	for r.records.more() {
		rec, err := r.records.next()
		switch {
		case err != nil:
			return err
		case endsScope(rec.kind):
			open = open[:max(0, len(open)-1)]
		case opensScope(rec.kind):
			within := outsideFunctions
			if len(open) > 0 {
				within = open[len(open)-1]
			}
			if within, err = r.openScope(rec, within); err != nil {
				return err
			}
			open = append(open, within)
		}
	}
	return r.passBody()
}

// A codeScope says to which code the records of a scope belong.
type codeScope struct {
	function int // functionBody.number
	part     int // in functionBody.parts
	site     int // in functionBody.sites, or noSite
}

var outsideFunctions = codeScope{function: -1}

// openScope reads a record that opens a scope within another one.
func (r *functionReader) openScope(rec record, within codeScope) (codeScope, error) {
	b := rec.body
	switch {
	case isProc(rec.kind) && rec.kind != symGlobalManaged && rec.kind != symLocalManaged && len(b) > 35:
		return r.startFunction(r.layout.code(le.Uint16(b[32:]), le.Uint32(b[28:]), le.Uint32(b[12:])), textAt(b, 35))
	case rec.kind == symThunk && len(b) > 21:
		return r.startFunction(r.layout.code(le.Uint16(b[16:]), le.Uint32(b[12:]), uint32(le.Uint16(b[18:]))), textAt(b, 21))
	case rec.kind == symSepCode && len(b) >= 28:
		parent := r.layout.code(le.Uint16(b[26:]), le.Uint32(b[20:]), 1)
		return r.addSeparatedCode(r.layout.code(le.Uint16(b[24:]), le.Uint32(b[16:]), le.Uint32(b[8:])), parent.Start)
	case within.function != r.body.number:
		return outsideFunctions, nil
	case rec.kind == symInlineSite && len(b) >= 12:
		return r.addSite(within, le.Uint32(b[8:]), b[12:])
	case rec.kind == symInlineSite2 && len(b) >= 16:
		return r.addSite(within, le.Uint32(b[8:]), b[16:])
	}
	return within, nil
}

// startFunction passes on the previous function, and starts one. If the linker has folded it into another function, that one is
// in the module that contributed the code, and is the first there.
func (r *functionReader) startFunction(code symfile.Range, name []byte) (codeScope, error) {
	if err := r.passBody(); err != nil || code.Size() == 0 {
		return outsideFunctions, err
	}
	text := r.sink.Name(name)
	r.named = append(r.named, code)
	if _, repeated := r.starts[code.Start]; repeated || !r.contributed(code.Start) {
		r.folded = append(r.folded, namedCode{code, text})
		return outsideFunctions, nil
	}
	r.starts[code.Start] = text
	r.body.reset(text)
	return r.body.addPart(code), nil
}

// addSeparatedCode adds a part that profile-guided optimization has moved away from its function, which starts at parent.
func (r *functionReader) addSeparatedCode(code symfile.Range, parent uint64) (codeScope, error) {
	name, known := r.starts[parent]
	if _, repeated := r.starts[code.Start]; !known || repeated || code.Size() == 0 {
		return outsideFunctions, nil
	}
	r.named, r.starts[code.Start] = append(r.named, code), name
	if len(r.body.parts) == 0 || r.body.parts[0].Start != parent { // it usually follows its function
		if err := r.passBody(); err != nil {
			return outsideFunctions, err
		}
		r.body.reset(name)
		r.body.addPart(symfile.RangeAt(parent, 0))
	}
	return r.body.addPart(code), nil
}

// contributed reports whether the code at addr may come from the current module.
func (r *functionReader) contributed(addr uint64) bool {
	s, ok := r.layout.shareAt(addr)
	return !ok || s.module == r.module.Index&0xffff
}

// passUnnamedCode passes on the lines of code outside of all functions. Assemblers write such lines, and a public symbol names them.
func (r *functionReader) passUnnamedCode() error {
	slices.SortFunc(r.named, func(a, b symfile.Range) int { return cmp.Compare(a.Start, b.Start) })
	named := r.named
	for _, table := range r.lines.tables {
		for rest := table.Range; rest.Start < rest.End && r.contributed(table.Start); {
			for len(named) > 0 && named[0].End <= rest.Start {
				named = named[1:]
			}
			gap, next := rest, rest.End
			if len(named) > 0 && named[0].Start < rest.End {
				gap.End, next = named[0].Start, named[0].End
				if next < rest.End && (len(named) == 1 || named[1].Start > next) {
					r.overruns = append(r.overruns, named[0])
				}
			}
			if rest.Start = next; gap.Start < gap.End {
				r.body.reset(0)
				r.body.addPart(gap)
				if err := r.passBody(); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// passBody passes on the current function, if there is one.
func (r *functionReader) passBody() error {
	if len(r.body.parts) == 0 {
		return nil
	}
	f, steps := r.body.function(r.lines.rows)
	r.body.reset(0)
	if err := r.spend(steps); err != nil {
		return err
	}
	return r.pass(f)
}

func (r *functionReader) pass(f *debuginfo.Function) error {
	if moves := r.layout.moves; len(moves) > 0 {
		if err := r.spend(moves.cost(f)); err != nil {
			return err
		}
		f = moves.function(f)
	}
	if len(f.Ranges) == 0 {
		return nil
	}
	return r.sink.Function(f)
}

// textAt returns the text that starts at an offset and ends with a NUL.
func textAt(b []byte, offset uint32) []byte {
	b = b[min(uint64(offset), uint64(len(b))):]
	text, _, _ := bytes.Cut(b[:min(len(b), debuginfo.MaxText)], []byte{0})
	return text
}

// load returns the content of r in the memory of buf, which grows with the bytes that are there.
func load(buf *bytes.Buffer, r io.Reader) ([]byte, error) {
	buf.Reset()
	_, err := buf.ReadFrom(r)
	return buf.Bytes(), err
}
