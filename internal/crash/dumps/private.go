package dumps

import (
	"encoding/binary"
	"slices"
	"unicode/utf16"

	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
)

// This file removes the messages of a dump from its stacks, which the command sends to a node. Programs often format a message in a
// local variable.

// Lengths of the pieces that a copy is recognized by, in characters. Later calls may have overwritten the other pieces.
const (
	minPiece = 4 // a shorter message is in a stack by chance
	maxPiece = 8
)

// blank replaces the bytes of a copy. Zeros would look like the regular end of a smashed stack.
const blank = 0xfe

// blankMessages overwrites the copies of the messages of a crash in its stacks. It keeps every word that an unwinder may follow.
func blankMessages(c *api.Crash) {
	narrow, wide := pieces{width: 1}, pieces{width: 2}
	add := func(message string) {
		narrow.add([]byte(message))
		var b []byte
		for _, unit := range utf16.Encode([]rune(message)) {
			b = binary.LittleEndian.AppendUint16(b, unit)
		}
		wide.add(b)
	}
	add(c.Info.Cause.Message)
	for _, t := range c.Threads {
		for _, e := range t.Exceptions {
			add(e.Cause.Message)
		}
	}
	arch, modules := cfi.ArchOf(c.System.CPU), sortModules(c.Modules)
	if narrow.all == nil || arch == nil {
		return
	}
	for _, t := range c.Threads {
		stacks := []stackMemory{{t.StackAt, t.Stack}, {t.InterruptedAt, t.Interrupted}}
		if t.Go != nil {
			stacks = append(stacks, stackMemory{t.Go.StackAt, t.Go.Stack})
		}
		for _, s := range stacks {
			inPointer := func(i int) bool {
				v := unsigned(arch, s.wordAround(i, int(arch.Word)))
				return modules.at(v) >= 0 || slices.ContainsFunc(stacks, func(o stackMemory) bool { return v-uint64(o.at) < uint64(len(o.bytes)) })
			}
			narrow.blankIn(s.bytes, inPointer)
			wide.blankIn(s.bytes, inPointer)
		}
	}
}

type stackMemory struct {
	at    api.Hex
	bytes []byte
}

// wordAround returns the aligned word that has the byte with the index i.
func (s stackMemory) wordAround(i, size int) uint64 {
	var word [8]byte
	if i -= int((uint64(s.at) + uint64(i)) % uint64(size)); i >= 0 {
		copy(word[:size], s.bytes[i:])
	}
	return binary.LittleEndian.Uint64(word[:])
}

// pieces has the parts of messages in one encoding.
type pieces struct {
	width  int // of a character, in bytes
	all    map[string]bool
	starts [1 << 16]bool // by the first two bytes. It saves most lookups
}

func (p *pieces) add(message []byte) {
	for piece := range slices.Chunk(message, maxPiece*p.width) {
		if len(piece) < maxPiece*p.width {
			piece = message[max(0, len(message)-maxPiece*p.width):]
		}
		if len(piece) < minPiece*p.width {
			return
		}
		if p.all == nil {
			p.all = map[string]bool{}
		}
		p.all[string(piece)], p.starts[binary.LittleEndian.Uint16(piece)] = true, true
	}
}

func (p *pieces) isPrefixOf(b []byte) bool {
	for n := minPiece * p.width; n <= min(maxPiece*p.width, len(b)) && p.starts[binary.LittleEndian.Uint16(b)]; n += p.width {
		if p.all[string(b[:n])] {
			return true
		}
	}
	return false
}

// blankIn overwrites each text from a piece to its end, because a cause has only the start of a long message.
func (p *pieces) blankIn(stack []byte, inPointer func(int) bool) {
	for i := 0; i < len(stack); i++ {
		if !p.isPrefixOf(stack[i:]) {
			continue
		}
		start := i
		for last := p.width - 1; i+last < len(stack) && stack[i]|stack[i+last] != 0 && !inPointer(i) && !inPointer(i+last); {
			i += p.width
		}
		for n := start; n < i; n++ {
			stack[n] = blank
		}
	}
}
