package functions

import (
	"cmp"
	"slices"
	"sort"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
)

// maxRows limits the rows of one line table.
const maxRows = 1 << 24

// A lineTable is the decoded line table of one unit.
type lineTable struct {
	r    *reader
	unit *unit
	lineHeader

	rows      []row
	sequences []sequence // sorted, and not overlapping
	folded    []sequence // all sequences that share their code with another one, sorted by byOpening
	opening   uint32     // of the sequence that is being read
	open      int        // the first row of the sequence that is being read
	dropped   uint64     // the end of the longest sequence that the linker has dropped and left at address 0 or 1
}

// A row is the place in the source of the code from addr to the next row.
type row struct {
	addr       uint64
	file, line uint32
}

// A sequence is a range of code, in offsets in the module, and the indexes of its rows.
type sequence struct {
	symfile.Range
	first, end int
	opening    uint32 // the line of the first row, even if a later row has the same address
}

// read replaces t with the line table of u. If the table is damaged, t has the sequences in front of the damage.
func (t *lineTable) read(u *unit) {
	if c := t.readFiles(u); c.s != nil {
		if c.ok() && t.r.store.spend(c.end-c.offset()) {
			t.run(&c)
		}
		t.r.damaged = t.r.damaged || !c.ok()
		t.sortSequences()
	}
}

// readFiles replaces t with the header of the line table of u. It returns a cursor at the program, or the zero cursor if u has no table.
func (t *lineTable) readFiles(u *unit) (c cursor) {
	*t = lineTable{r: u.file.r, unit: u, lineHeader: lineHeader{folders: t.folders[:0], files: t.files[:0]},
		rows: t.rows[:0], sequences: t.sequences[:0], folded: t.folded[:0]}
	if u.lines.class != constant {
		return c
	}
	s := u.file.section(lineSection)
	c = s.cursor(u.lines.n, s.size)
	if offSize := c.length(); c.ok() {
		t.readHeader(&c, shape{addrSize: u.addrSize, offSize: offSize})
	}
	return c
}

// run runs the line number program. DWARF 5, section 6.2.5.
func (t *lineTable) run(c *cursor) {
	state := row{file: 1, line: 1}
	for c.more() && len(t.rows) < maxRows {
		op := c.u8()
		if op >= t.opcodeBase {
			op -= t.opcodeBase
			state.addr += uint64(op/t.lineRange) * t.instructionSize
			state.line += uint32(int32(t.lineBase) + int32(op%t.lineRange))
			t.addRow(state)
			continue
		}
		switch op {
		case 0:
			t.runExtended(c, &state)
		case 1: // copy
			t.addRow(state)
		case 2: // advance_pc
			state.addr += c.uleb() * t.instructionSize
		case 3: // advance_line
			state.line += uint32(c.sleb())
		case 4: // set_file
			state.file = uint32(c.uleb())
		case 8: // const_add_pc
			state.addr += uint64((255-t.opcodeBase)/t.lineRange) * t.instructionSize
		case 9: // fixed_advance_pc
			state.addr += c.fixed(2)
		default:
			for i := t.operands[op]; i > 0 && c.ok(); i-- {
				c.uleb()
			}
		}
	}
}

func (t *lineTable) runExtended(c *cursor, state *row) {
	size := c.uleb()
	if size == 0 {
		return
	}
	switch op := c.u8(); {
	case op == 1 && c.ok(): // end_sequence
		t.endSequence(state.addr)
		*state = row{file: 1, line: 1}
	case op == 2 && size > 1 && size <= 9: // set_address
		state.addr = c.fixed(uint8(size - 1))
		return
	}
	c.skip(size - 1)
}

// addRow adds a row to the open sequence. Of several rows at one address, the last one counts.
func (t *lineTable) addRow(r row) {
	if n := len(t.rows); n > t.open {
		last := &t.rows[n-1]
		switch {
		case r.addr == last.addr:
			*last = r
			return
		case r.addr < last.addr && last.addr < tombstone(t.unit.addrSize): // some assemblers do not end the sequence first
			t.endSequence(last.addr)
		case r.addr < last.addr: // the address has overflowed, so the code was dropped
			return
		}
	}
	if len(t.rows) == t.open {
		t.opening = r.line
	}
	t.rows = append(t.rows, r)
}

// tombstone returns the lower of the addresses -2 and -1, which linkers give to code that they have dropped.
func tombstone(addrSize uint8) uint64 { return ^uint64(0)>>(64-8*addrSize) - 1 }

