package validate

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symid"
)

// elfPairs pairs images with debug files by build id; names only detect what
// should have been a pair.
type elfPairs struct {
	p      *pkg
	byID   map[symid.BuildID][]*subject
	byName map[string][]*subject // by folded base name, readable or not

	mismatched map[string]bool // the keys of byName that ELF-PAIR has reported
}

// checkELFPairs is what ELF files say about each other: ELF-PAIR, ELF-LAYOUT,
// ELF-DLINK-MISSING, ELF-DLINK-CRC, ELF-ALTLINK, ELF-DWO, ELF-DWP, and ELF-NODEBUG for
// images.
func checkELFPairs(p *pkg) error {
	q := &elfPairs{p: p, byID: map[symid.BuildID][]*subject{}, byName: map[string][]*subject{}, mismatched: map[string]bool{}}
	for _, s := range p.subjects {
		if s.Kind == catalog.KindELF && !s.ignored {
			q.byName[symid.Fold(s.name)] = append(q.byName[symid.Fold(s.name)], s)
		}
	}
	factsOf(p, func(s *subject, f *elfFacts) {
		if f.build != "" {
			q.byID[f.build] = append(q.byID[f.build], s)
		}
	})
	var err error
	factsOf(p, func(s *subject, f *elfFacts) {
		if err == nil {
			err = q.checkImage(s, f)
		}
		q.checkAltLink(s, f)
	})
	if err != nil {
		return err
	}
	factsOf(p, q.checkOrphan)
	q.checkSplitDWARF()
	return nil
}

// checkImage judges one image with the debug files of its build id and the one its
// link names.
func (q *elfPairs) checkImage(s *subject, f *elfFacts) error {
	if !f.exe || f.build == "" {
		return nil
	}
	var partners []*subject
	for _, d := range q.byID[f.build] {
		if g := d.facts.(*elfFacts); d != s && g.split {
			q.compareHalves(s, f, d, g)
			partners = append(partners, d)
		}
	}
	switch {
	case debugName(s.name) && len(q.byID[f.build]) > 1 && !q.hasDebug(f.build):
		s.addAs(catalog.Error, "ELF-NODEBUG", 0, "is named like a debug file, but is a copy of the stripped binary")
	case f.link != nil:
		return q.checkLink(s, f, partners)
	case len(s.programs) > 0 && !f.debug && len(partners) == 0 && !f.mini && !q.hasDebug(f.build):
		s.addNoDebugFile("ELF-NODEBUG", 0, "the binary is stripped, and its debug file is not in the package")
		q.p.need(s, "ELF-NODEBUG", symid.BuildIDKey(f.build, symid.Debuginfo, ""))
	}
	return nil
}

// checkOrphan reports a debug file whose unwind rules are only in an image that the package lacks.
func (q *elfPairs) checkOrphan(s *subject, f *elfFacts) {
	if q.mismatched[symid.Fold(s.name)] || slices.ContainsFunc(s.found, func(l located) bool { return l.Severity == catalog.Error }) {
		return
	}
	hasImage := slices.ContainsFunc(q.byID[f.build], func(s *subject) bool { return s.facts.(*elfFacts).exe })
	if f.split && f.debug && f.text != nil && f.build != "" && !hasImage && !s.quality[catalog.QualityUnwind] {
		s.add("ELF-ORPHAN", 0, "no binary in the package has %s", f)
		q.p.need(s, "ELF-ORPHAN", symid.BuildIDKey(f.build, symid.Executable, ""))
	}
}

// hasDebug reports whether any file of the build id has debug data.
func (q *elfPairs) hasDebug(b symid.BuildID) bool {
	return slices.ContainsFunc(q.byID[b], func(s *subject) bool { return s.facts.(*elfFacts).debug })
}

// compareHalves reports when two files of one build id cannot be halves of one
// link.
func (q *elfPairs) compareHalves(s *subject, f *elfFacts, d *subject, g *elfFacts) {
	if f.machine != g.machine {
		d.add("ELF-PAIR", 18, "was built for %s, but %s has the same build ID and was built for %s", g.machine.Name, s.Path, f.machine.Name)
		return
	}
	if a, b := f.text, g.text; a != nil && b != nil && *a != *b {
		d.add("ELF-LAYOUT", 0, "its .text section is %d bytes at %#x, but in %s, which has the same build ID, it is %d bytes at %#x", b.Size, b.Addr, s.Path, a.Size, a.Addr)
	}
}

func machineOf(f *elf.File) elfMachine {
	order := "little-endian"
	if f.BigEndian() {
		order = "big-endian"
	}
	return elfMachine{f.Machine, fmt.Sprintf("%s (%d-bit %s)", f.Arch(), 32*int(f.Class), order)}
}

// checkLink judges the debug link of an image. A debug file of the right build id
// counts under any name; the checksum can be judged only under the one linked.
func (q *elfPairs) checkLink(s *subject, f *elfFacts, partners []*subject) error {
	name := symid.BaseName(f.link.Name)
	var others []string
	var match *subject
	unreadable := false
	for _, d := range q.byName[symid.Fold(name)] {
		g, ok := d.facts.(*elfFacts)
		switch {
		case d == s:
		case !ok:
			unreadable = true // its own findings say why
		case g.build == f.build:
			match = d
		case q.ofAnother(d, g):
		default:
			others = append(others, fmt.Sprintf("%s (%s)", d.Path, g))
		}
	}
	switch {
	case match != nil:
		return q.checkLinkCRC(s, f, match)
	case len(partners) > 0 || unreadable:
	case len(others) > 0:
		q.mismatched[symid.Fold(name)] = true
		s.add("ELF-PAIR", 0, "has %s and its debug link names %q, but the package contains %s", f, name, strings.Join(others, ", "))
		s.nameDebugFile(name)
	case !f.dwarf:
		s.addNoDebugFile("ELF-DLINK-MISSING", 0, "needs %q with %s, which is not in the package", name, f)
		s.nameDebugFile(name)
		q.p.need(s, "ELF-DLINK-MISSING", symid.BuildIDKey(f.build, symid.Debuginfo, ""))
	}
	return nil
}

// ofAnother reports whether d, a debug file, is the half of an image of the package.
func (q *elfPairs) ofAnother(d *subject, f *elfFacts) bool {
	return slices.ContainsFunc(q.byID[f.build], func(s *subject) bool { return s != d && s.facts.(*elfFacts).exe })
}

func (q *elfPairs) checkLinkCRC(s *subject, f *elfFacts, d *subject) error {
	sum, err := q.p.checksum(d)
	if err != nil {
		return err
	}
	if sum != f.link.CRC {
		s.add("ELF-DLINK-CRC", 0, "its debug link expects checksum %08x for %q, but the checksum of %s is %08x", f.link.CRC, f.link.Name, d.Path, sum)
	}
	return nil
}

// checkAltLink judges files with DWARF only: strip leaves the link in images.
func (q *elfPairs) checkAltLink(s *subject, f *elfFacts) {
	if f.alt == nil || !f.dwarf || q.hasDebug(f.alt.BuildID) {
		return
	}
	s.add("ELF-ALTLINK", 0, "needs the dwz file %q with build id %s, which is not in the package", f.alt.Name, f.alt.BuildID)
	s.linkLast(catalog.FindingLinks{Needs: catalog.TextList("buildid/" + f.alt.BuildID.String() + "/debuginfo")})
	q.p.need(s, "ELF-ALTLINK", symid.BuildIDKey(f.alt.BuildID, symid.Debuginfo, ""))
}
