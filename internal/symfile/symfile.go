// Package symfile tells what a file is from its first bytes, and holds the few
// words that its sub-packages, one parser per format, share: names of
// architectures, addresses and functions, and the error for bytes that do not make sense.
//
// Parsers below this package take an io.ReaderAt and give facts: no policy, no
// I/O beyond the reader, no memory taken on the word of the file. They never
// panic on content. Values are safe for concurrent use once made.
package symfile

import (
	"fmt"
)

// Names of architectures, as catalog.File.Arch and catalog.IDs.Arch carry them.
// A parser that meets another one prints it as 0x and the number of its format.
const (
	ArchX86    = "x86"
	ArchX64    = "x64"
	ArchARM    = "arm"
	ArchARM64  = "arm64"
	ArchAnyCPU = "anycpu" // managed code of no architecture
)

// A FormatError says where a file stops making sense. Kind is a sentinel of the
// parser that callers test with errors.Is.
type FormatError struct {
	Off   int64  // bytes from the start of the file, or of the stream What names
	What  string // the field or structure
	Found string
	Want  string
	Kind  error
	Whole int64 // bytes that the file has by its headers; 0 if it is not cut off, or they do not tell
	Least bool  // it may have more than Whole
	Short bool  // the data ends before What is complete
	End   int64 // offset at which it ends, if Short
}

// maxWhole is more than any symbol file has: a larger size is a damaged number.
const maxWhole = 1 << 42

// WithWhole notes the size that the file has by its headers, if that is larger than size.
func (e *FormatError) WithWhole(size int64, whole uint64) *FormatError {
	if whole > uint64(size) && whole <= maxWhole {
		e.Whole = int64(whole)
	}
	return e
}

// CutOff returns the error of a file of size bytes that ends before what is complete. By its
// headers it has whole bytes.
func CutOff(kind error, size, whole int64, what string) *FormatError {
	return EndsAt(size, kind, size, what, fmt.Sprintf("%d bytes", whole)).WithWhole(size, uint64(whole))
}

// EndsAt returns the error of a structure at off whose data ends too early.
func EndsAt(end int64, kind error, off int64, what, want string) *FormatError {
	return &FormatError{Off: off, What: what, Found: fmt.Sprintf("the end at %d", end), Want: want, Kind: kind, Short: true, End: end}
}

// Error returns "what at 0xoff: found x, wanted y: kind".
func (e *FormatError) Error() string {
	return fmt.Sprintf("%s at %#x: found %s, expected %s: %v", e.What, e.Off, e.Found, e.Want, e.Kind)
}

// Unwrap returns Kind.
func (e *FormatError) Unwrap() error { return e.Kind }