// endSequence ends the open sequence at addr, and drops it if it is not in the code of the module.
func (t *lineTable) endSequence(addr uint64) {
	if len(t.rows) == t.open {
		return
	}
	offsets, ok := t.r.code.offsets(t.rows[t.open].addr, addr)
	if !ok {
		if t.rows[t.open].addr <= 1 {
			t.dropped = max(t.dropped, addr)
		}
		t.rows = t.rows[:t.open]
		return
	}
	t.sequences = append(t.sequences, sequence{offsets, t.open, len(t.rows), t.opening})
	t.open = len(t.rows)
}

// sortSequences sorts the sequences, and lists those of folded functions. Of sequences that overlap, the first in the file counts,
// because linkers keep the first function.
func (t *lineTable) sortSequences() {
	slices.SortFunc(t.sequences, func(a, b sequence) int { return cmp.Or(cmp.Compare(a.Start, b.Start), a.first-b.first) })
	apart, end := t.sequences[:0], uint64(0)
	for _, s := range t.sequences {
		if s.End > end {
			s.Start, end = max(s.Start, end), s.End
			apart = append(apart, s)
		} else if kept := apart[len(apart)-1]; s.Range == kept.Range {
			t.folded = append(t.folded, kept, s)
		}
	}
	slices.SortFunc(t.folded, byOpening)
	t.sequences, t.folded = apart, slices.Compact(t.folded)
}

func byOpening(a, b sequence) int {
	return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.opening, b.opening), a.first-b.first)
}

// ownSequence returns the sequence for the code of s that belongs to a function, given the line of its declaration.
//
// gold leaves a sequence for each function that it has folded, and DWARF does not link them to the functions. Their order does not
// help, because gcc writes the functions in another order. So a function gets the sequence that opens closest after its declaration.
func (t *lineTable) ownSequence(s *sequence, declared uint32) *sequence {
	i, _ := slices.BinarySearchFunc(t.folded, sequence{Range: s.Range, opening: declared}, byOpening)
	if declared == 0 || i == len(t.folded) || t.folded[i].Range != s.Range {
		return s
	}
	return &t.folded[i]
}

// isDropped reports whether the function that starts at the offset entry is in a section that the linker has dropped.
//
// Such a function may have its offset in the section as its address, and then seems to be real code. gold does this, and so do
// other linkers if the address counts from the start of the section. But the lines of the section start at 0, so no row is left for it.
func (t *lineTable) isDropped(entry uint64) bool {
	addr := entry + t.r.code.base
	if addr >= t.dropped {
		return false
	}
	i := sort.Search(len(t.sequences), func(i int) bool { return t.sequences[i].End > entry })
	if i == len(t.sequences) {
		return true
	}
	s := &t.sequences[i]
	_, found := slices.BinarySearchFunc(t.rows[s.first:s.end], addr, func(r row, addr uint64) int { return cmp.Compare(r.addr, addr) })
	return !found
}

// appendLines appends the lines of the code in r. The first is at the start of r, and code without a row gets line 0.
// declared is for ownSequence.
func (t *lineTable) appendLines(lines []debuginfo.Line, r symfile.Range, declared uint32) []debuginfo.Line {
	base, at, first := t.r.code.base, r.Start, len(lines)
	i := sort.Search(len(t.sequences), func(i int) bool { return t.sequences[i].End > at })
	for ; i < len(t.sequences) && t.sequences[i].Start < r.End; i++ {
		s := &t.sequences[i]
		if s.Start >= r.Start { // otherwise another function opens the sequence
			s = t.ownSequence(s, declared)
		}
		if s.Start > at {
			lines, at = append(lines, debuginfo.Line{Addr: at}), s.Start
		}
		rows, end := t.rows[s.first:s.end], min(s.End, r.End)
		j := sort.Search(len(rows), func(j int) bool { return rows[j].addr-base > at }) - 1
		visited := uint64(1)
		for ; j < len(rows) && rows[j].addr-base < end; j++ {
			line := debuginfo.Line{Addr: max(rows[j].addr-base, at), File: t.path(uint64(rows[j].file)), Line: rows[j].line}
			if n := len(lines); n == first || lines[n-1].File != line.File || lines[n-1].Line != line.Line {
				lines = append(lines, line)
			}
			visited++
		}
		t.r.store.spend(visited)
		at = end
	}
	if at < r.End {
		lines = append(lines, debuginfo.Line{Addr: at})
	}
	return lines
}
