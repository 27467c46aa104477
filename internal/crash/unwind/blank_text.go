package unwind

import "symkeep/internal/symfile/cfi"

// In a 32-bit process, text often looks like addresses. The bytes "pass" are an address among the Windows system DLLs, and "AB" in
// UTF-16 is an address in a typical EXE. This file finds such text by its neighbors, so that it is blanked too.

// looksLikeText reports whether a word of a 32-bit stack is probably part of a string.
func (b *blanker) looksLikeText(stack region, offset uint64) bool {
	const word = 4
	before := stack.wordAt(cfi.X86, offset-word)
	value := stack.wordAt(cfi.X86, offset)
	after := stack.wordAt(cfi.X86, offset+word)
	switch pattern := printableBytes(value); pattern {
	case 0b0101, 0b1010, 0b0100, 0b1000: // UTF-16 and UTF-32, at any alignment
		return printableBytes(before) == pattern || printableBytes(after) == pattern
	case 0b1111:
		// A stack may itself be at printable addresses. Text hardly ever hits that small range, but saved frame pointers do.
		if b.isNearStack(before, 0) || b.isNearStack(value, 0) || b.isNearStack(after, 0) {
			return false
		}
		// About one return address in twenty is printable. Pointers into the same module often are too, and may surround it.
		m := b.moduleAt(value)
		amongPointers := m != nil && b.moduleAt(before) == m && b.moduleAt(after) == m
		return printableBytes(before) == pattern && printableBytes(after) == pattern && !amongPointers
	}
	return false
}

// printableBytes returns one bit for each printable ASCII byte of a 32-bit word. It returns 0 unless all other bytes are zero.
func printableBytes(word uint64) (pattern uint8) {
	for i := range 4 {
		switch c := byte(word >> (8 * i)); {
		case c >= ' ' && c <= '~':
			pattern |= 1 << i
		case c != 0:
			return 0
		}
	}
	return pattern
}
