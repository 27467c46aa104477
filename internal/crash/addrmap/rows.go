package addrmap

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
)

// blockRows is the number of rows after which a new block starts. A lookup decodes half a block on average.
const blockRows = 32

// The first number of a row has the distance from the last row, a move, and a flag.
const (
	newFile = 1 << 0

	stay      = 0 << 1
	toParent  = 1 << 1
	toScope   = 2 << 1 // the number of a scope follows
	toNewCall = 3 << 1 // a name follows
	moveMask  = 3 << 1

	distanceShift = 3
	// maxOffset is the end of the code that an index describes. It leaves room for the bits beside a distance.
	maxOffset = math.MaxUint64 >> distanceShift
)

// A place is a line of a source file.
type place struct {
	file debuginfo.Text
	line uint32
}

// A scope is the outer function or an inlined call, as far as the rows of a block have described it.
type scope struct {
	name          debuginfo.Text
	parent, depth int32
	call          place // in the parent
	place         place // of the last row in this scope
}

// decodeRows applies the rows up to the distance target from the start of their block. It appends the scopes to scopes, which
// is empty, and also returns the number of the scope at target.
func decodeRows(d *decoder, target uint64, scopes []scope) (_ []scope, current int32) {
	scopes = append(scopes, scope{})
	for d.left() > 0 {
		head := d.number()
		if head>>distanceShift > target {
			break
		}
		target -= head >> distanceShift
		switch head & moveMask {
		case toParent:
			current = scopes[current].parent
		case toScope:
			n := d.number()
			if n >= uint64(len(scopes)) {
				d.fail()
				return scopes, 0
			}
			current = int32(n)
		case toNewCall:
			scopes, current = enter(scopes, current, debuginfo.Text(d.number()))
		}
		p := &scopes[current].place
		if head&newFile != 0 {
			p.file = debuginfo.Text(d.number())
		}
		p.line += uint32(d.signed())
	}
	return scopes, current
}

// enter adds the scope of a call at the current place of the scope parent, and returns its number.
func enter(scopes []scope, parent int32, name debuginfo.Text) ([]scope, int32) {
	from := scopes[parent]
	return append(scopes, scope{name: name, parent: parent, depth: from.depth + 1, call: from.place}), int32(len(scopes))
}

// A block has the rows from start to the next block, or to the end of its part of a function. It depends on no other block.
type block struct {
	start uint64
	rows  []byte
}

// A rowEncoder turns the lines and calls of one function after another into blocks.
type rowEncoder struct {
	texts  *texts
	blocks []block // of all functions

	// The current function.
	calls   []debuginfo.Call
	callers []int32 // for each call, the index of the call that contains it, or none
	lines   []debuginfo.Line
	place   place  // of the last line that was taken from lines
	inner   []span // the innermost calls that are not encoded yet; id is an index in calls

	// The current block.
	start, address uint64
	rows           []byte
	count          int
	scopes         []scope
	current        int32
	scopeOf        []int32 // for each call, its number in scopes, or 0
	entered        []int32 // the calls that are in scopes

	stack         []int32
	ranges, parts []span
	flattener     flattener
}

// begin starts a function. The caller then encodes its ranges in rising order.
func (e *rowEncoder) begin(f *debuginfo.Function) {
	e.calls, e.lines, e.place = f.Calls, f.Lines, place{}
	e.callers, e.ranges, e.stack = e.callers[:0], e.ranges[:0], e.stack[:0]
	for i, c := range f.Calls {
		caller := int32(none)
		if c.Depth >= 0 && c.Depth <= len(e.stack) && c.Depth < debuginfo.MaxDepth {
			if c.Depth > 0 {
				caller = e.stack[c.Depth-1]
			}
			e.stack = append(e.stack[:c.Depth], int32(i))
			for _, r := range c.Ranges {
				e.ranges = append(e.ranges, span{r.Start, r.End, int32(i)})
			}
		}
		e.callers = append(e.callers, caller)
	}
	slices.SortFunc(e.ranges, func(a, b span) int { return cmp.Compare(a.start, b.start) })
	e.parts = e.flattener.flatten(e.parts[:0], e.ranges)
	e.inner = e.parts
	e.scopeOf = slices.Grow(e.scopeOf[:0], len(f.Calls))[:len(f.Calls)] // endBlock leaves only zeros
}

// encode adds the blocks of one range of the function.
func (e *rowEncoder) encode(r symfile.Range) {
	e.startBlock(r.Start)
	for address := r.Start; address < r.End; {
		if e.count >= blockRows {
			e.endBlock()
			e.startBlock(address)
		}
		call, next := e.advance(address)
		e.moveTo(address, call, e.place)
		address = next
	}
	e.endBlock()
}

// advance sets e.place to the line at address. It returns the innermost call there, and the next address where either changes.
func (e *rowEncoder) advance(address uint64) (call int32, next uint64) {
	for len(e.lines) > 0 && e.lines[0].Addr <= address {
		e.place, e.lines = place{e.lines[0].File, e.lines[0].Line}, e.lines[1:]
	}
	inner, next := spanAt(&e.inner, address)
	if len(e.lines) > 0 {
		next = min(next, e.lines[0].Addr)
	}
	return inner, next
}

// moveTo adds the rows that lead to a place in a call. If the block does not have the call yet, they first lead to the place
// of the call.
func (e *rowEncoder) moveTo(address uint64, call int32, to place) {
	var target int32
	if call != none {
		target = e.scopeOf[call]
	}
	switch {
	case call != none && target == 0:
		c := &e.calls[call]
		e.moveTo(address, e.callers[call], place{c.File, c.Line})
		e.scopes, e.current = enter(e.scopes, e.current, c.Name)
		e.scopeOf[call], e.entered = e.current, append(e.entered, call)
		e.texts.use(c.Name)
		e.addRow(address, toNewCall, uint64(c.Name), to)
	case target == e.current:
		if to != e.scopes[target].place {
			e.addRow(address, stay, 0, to)
		}
	case target == e.scopes[e.current].parent:
		e.current = target
		e.addRow(address, toParent, 0, to)
	default:
		e.current = target
		e.addRow(address, toScope, uint64(target), to)
	}
}

// addRow adds a row that has moved to the current scope.
func (e *rowEncoder) addRow(address, move, operand uint64, to place) {
	from := &e.scopes[e.current].place
	head := (address-e.address)<<distanceShift | move
	if to.file != from.file {
		head |= newFile
	}
	e.rows = binary.AppendUvarint(e.rows, head)
	if move >= toScope {
		e.rows = binary.AppendUvarint(e.rows, operand)
	}
	if to.file != from.file {
		e.texts.use(to.file)
		e.rows = binary.AppendUvarint(e.rows, uint64(to.file))
	}
	e.rows = binary.AppendVarint(e.rows, int64(int32(to.line-from.line)))
	*from, e.address = to, address
	if address > e.start { // the rows that restore deep calls must not fill the block
		e.count++
	}
}

func (e *rowEncoder) startBlock(address uint64) {
	e.start, e.address, e.rows, e.count = address, address, e.rows[:0], 0
	e.scopes, e.current = append(e.scopes[:0], scope{}), 0
}

func (e *rowEncoder) endBlock() {
	e.blocks = append(e.blocks, block{e.start, bytes.Clone(e.rows)})
	for _, call := range e.entered {
		e.scopeOf[call] = 0
	}
	e.entered = e.entered[:0]
}
