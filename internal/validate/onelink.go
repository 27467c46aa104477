package validate

import (
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/breakpad"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symfile/pe"
)

// oneLink tells by the kind of two files with one id whether they come from one link, and
// were only stripped, signed, or installed with another RUNPATH, after it, or whether they tell
// of the same code, in other words. An id can be forced upon different programs: their code is
// compared. Data is not: .NET writes names into the launcher that is the same for all programs.
var oneLink = map[catalog.FileKind]func(a, b *input) bool{
	catalog.KindPE:       oneLinkPE,
	catalog.KindPDB:      oneLinkPDB,
	catalog.KindELF:      oneLinkELF,
	catalog.KindMachO:    oneLinkMachO,
	catalog.KindBreakpad: oneModule,
}

// oneLinkPE compares the code. What comes after the link is elsewhere: signatures, resources such as
// the version, what is appended. Launchers of .NET and Electron are one link for years of releases.
func oneLinkPE(a, b *input) bool {
	x, y, ok := openBoth(pe.Open, a, b)
	if !ok {
		return false
	}
	p, q := codeOf(x), codeOf(y)
	if len(p) != len(q) || needOtherPDBs(x, y) {
		return false
	}
	var masked []span
	if flags, name, n, ok := x.StrongName(); ok && n <= maxStrongName {
		masked = []span{{flags, 4}, {name, n}}
	}
	left, compared := a.size, len(p) == 0 // resources alone are all the same to a debugger
	for i, s := range p {
		t, code := q[i], x.Content(s)
		if left -= code.Size(); left < 0 { // sections lie apart from each other
			return false
		}
		if s.Name != t.Name || s.VirtualAddress != t.VirtualAddress || !equalBut(code, y.Content(t), int64(s.RawOffset), masked...) {
			return false
		}
		compared = compared || code.Size() > 0
	}
	if compared {
		return true
	}
	dx, dy := x.Section(".debug_line"), y.Section(".debug_line") // of the debug half, which has no code
	return dx != nil && dy != nil && equalBut(x.Content(dx), y.Content(dy), 0)
}

// needOtherPDBs reports whether both images refer to a PDB, but not to the same one. Two links within one second can differ only in data.
func needOtherPDBs(x, y *pe.File) bool {
	p, _ := new(Identity).addRecords(x)
	q, _ := new(Identity).addRecords(y)
	return p != "" && q != "" && p != q
}

// signedAlike reports whether both images have a signature, or none has.
func signedAlike(a, b *input) bool {
	x, y, ok := openBoth(pe.Open, a, b)
	if !ok {
		return false
	}
	_, _, p := x.Certificate()
	_, _, q := y.Certificate()
	return p == q
}

// maxStrongName is more than any key signs with, in bytes.
const maxStrongName = 4 << 10

// codeOf returns the sections with code. An image of resources alone has none.
func codeOf(f *pe.File) (all []*pe.Section) {
	for i := range f.Sections {
		if s := &f.Sections[i]; s.HasCode() {
			all = append(all, s)
		}
	}
	return all
}

func oneLinkELF(a, b *input) bool {
	x, y, ok := openBoth(elf.Parse, a, b)
	if !ok {
		return false
	}
	if len(x.Sections) == 0 || len(y.Sections) == 0 {
		return sameLoadedCode(x, y, a, b)
	}
	p, q := programOf(x, a.size), programOf(y, b.size)
	if len(p) > 0 && len(q) > 0 { // dwz changes the DWARF data of a program, too
		alike := func(s, t *elf.Section) bool { return s.Addr == t.Addr && s.Size == t.Size }
		return slices.EqualFunc(p, q, alike) && equalSections(x, p, y, q)
	}
	if x.Dart() && y.Dart() { // the build ID is a hash of the code alone, so the debug files may differ
		return slices.Equal(x.Code(), y.Code())
	}
	dx, dy := x.DebugLine(), y.DebugLine() // which dwz leaves as it is
	if dx == nil && dy == nil {
		dx, dy = x.DebugInfo(), y.DebugInfo()
	}
	return dx != nil && dy != nil && equalSections(x, []*elf.Section{dx}, y, []*elf.Section{dy})
}

