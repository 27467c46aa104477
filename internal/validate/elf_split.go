package validate

import (
	"path"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// checkSplitDWARF is ELF-DWP, and ELF-DWO from both sides: skeletons whose debug information
// is missing or cannot be served, and .dwo and .dwp files.
func (q *elfPairs) checkSplitDWARF() {
	u := &splitUnits{packed: map[uint64][]*subject{}, loose: map[uint64]bool{}, wanted: map[uint64]bool{}}
	factsOf(q.p, func(s *subject, f *elfFacts) {
		for _, id := range f.splitUnits {
			if f.dwp {
				u.packed[id] = append(u.packed[id], s)
			} else {
				u.loose[id] = true
			}
		}
		for _, id := range f.units.DWOIDs {
			u.wanted[id] = true
		}
		u.images, u.dwarf = u.images || f.exe, u.dwarf || f.dwarf
	})
	factsOf(q.p, func(s *subject, f *elfFacts) {
		switch {
		case f.dwo || f.dwp:
			s.checkSplitFile(f, u)
		case f.units.Skeletons > 0:
			q.checkSkeletons(s, f, u)
			if !u.claimPackages(f) {
				s.addAs(catalog.Warning, "ELF-DWO", 0, "its debug info is spread over several .dwp files, but debuggers read only one")
			}
		}
	})
	factsOf(q.p, func(s *subject, f *elfFacts) {
		if f.dwp && len(s.Keys) > 0 { // the protocol of debuginfod has no request for it
			s.add("ELF-DWP", 0, "debuggers cannot fetch this file, but you can download it manually from /%s", s.Keys[0].Key.Paths()[0])
		}
	})
}

// splitUnits are the units of split DWARF in a package, by id.
type splitUnits struct {
	packed map[uint64][]*subject // the .dwp files that have them
	loose  map[uint64]bool       // in a .dwo
	wanted map[uint64]bool       // by a skeleton
	images bool                  // the package has a program
	dwarf  bool                  // and debug information beside split DWARF
}

// claimPackages gives the .dwp of an image a key with its build id, and reports false where the
// units are there, and no .dwp has all of them. Images share units: theirs is the smallest that
// has all, but for those that are nowhere.
func (u *splitUnits) claimPackages(f *elfFacts) bool {
	units := slices.DeleteFunc(slices.Clone(f.units.DWOIDs), func(id uint64) bool { return u.packed[id] == nil })
	if len(units) == 0 || f.build == "" {
		return true
	}
	rarest := slices.MinFunc(units, func(a, b uint64) int { return len(u.packed[a]) - len(u.packed[b]) })
	have := func(s *subject) []uint64 { return s.facts.(*elfFacts).splitUnits } // in order
	theirs := slices.DeleteFunc(slices.Clone(u.packed[rarest]), func(s *subject) bool {
		return slices.ContainsFunc(units, func(id uint64) bool { _, ok := slices.BinarySearch(have(s), id); return !ok })
	})
	slices.SortStableFunc(theirs, func(a, b *subject) int { return len(have(a)) - len(have(b)) })
	for _, s := range theirs {
		if len(have(s)) == len(have(theirs[0])) {
			s.addKey(symid.StoreKey(s.name, f.build.String()), RankFull)
		}
	}
	return len(theirs) > 0
}

func (q *elfPairs) checkSkeletons(s *subject, f *elfFacts, u *splitUnits) {
	inDWP, inDWO := 0, 0
	for _, id := range f.units.DWOIDs {
		switch {
		case u.packed[id] != nil:
			inDWP++
		case u.loose[id]:
			inDWO++
		}
	}
	if len(f.units.DWOIDs) == 0 && len(q.byName[symid.Fold(s.name)+".dwp"]) > 0 {
		return // ids unreadable, as in an unknown form; the name has to do
	}
	missing := f.units.Skeletons - inDWP - inDWO
	if inDWP == 0 && f.build != "" {
		for _, name := range []string{s.name, strings.TrimSuffix(s.name, path.Ext(s.name))} { // app.debug shares app.dwp with app
			q.p.need(s, "ELF-DWO", symid.StoreKey(name+".dwp", f.build.String()))
		}
	}
	switch {
	case missing == 0 && inDWO == 0:
	case missing == 0:
		s.addAs(catalog.Warning, "ELF-DWO", 0, "the debug info for %d compilation units is in separate .dwo files, which debuggers cannot fetch", inDWO)
	case f.units.Skeletons == f.units.Units && inDWP+inDWO == 0:
		s.add("ELF-DWO", 0, "contains only skeleton units; the debug info for %d compilation units is in .dwo files that are not in the package", missing)
	default:
		s.addAs(catalog.Warning, "ELF-DWO", 0, "the debug info for %d of %d compilation units is in .dwo files that are not in the package", missing, f.units.Units)
	}
}

// checkSplitFile judges a .dwo or .dwp, which has no id to be asked for by. Beside images a
// .dwo that none of them needs is no mistake: build folders have those of objects that were not
// linked, and of former builds. Neither is one that a .dwp stands for.
func (s *subject) checkSplitFile(f *elfFacts, u *splitUnits) {
	used := slices.ContainsFunc(f.splitUnits, func(id uint64) bool { return u.wanted[id] })
	packed := !slices.ContainsFunc(f.splitUnits, func(id uint64) bool { return u.packed[id] == nil })
	switch {
	case f.dwp && !used:
		s.addAs(catalog.Warning, "ELF-DWO", 0, "no binary in the package references its %d compilation units", len(f.splitUnits))
	case f.dwp:
	case used && packed:
		s.addAs(catalog.Info, "ELF-DWO", 0, "its compilation units are also in a .dwp file")
	case used:
		s.addAs(catalog.Warning, "ELF-DWO", 0, "is stored with the package, but debuggers cannot request it because it has no build ID")
	case u.images && u.dwarf:
		s.addAs(catalog.Info, "ELF-DWO", 0, "no binary in the package references its compilation units")
	case u.images:
		s.addAs(catalog.Warning, "ELF-DWO", 0, "no binary in the package references it, because the binaries are stripped")
	default:
		s.add("ELF-DWO", 0, "debuggers cannot request a %s file that was pushed without its binary, because it has no build ID", path.Ext(s.name))
	}
}
