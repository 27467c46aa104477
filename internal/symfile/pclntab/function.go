package pclntab

import (
	"encoding/binary"
	"slices"
	"sort"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
)

// A functionReader turns the records of a table into functions.
type functionReader struct {
	*table
	sink         debuginfo.Sink
	base         uint64
	names, paths map[uint32]debuginfo.Text // by offset

	// The current function.
	record                 []byte
	fileRuns, lines, calls runs
	tree                   []byte

	result   debuginfo.Function
	callTree debuginfo.CallTree
	chain    []debuginfo.Site
}

func (r *functionReader) readAll() (damaged int, err error) {
	r.findTrees()
	var end uint64
	for i := range r.count {
		code := r.code(i)
		if code.Start < end || !r.decode(i) {
			damaged++
			continue
		}
		if end = code.End; len(r.lines) == 0 { // code of C, and marks of the linker
			continue
		}
		if err := r.sink.Function(r.function(code.Start - r.base)); err != nil {
			return damaged, err
		}
	}
	return damaged, nil
}

// findTrees finds the field gofunc of the record moduledata. New versions of Go move it without a change of the magic. So this
// takes the first candidate with which the first functions have consistent inline trees.
func (r *functionReader) findTrees() {
	const firstCandidate, lastCandidate, sample = 38, 48, 500
	for word := uint64(firstCandidate); word <= lastCandidate && !r.absolute; word++ {
		r.trees = r.pointer(r.module, word)
		consistent := r.trees != 0
		for i := uint64(0); i < min(r.count, sample) && consistent; i++ {
			consistent = r.decode(i)
		}
		if consistent {
			return
		}
	}
	r.trees = 0
}

// code returns the code of function i, with the padding after it.
func (t *table) code(i uint64) symfile.Range {
	return symfile.Range{Start: t.entry(i), End: t.entry(i + 1)}
}

// decode makes i the current function, and reports whether its record is consistent.
func (r *functionReader) decode(i uint64) bool {
	code := r.code(i)
	r.record, r.lines, r.calls = r.table.record(i), r.lines[:0], r.calls[:0]
	if r.u32(r.record, funcLines) == 0 {
		return true
	}
	if !r.isCode(symfile.RangeAt(code.Start, 1)) || code.End < code.Start {
		return false
	}
	r.lines = r.decodeRuns(r.lines, r.u32(r.record, funcLines), code.Size())
	if len(r.lines) == 0 || !r.isCode(symfile.RangeAt(code.Start, r.lines.end())) {
		return false
	}
	size := r.lines.end()
	r.fileRuns = r.decodeRuns(r.fileRuns[:0], r.u32(r.record, funcFiles), size)
	var values uint32
	values, r.tree = r.inlining(r.record)
	r.calls = r.decodeRuns(r.calls, values, size)
	return !slices.ContainsFunc(r.calls, func(call run) bool {
		if call.value < 0 {
			return false
		}
		if uint64(call.value) >= uint64(len(r.tree))/r.callLen {
			return true
		}
		name, at := r.call(call.value)
		return len(textAt(r.funcNames, name)) == 0 || at >= size || r.calls.at(at) >= call.value // a caller comes first in the tree
	})
}

// call returns the offset of the name of an inlined function, and the offset of an instruction that has the place of the call.
func (r *functionReader) call(i int32) (name uint32, at uint64) {
	record := from(r.tree, uint64(i)*r.callLen)
	return r.u32(record, r.callNameOff), uint64(r.u32(record, r.callNameOff+4))
}

// function returns the current function. It is valid until the next call.
func (r *functionReader) function(entry uint64) *debuginfo.Function {
	f := &r.result
	f.Name, f.Entry = r.name(r.u32(r.record, funcName)), entry
	f.Ranges, f.Lines = append(f.Ranges[:0], symfile.RangeAt(entry, r.lines.end())), f.Lines[:0]
	for at := uint64(0); at < r.lines.end(); at = min(r.lines.next(at), r.fileRuns.next(at)) {
		file, line := r.place(at)
		f.Lines = append(f.Lines, debuginfo.Line{Addr: entry + at, File: file, Line: line})
	}
	var start uint64
	for _, innermost := range r.calls {
		r.chain = r.chain[:0]
		for call := innermost.value; call >= 0 && len(r.chain) < debuginfo.MaxDepth; {
			name, at := r.call(call)
			file, line := r.place(at)
			r.chain, call = append(r.chain, debuginfo.Site{Name: r.name(name), File: file, Line: line}), r.calls.at(at)
		}
		slices.Reverse(r.chain)
		r.callTree.Add(symfile.Range{Start: entry + start, End: entry + innermost.end}, r.chain)
		start = innermost.end
	}
	f.Calls = r.callTree.Flush()
	return f
}

// place returns the file and line at an offset in the current function.
func (r *functionReader) place(at uint64) (path debuginfo.Text, line uint32) {
	file := r.fileRuns.at(at)
	if file < 0 {
		return 0, 0
	}
	offset := r.u32(r.units, 4*(uint64(r.u32(r.record, funcUnit))+uint64(file)))
	path, ok := r.paths[offset]
	if !ok {
		path = r.sink.Path(textAt(r.files, offset))
		r.paths[offset] = path
	}
	return path, uint32(max(0, r.lines.at(at)))
}

func (r *functionReader) name(offset uint32) debuginfo.Text {
	name, ok := r.names[offset]
	if !ok {
		name = r.sink.Name(textAt(r.funcNames, offset))
		r.names[offset] = name
	}
	return name
}

// runs gives a value to each instruction of a function.
type runs []run

// A run is the code up to an offset in its function.
type run struct {
	end   uint64
	value int32
}

// decodeRuns appends the runs at an offset in the values, up to the size of their function. Each run has the difference of its
// value and its length as varints. Offset 0 stands for no runs.
func (t *table) decodeRuns(all runs, offset uint32, size uint64) runs {
	now := run{value: -1}
	for b := from(t.values, uint64(offset)); offset != 0 && now.end < size; {
		change, n := binary.Varint(b)
		if n <= 0 || change == 0 && now.end > 0 {
			break
		}
		length, m := binary.Uvarint(b[n:])
		if length == 0 || length > size {
			break
		}
		now, b = run{min(now.end+length*t.quantum, size), now.value + int32(change)}, b[n+m:]
		all = append(all, now)
	}
	return all
}

func (all runs) end() uint64 { return all[len(all)-1].end }

func (all runs) find(at uint64) run {
	if i := sort.Search(len(all), func(i int) bool { return all[i].end > at }); i < len(all) {
		return all[i]
	}
	return run{end: ^uint64(0), value: -1}
}

// at returns the value at an offset, or -1 if there is none.
func (all runs) at(offset uint64) int32 { return all.find(offset).value }

// next returns the offset after at where the value changes.
func (all runs) next(at uint64) uint64 { return all.find(at).end }
