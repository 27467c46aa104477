// Package packing decides which files are stored in the zstd container of package cab. Clients and nodes share this rule. It applies
// only from feature level 21, which the callers check.
//
// Linux debuggers decompress zstd faster than a gigabit link delivers it, but not gzip. Other files are requested by clients that need
// gzip or a CAB file, and small or already compressed files gain too little.
package packing

import (
	"bytes"
	"io"

	"symkeep/internal/symfile/elf"
)

// MinZstdSize is the size of the smallest file that is stored as zstd.
const MinZstdSize = 1<<20 + 1

// SuitsZstd reports whether a file is stored as zstd: it is a large ELF file without compressed sections. It reads only the file's
// headers, and reports false if that fails.
func SuitsZstd(r io.ReaderAt, size int64) bool {
	if size < MinZstdSize {
		return false
	}
	f, err := elf.Parse(r, size)
	if err != nil {
		return false
	}
	for i := range f.Sections {
		if f.Sections[i].Compressed() {
			return false
		}
	}
	return true
}

// MaySuitZstd guesses the result of SuitsZstd from the first bytes of a file.
func MaySuitZstd(head []byte, size int64) bool {
	return size >= MinZstdSize && bytes.HasPrefix(head, []byte("\x7fELF"))
}
