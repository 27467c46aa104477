package functions

import (
	"math"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
)

// readUnit passes on the functions of a compilation unit, and then the rest of the code that has lines.
func (r *reader) readUnit(u *unit) {
	split := u.splitUnit()
	r.lines.read(u)
	r.covered = r.appendForeign(r.covered[:0], u)
	if split != nil {
		u = split
	} else if u.dwoID.class != absent && len(r.covered) > 0 { // skeletons without code refer to the types of a module of clang
		r.gaps.LacksSplit = true
	}
	r.outline = u.readOutline(r.outline)
	u.outline = r.outline
	for i := 0; i < len(u.outline) && r.store.err == nil; i++ {
		if u.outline[i].kind == functionKind {
			r.readFunction(u, int32(i))
		}
	}
	u.outline = nil // the next unit reuses its memory
	r.addUncovered()
}

// appendForeign appends the addresses outside the code of u, if u says which code it has. Its line table may also cover the padding
// between its functions.
func (r *reader) appendForeign(foreign []symfile.Range, u *unit) []symfile.Range {
	var e entry
	if r.ranges = r.ranges[:0]; u.readEntry(u.first, &e) {
		r.addRanges(u, &e)
	}
	if len(r.ranges) == 0 {
		return foreign
	}
	start := uint64(0)
	for _, own := range merge(r.ranges) {
		foreign, start = append(foreign, symfile.Range{Start: start, End: own.Start}), own.End
	}
	return append(foreign, symfile.Range{Start: start, End: math.MaxUint64})
}

// readFunction passes on the function at index i of the outline of u, unless the linker has dropped it.
func (r *reader) readFunction(u *unit, i int32) {
	var e entry
	p := place{u, u.off + uint64(u.outline[i].off)}
	if !u.readEntry(p.off, &e) {
		return
	}
	r.ranges = r.ranges[:0]
	if r.addRanges(u, &e); len(r.ranges) == 0 || r.lines.isDropped(r.ranges[0].Start) {
		return
	}
	f, name := &r.function, r.nameOf(p, &e)
	f.Name, f.Short = name.text, name.short
	f.Entry = r.ranges[0].Start // compilers list the cold parts later, even if those have lower addresses
	f.Ranges, f.Calls = merge(r.ranges), f.Calls[:0]
	if len(r.covered) < maxRanges {
		r.covered = append(r.covered, f.Ranges...)
	}
	r.addCalls(u, i, 0)
	var declared uint32
	if len(r.lines.folded) > 0 {
		declared = p.declaration().line
	}
	r.addFunction(declared)
}

// addCalls adds the inlined calls below index parent of the outline of u. It skips nested functions, which have calls of their own.
func (r *reader) addCalls(u *unit, parent int32, depth int) {
	var e entry
	for i := parent + 1; i < u.outline[parent].next && depth < debuginfo.MaxDepth; i = u.outline[i].next {
		p := place{u, u.off + uint64(u.outline[i].off)}
		if u.outline[i].kind != callKind || !u.readEntry(p.off, &e) {
			continue
		}
		before := len(r.ranges)
		if r.addRanges(u, &e); len(r.ranges) == before {
			continue
		}
		call := debuginfo.Call{Name: r.nameOf(p, &e).text, Depth: depth, Line: uint32(e.values[callLineField].n), Ranges: merge(r.ranges[before:])}
		if file := e.values[callFileField]; file.class == constant {
			call.File = r.lines.path(file.n)
		}
		r.function.Calls = append(r.function.Calls, call)
		r.addCalls(u, i, depth+1)
	}
}

// addUncovered passes on the code of the unit that has lines and is in no function, as functions without a name.
func (r *reader) addUncovered() {
	covered := merge(r.covered)
	add := func(start, end uint64) {
		if start < end && r.store.err == nil {
			r.ranges = append(r.ranges[:0], symfile.Range{Start: start, End: end})
			f := &r.function
			*f = debuginfo.Function{Entry: start, Ranges: r.ranges, Lines: f.Lines, Calls: f.Calls[:0]}
			r.addFunction(0)
		}
	}
	for _, s := range r.lines.sequences {
		at := s.Start
		for i := firstEndingAfter(covered, at); i < len(covered) && covered[i].Start < s.End; i++ {
			add(at, covered[i].Start)
			at = covered[i].End
		}
		add(at, s.End)
	}
}

// addFunction adds the lines to r.function, and passes it on. declared is the line of its declaration, or 0.
func (r *reader) addFunction(declared uint32) {
	f := &r.function
	f.Lines = f.Lines[:0]
	for _, code := range f.Ranges {
		f.Lines = r.lines.appendLines(f.Lines, code, declared)
	}
	if r.store.err == nil {
		r.store.fail(r.sink.Function(f))
	}
}
