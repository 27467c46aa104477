package paste

import (
	"encoding/binary"
	"slices"
	"strings"
)

// Directories and archives contain images and other binary data beside logs, and a log may contain such data too, as after a power
// failure. No test on a file's first bytes can tell them apart, so this file removes the binary parts and keeps all that could be text.

// minText is the number of ASCII characters in a row that a piece of text has. The shortest frame is like a.dll+0x1.
const minText = 9

// isBinary has the control characters that neither texts nor terminals use. NUL is not among them, because of UTF-16.
var isBinary = func() (table [256]bool) {
	for b := rune(1); b < ' '; b++ {
		table[b] = !strings.ContainsRune("\a\b\t\n\v\f\r\x0e\x0f\x1b", b)
	}
	return table
}()

func isBinaryByte(b byte) bool { return isBinary[b] }

// withoutBinary splits data at its binary bytes, and returns the pieces that contain text as lines.
func withoutBinary(data []byte) []byte {
	if !slices.ContainsFunc(data, isBinaryByte) {
		return data
	}
	var kept []byte
	for at := nextASCII(data, 0); at >= 0; {
		start, end := at, at
		for start > 0 && !isBinary[data[start-1]] {
			start--
		}
		for end < len(data) && !isBinary[data[end]] {
			end++
		}
		if piece := data[start:end]; hasText(piece) {
			kept = append(append(kept, piece...), '\n')
		}
		at = nextASCII(data, end+1)
	}
	return kept
}

// nextASCII returns an offset from which eight bytes are ASCII, or -1. It skips no run of minText such bytes.
func nextASCII(data []byte, from int) int {
	const highBits = 0x8080808080808080
	for at := from; at+8 <= len(data); at += minText - 7 {
		if binary.LittleEndian.Uint64(data[at:])&highBits == 0 {
			return at
		}
	}
	return -1
}

// hasText reports whether a piece without binary bytes has minText ASCII characters in a row, not counting NULs.
func hasText(piece []byte) bool {
	run := 0
	for i := 0; i < len(piece) && run < minText; i++ {
		switch {
		case piece[i] >= 0x7f:
			run = 0
		case piece[i] != 0:
			run++
		}
	}
	return run == minText
}
