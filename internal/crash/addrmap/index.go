// Package addrmap writes and reads the index of a module. An index gives, for an offset in the module, the function, file, line
// and inlined calls, and the rule for unwinding. FORMAT.md specifies it.
//
// The package knows no symbol format: package build runs the readers, in the child process. A node only opens indexes. It reads
// them page by page, and verifies every checksum and bound. An Index and a Cache are safe for concurrent use, a Writer is not.
package addrmap

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
)

// Version is the version of the format. It also changes if the same file would give a better index, so a cache of indexes has
// it in their names.
const Version = 12

// ErrDamaged is wrapped by the errors about the content of an index. The caller should delete the index and build it again.
var ErrDamaged = errors.New("corrupt index")

const (
	magic       = "SYMKIDX" + string(rune(Version))
	trailerSize = 8
	// maxDirectory is enough for more than 10 GiB of unpacked pages. A directory takes up to 16 times its size in memory.
	maxDirectory = 4 << 20
)

// The tables of an index, in the order of the file.
const (
	codeTable = iota
	textTable
	nameTable
	ruleTable
	siteTable
	factTable
	tableCount
)

// Bits of the directory that say what an index has.
const (
	hasFunctions = 1 << iota
	hasLines
	hasSymbols
	hasRanges
	lacksSplit
	fixedAddresses
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// An Index is an open index.
type Index struct {
	r      io.ReaderAt
	cache  *Cache
	base   uint64
	ranges []symfile.Range
	info   Info
	tables [tableCount][]slot
}

// Info says what an index has.
type Info struct {
	Functions bool // from debug information
	Lines     bool
	Symbols   bool // that name code which no function covers
	Rules     bool
	Calls     bool  // the file had the code, so that Sites knows all calls
	RuleBytes int64 // the size of the pages that only unwinding needs: rules and calls
	Damaged   int   // how many parts of the file, such as units or modules, were left out because they are damaged
	// LacksSplit says that some functions and inlined calls are in split DWARF that was not available.
	LacksSplit bool
	// FixedAddresses is set for a non-PIE ELF executable, which always runs at the addresses that the linker assigned.
	FixedAddresses bool
}

// Open reads the directory of the index r, which has size bytes. The index reads pages from r until Close. Errors of Open and
// of the methods wrap ErrDamaged, or come from r.
func Open(r io.ReaderAt, size int64, cache *Cache) (*Index, error) {
	x := &Index{r: r, cache: cache}
	end := size - trailerSize
	if end < int64(len(magic)) {
		return nil, damaged("it is only %d bytes long", size)
	}
	head, err := x.read(0, len(magic))
	if err != nil {
		return nil, err
	}
	if string(head) != magic {
		return nil, damaged("it starts with %q, expected %q", head, magic)
	}
	trailer, err := x.read(end, trailerSize)
	if err != nil {
		return nil, err
	}
	length := int64(binary.LittleEndian.Uint32(trailer))
	if length > min(maxDirectory, end-int64(len(magic))) {
		return nil, damaged("invalid directory size %d in a file of %d bytes", length, size)
	}
	directory, err := x.read(end-length, int(length))
	if err != nil {
		return nil, err
	}
	if crc32.Checksum(directory, castagnoli) != binary.LittleEndian.Uint32(trailer[4:]) {
		return nil, damaged("directory checksum mismatch")
	}
	if !x.decodeDirectory(string(directory), end-length) {
		return nil, damaged("its directory does not match its pages")
	}
	return x, nil
}

// decodeDirectory reports whether the directory is well-formed, and its pages end at the offset end.
func (x *Index) decodeDirectory(directory string, end int64) bool {
	d := decoder{data: directory}
	x.base = d.number()
	has := d.number()
	x.info = Info{Functions: has&hasFunctions != 0, Lines: has&hasLines != 0, Symbols: has&hasSymbols != 0, Damaged: int(d.number())}
	x.info.LacksSplit = has&lacksSplit != 0
	x.info.FixedAddresses = has&fixedAddresses != 0
	if has&hasRanges != 0 {
		x.ranges = make([]symfile.Range, min(d.count(), MaxCodeRanges))
		for i := range x.ranges {
			x.ranges[i] = symfile.RangeAt(d.number(), d.number())
		}
	}
	offset := int64(len(magic))
	for t := range x.tables {
		const numbersPerPage = 3
		pages := d.count()
		if pages > d.left()/numbersPerPage {
			return false
		}
		x.tables[t] = make([]slot, pages)
		var first uint64
		for i := range x.tables[t] {
			first += d.number()
			size := d.number()
			if size > maxPage {
				return false
			}
			x.tables[t][i] = slot{first: first, offset: offset, size: int(size), sum: uint32(d.number())}
			if offset += int64(size); t == ruleTable || t == siteTable {
				x.info.RuleBytes += int64(size)
			}
		}
	}
	x.info.Rules, x.info.Calls = len(x.tables[ruleTable]) > 0, len(x.tables[siteTable]) > 0
	return !d.failed && d.left() == 0 && offset == end
}

// Base returns the address that the linker gave to offset 0. Sanitizers and tombstones print addresses that include it.
func (x *Index) Base() uint64 { return x.base }

// MaxCodeRanges bounds the result of CodeRanges.
const MaxCodeRanges = 16

// CodeRanges returns the offsets of the section .text of an ELF file, and then those of its executable segments. gdb and Linux count from
// these instead of the base.
func (x *Index) CodeRanges() []symfile.Range { return x.ranges }

// Info returns what the index has.
func (x *Index) Info() Info { return x.info }

// Rule returns the rule for unwinding the code at offset, or nil if the index has none.
func (x *Index) Rule(offset uint64) (cfi.Rule, error) {
	_, rule, err := x.find(ruleTable, offset)
	if rule == "" {
		return nil, err
	}
	return cfi.Rule(rule), nil
}

// Close removes the pages of the index from the cache. It does not close the reader.
func (x *Index) Close() {
	for _, slots := range x.tables {
		x.cache.drop(slots)
	}
}

func (x *Index) read(offset int64, size int) ([]byte, error) {
	b := make([]byte, size)
	switch n, err := x.r.ReadAt(b, offset); {
	case n == size:
		return b, nil
	case errors.Is(err, io.EOF):
		return nil, damaged("it ends before byte %d", offset+int64(size))
	default:
		return nil, err
	}
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}
