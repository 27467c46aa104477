package functions

import (
	"errors"
	"maps"
	"math"
	"slices"

	"symkeep/internal/symfile/dwarf"
)

const (
	listPages  = 16      // that each section keeps in memory while the first entries of units are read
	listCached = 1 << 20 // bytes of units and abbreviations. Each unit is needed only once
	maxTables  = 1 << 20 // line tables that SourceFiles remembers
	languageGo = 0x16    // DW_LANG_Go
)

// A SourceFile is a file that code was compiled from.
type SourceFile struct {
	// Path is the path that Read gives the lines of the file. It may be relative, and may have dots and doubled slashes.
	Path string
	// Sum is the checksum of the content: its length tells MD5, SHA-1 and SHA-256 apart. It is
	// empty where debug information has none.
	Sum string
	// Unit is the Path of the file that the compiler was given. Another file with the same Unit
	// was included from there. It is empty if no unit of the line table has a name. Units of Go and
	// skeletons of split DWARF name no file, so unitGuesser chooses one.
	Unit string
}

// A Common has the texts of a file that dwz has moved shared entries to. They are unpacked once for all files that refer to them.
type Common struct{ r *reader }

// OpenCommon returns the texts of f. The caller closes them.
func OpenCommon(f dwarf.File) *Common { return &Common{newLister(f)} }

// Close removes the temporary file.
func (c *Common) Close() { c.r.store.close() }

// newLister returns a reader that visits only the first entry of each unit and the header of its line table.
func newLister(f dwarf.File) *reader {
	r := newReader(Module{File: f}, nil, listPages)
	r.store.sparse, r.maxCached = true, listCached
	return r
}

// SourceFiles calls visit for the files in the line table of each unit, and for the unit itself. So a file comes once for each unit
// that uses it. common may be nil.
//
// It skips damaged data, because dwarf.Walk describes the damage. An error comes from visit, or means that files may be missing
// although the data is intact.
func SourceFiles(f dwarf.File, common *Common, visit func(SourceFile) error) error {
	r := newLister(f)
	defer r.store.close()
	if common != nil {
		r.common = common.r.main
	}
	// A partial unit mostly shares the line table of a compiled unit, which knows more about it. So it waits until the end.
	const listed = math.MaxUint64
	tables := map[uint64]uint64{} // the offset of a partial unit that has the table, or listed
	for u := range r.roots {
		_, known := tables[u.lines.n]
		remember := u.lines.class == constant && (known || len(tables) < maxTables)
		if remember && u.partial && !known {
			tables[u.lines.n] = u.off
		}
		if !u.compiled {
			continue
		}
		if remember {
			tables[u.lines.n] = listed
		}
		if err := r.visitSources(u, visit); err != nil {
			return err
		}
	}
	for _, off := range slices.Sorted(maps.Values(tables)) {
		if off == listed {
			break
		}
		if err := r.visitSources(r.main.unit(off), visit); err != nil {
			return err
		}
	}
	if common != nil {
		return errors.Join(r.store.ownError(), common.r.store.ownError())
	}
	return r.store.ownError()
}

// UnitsWithLines calls visit with the path of each compiled unit that has a line table, and with the offset of the table, until visit
// returns false. The path is empty if it cannot be read, as in files whose shared texts dwz has moved elsewhere.
func UnitsWithLines(f dwarf.File, visit func(path string, table uint64) bool) {
	r := newLister(f)
	defer r.store.close()
	for u := range r.roots {
		if u.compiled && u.lines.class == constant && !visit(u.path(), u.lines.n) {
			return
		}
	}
}

// roots yields the units of the main file. A kernel module may have several sections with units, because no linker has merged them.
func (r *reader) roots(yield func(*unit) bool) {
	for _, info := range r.main.src.DebugSections(sectionNames[infoSection]) {
		if info.Unrelocated {
			continue
		}
		r.main.load(infoSection, []dwarf.Section{info})
		clear(r.main.units)
		for off := range r.main.unitOffsets {
			if u := r.main.unit(off); r.store.err != nil || u != nil && !yield(u) {
				return
			}
		}
	}
}

// path returns the path of the file that u was compiled from, or "".
func (u *unit) path() string {
	return string(u.appendFile(u.appendText(nil, u.folder, infoSection), source{name: u.name, in: infoSection}))
}

// visitSources visits the files in the line table of u, and then u itself. u may be nil.
func (r *reader) visitSources(u *unit, visit func(SourceFile) error) error {
	if u == nil {
		return nil
	}
	own := u.path()
	if u.language == languageGo || own == "" && u.dwoID.class != absent { // Go names the package, and a skeleton may name nothing
		g := &unitGuesser{visit: visit}
		if err := r.visitTable(u, "", g.add); err != nil {
			return err
		}
		return g.flush()
	}
	if err := r.visitTable(u, own, visit); err != nil || own == "" {
		return err
	}
	return visit(SourceFile{Path: own, Unit: own})
}

func (r *reader) visitTable(u *unit, own string, visit func(SourceFile) error) error {
	t := &r.lines
	if u.file.section(lineSection).unrelocated {
		return nil
	}
	t.readFiles(u)
	for i := 0; i < len(t.files) && r.store.err == nil; i++ {
		if path := t.join(&t.files[i]); len(path) > 0 {
			if err := visit(SourceFile{Path: string(path), Sum: t.sum(&t.files[i]), Unit: own}); err != nil {
				return err
			}
		}
	}
	return nil
}
