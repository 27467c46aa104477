// Package functions reads functions, their lines and their inlined calls from DWARF 2 to 5, in the 32-bit and 64-bit format and
// in both byte orders. It follows references into other units, into the common file of dwz, and into a package of split DWARF.
// It also lists the source files, so that they are pushed under the paths that stacks show.
//
// It reads one unit at a time. Large sections are read as streams or from a temporary file, and all caches are bounded, so memory
// depends on the largest unit and not on the file. A call of Read uses one goroutine, and calls do not share anything.
//
// Sources: DWARF 5 sections 2.17 (code addresses), 3.3 (subroutines), 6.2 (line numbers), 7.3 (split and supplementary files) and
// 7.5 (units, abbreviations, forms); DWARF 2 to 4 where they differ; the GNU Fission pages; dwz for the forms GNU_ref_alt and GNU_strp_alt.
package functions

import (
	"errors"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
	"symkeep/internal/symfile/dwarf"
)

// A Module is a linked program or library with DWARF.
type Module struct {
	File    dwarf.File
	Common  dwarf.File // the file that dwz has moved shared entries to. If it is nil, the names in it are unknown
	Package dwarf.File // the dwp file. If it is nil, split units yield only their lines

	Base    uint64          // the address that offsets in the module count from
	Code    []symfile.Range // the addresses of the executable sections, including Base
	TempDir string          // for the temporary file; "" is the directory of the system

	// Unreadable reports whether the demangler fails on a linkage name. The function then gets its name from the source. It may be nil.
	Unreadable func(linkage []byte) bool
}

// Gaps says what Read could not pass on.
type Gaps struct {
	Damaged    int  // the number of units with damaged data
	LacksSplit bool // a skeleton has code, and its split unit is not in Module.Package
}

// Read passes the functions of m to sink. Code that has lines but belongs to no function comes as functions without a name.
//
// Read skips damaged and missing data. An error comes from sink, from the files or from the temporary file, or says that a section
// does not unpack or exceeds a limit.
func Read(m Module, sink debuginfo.Sink) (Gaps, error) {
	return read(m, sink, cachedPages)
}

// read is Read with the number of pages that each section may keep in memory.
func read(m Module, sink debuginfo.Sink, pages uint64) (Gaps, error) {
	r := newReader(m, sink, pages)
	count := func() {
		if r.damaged {
			r.gaps.Damaged, r.damaged = r.gaps.Damaged+1, false
		}
	}
	count()
	for off := range r.main.unitOffsets {
		if u := r.main.unit(off); u != nil && u.compiled {
			r.readUnit(u)
		}
		if count(); r.store.err != nil {
			break
		}
	}
	count()
	r.store.verify()
	r.store.close()
	return r.gaps, r.store.err
}

// A reader is the state of one call of Read.
type reader struct {
	sink       debuginfo.Sink
	code       code
	unreadable func(linkage []byte) bool
	store      store
	gaps       Gaps

	main, common, dwp *file // the last two may be nil
	splitUnits        map[uint64]dwarf.SplitUnit

	cached, maxCached int  // bytes in the caches of the files
	damaged           bool // the current unit, or data that it refers to
	names             nameCache

	// These are reused for each unit or function.
	abbrevs  abbrevReader
	lines    lineTable
	outline  outline
	function debuginfo.Function
	ranges   []symfile.Range // of the function and its calls
	covered  []symfile.Range // by the functions of the unit, or outside of the unit
	text     []byte
}

func newReader(m Module, sink debuginfo.Sink, pages uint64) *reader {
	r := &reader{sink: sink, unreadable: m.Unreadable, code: newCode(m.Base, m.Code), store: store{dir: m.TempDir, pages: pages, steps: freeSteps}}
	r.main, r.maxCached = newFile(r, m.File, ""), maxCached
	if m.Common != nil {
		r.common = newFile(r, m.Common, "")
	}
	if m.Package != nil {
		r.dwp = newFile(r, m.Package, ".dwo")
		var err error
		r.splitUnits, err = dwarf.SplitUnits(m.Package)
		if errors.Is(err, dwarf.ErrDamaged) {
			r.damaged = true
		} else {
			r.store.fail(err)
		}
	}
	return r
}