// sameLoadedCode compares two files of which at least one has lost its section headers, as sstrip does for OpenWrt.
func sameLoadedCode(x, y *elf.File, a, b *input) bool {
	if len(x.Sections) == 0 {
		x, y, a, b = y, x, b, a
	}
	var code []symfile.Range
	for _, s := range programOf(x, a.size) {
		code = append(code, symfile.RangeAt(s.Addr, s.Size))
	}
	if len(x.Sections) == 0 {
		code = x.SegmentCode()
	}
	left := uint64(min(a.size, b.size))
	for _, r := range code {
		p, q := x.LoadedBytes(r), y.LoadedBytes(r)
		if r.Size() > left || p == nil || q == nil || !equalBut(p, q, 0) {
			return false
		}
		left -= r.Size()
	}
	return len(code) > 0
}

// programOf returns the code of a program, or its data if it has no code. What chrpath and
// patchelf change has other types, but for the path in .interp. A file whose sections do not lie
// apart from each other is no program.
func programOf(f *elf.File, size int64) []*elf.Section {
	var code, data []*elf.Section
	left := uint64(size)
	for i := range f.Sections {
		switch s := &f.Sections[i]; {
		case s.Type != elf.SectionProgBits || !s.Allocated() || s.Size == 0 || s.Name == ".interp":
		case s.Size > left:
			return nil
		case s.Executable():
			code, left = append(code, s), left-s.Size
		default:
			data, left = append(data, s), left-s.Size
		}
	}
	if len(code) > 0 {
		return code
	}
	return data
}

// equalSections compares addresses and unpacked content. Damaged sections equal none.
func equalSections(x *elf.File, a []*elf.Section, y *elf.File, b []*elf.Section) bool {
	p, err := sumSections(x, a)
	if err != nil {
		return false
	}
	q, err := sumSections(y, b)
	return err == nil && p == q
}

func sumSections(f *elf.File, sections []*elf.Section) (catalog.Digest, error) {
	h := sha256.New()
	for _, s := range sections {
		r, size, err := f.Open(s)
		if err != nil {
			return catalog.Digest{}, err
		}
		fmt.Fprintln(h, s.Addr, size)
		_, err = io.Copy(h, r)
		r.Close()
		if err != nil {
			return catalog.Digest{}, err
		}
	}
	return catalog.Digest(h.Sum(nil)), nil
}

// oneLinkMachO compares the slices of one UUID: their code, and where their sections are. That has to
// do for a dSYM, which has no code: the linker leaves out of the UUID in which directory a program
// was built, and the DWARF data names that.
func oneLinkMachO(a, b *input) bool {
	p, err := sumSlices(a)
	if err != nil {
		return false
	}
	q, err := sumSlices(b)
	if err != nil {
		return false
	}
	shared := false
	for id, sum := range p {
		other, ok := q[id]
		if ok && other != sum {
			return false
		}
		shared = shared || ok
	}
	return shared
}

// A sliceID tells the slices of a file apart: Go gives all of them one UUID.
type sliceID struct{ arch, uuid string }

func sumSlices(in *input) (map[sliceID]catalog.Digest, error) {
	f, err := macho.Parse(in, in.size)
	if err != nil {
		return nil, err
	}
	sums, left := map[sliceID]catalog.Digest{}, uint64(in.size)
	for i := range f.Slices {
		s, h, compared := &f.Slices[i], sha256.New(), false
		for j := range s.Sections {
			c := &s.Sections[j]
			if c.Segment == "__DWARF" {
				continue
			}
			compared = true
			fmt.Fprintln(h, c.Address, c.Size)
			if !c.HasCode() || !s.Holds(c) {
				continue
			}
			if c.Size > left { // sections lie apart from each other
				return nil, macho.ErrHeader
			}
			left -= c.Size
			if _, err := io.Copy(h, io.NewSectionReader(in, s.Offset+int64(c.Offset), int64(c.Size))); err != nil {
				return nil, err
			}
		}
		if compared {
			sums[sliceID{s.Arch(), s.UUID.String()}] = catalog.Digest(h.Sum(nil))
		}
	}
	return sums, nil
}

// oneModule reports whether two .sym files were made of one binary, such as by two versions of
// dump_syms. A UUID or GUID tells, which is the id but on Linux and its kin: there it may have been made
// up for want of a build id.
func oneModule(a, b *input) bool {
	x, y, ok := openBoth(breakpad.ReadHead, a, b)
	if !ok || !strings.EqualFold(x.Module.OS, y.Module.OS) {
		return false
	}
	if x.CodeID != "" && y.CodeID != "" {
		return strings.EqualFold(x.CodeID, y.CodeID)
	}
	return slices.Contains([]string{"mac", "ios", "windows"}, strings.ToLower(x.Module.OS))
}
