package portablepdb

import (
	"errors"
	"math"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
)

// A Part selects the code that runs under the name of a method. The compiler moves the body of an async method or an iterator into a
// state machine. A stack trace then has the token of the declared method, but an offset in a method of the state machine.
type Part uint8

// The parts of a method. The finally block n of an iterator, which the compiler calls <>m__Finally1 for n = 1, is MoveNext + n.
const (
	Declared Part = iota
	MoveNext
	MaxPart Part = 1<<partBits - 1
)

// An address consists of the row of a method, a Part and an offset in IL code.
const (
	partBits   = 7
	offsetBits = 29 // as in a compressed number
)

// Address returns the address that Functions gives to an offset in the IL code of a method. It returns false if the token is not of
// a method, or if another argument is too large.
func Address(token uint64, part Part, offset uint64) (uint64, bool) {
	return start(uint32(token&maxAssemblyRows), part) + offset, token>>24 == tableMethodDef && part <= MaxPart && offset < 1<<offsetBits
}

func start(method uint32, part Part) uint64 {
	return (uint64(method)<<partBits | uint64(part)) << offsetBits
}

// Functions passes on a function for each part of a method that has source positions, and one symbol that covers all methods of the
// assembly. Their names mean nothing, because only the assembly has names. As in the runtime, hidden code continues the line before it.
//
// It returns the number of damaged rows. The error wraps ErrTables, or comes from the reader or from sink.
func (f *File) Functions(sink debuginfo.Sink) (damaged int, err error) {
	t := &tables{f: f}
	t.s, _ = f.tables()
	if judged, err := t.readHeader(); err != nil || !judged {
		return 0, err
	}
	t.openHeaps()
	r := &methodReader{tables: t, sink: sink, name: sink.Name([]byte("method")), methods: min(t.rows[tableMethodDebug], maxAssemblyRows)}
	if r.methods == 0 {
		return 0, nil
	}
	if err := r.eachRow(t.rows[tableDocument], r.addDocument); err != nil {
		return 0, err
	}
	if err := r.eachRow(r.methods, r.addMethod); err != nil {
		return 0, err
	}
	if err := r.eachRow(t.rows[tableStateMachine], r.addStateMachine); err != nil {
		return 0, err
	}
	first, end := start(1, Declared), start(r.methods+1, Declared)
	return r.damaged, sink.Symbol(debuginfo.Symbol{Name: r.name, Addr: first, Size: end - first, Limit: end})
}

// A methodReader is the state of Functions.
type methodReader struct {
	*tables
	sink    debuginfo.Sink
	name    debuginfo.Text
	methods uint32
	paths   []debuginfo.Text // of the documents
	lines   []debuginfo.Line
	damaged int
}

// eachRow calls read for the rows 1 to n. A damaged row costs only its own lines.
func (r *methodReader) eachRow(n uint32, read func(no uint32) error) error {
	for no := range n {
		err := read(no + 1)
		if errors.Is(err, ErrTables) {
			r.damaged++
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (r *methodReader) addDocument(no uint32) error {
	r.paths = append(r.paths, 0)
	row, err := r.rowOf(tableDocument, no)
	if err != nil {
		return err
	}
	name, err := r.documentName(row[0])
	r.paths[no-1] = r.sink.Path([]byte(name))
	return err
}

func (r *methodReader) addMethod(no uint32) error {
	_, err := r.addCode(no, start(no, Declared))
	return err
}

// addStateMachine adds the parts of a declared method. Roslyn puts the finally blocks of an iterator directly after MoveNext, in
// the order of their numbers. The method after them is generated, and has no positions.
// Source: PortablePdb-Metadata.md, "StateMachineMethod Table: 0x36".
func (r *methodReader) addStateMachine(no uint32) error {
	row, err := r.rowOf(tableStateMachine, no)
	if err != nil {
		return err
	}
	method, declared := row[0], row[1]
	for part := MoveNext; part <= MaxPart && method != 0 && max(method, declared) <= r.methods; part, method = part+1, method+1 {
		if found, err := r.addCode(method, start(declared, part)); err != nil || !found {
			return err
		}
	}
	return nil
}

// addCode adds the lines of a method at an address, and reports whether the method has source positions.
func (r *methodReader) addCode(method uint32, at uint64) (found bool, err error) {
	row, err := r.rowOf(tableMethodDebug, method)
	if err != nil || row[1] == 0 {
		return false, err
	}
	r.lines = r.lines[:0]
	err = r.eachPosition(row[1], int64(row[0]), func(p position) {
		if p.offset < 1<<offsetBits && p.line <= math.MaxUint32 {
			r.lines = append(r.lines, debuginfo.Line{Addr: at + uint64(p.offset), File: r.paths[p.document-1], Line: uint32(p.line)})
		}
	})
	if err != nil || !r.decodes(0) { // rows that share their positions must not make a large index of a small file
		return false, err
	}
	code := []symfile.Range{symfile.RangeAt(at, 1<<offsetBits)}
	return true, r.sink.Function(&debuginfo.Function{Name: r.name, Entry: at, Ranges: code, Lines: r.lines})
}
