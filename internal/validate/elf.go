package validate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symid"
)

// rankInside is what debug information loses by standing in the image itself: a
// split file of the same link is smaller and is served before it, and the two are
// no conflict.
const rankInside = 5

// rankShared is what debug information loses whose common part dwz moved to another file: the
// tools of LLVM, LLDB included, do not read that, so any file with all of it goes first.
const rankShared = 8

// elfFacts is what the checks across the package need of an ELF file.
type elfFacts struct {
	machine    elfMachine
	text       *elfText      // nil without one
	mini       bool          // carries function names in .gnu_debugdata
	build      symid.BuildID // empty: none, or none that debuggers can ask for
	exe        bool          // holds the code
	split      bool          // holds the debug half only
	debug      bool          // DWARF or a symbol table
	dwarf      bool
	link       *elf.DebugLink
	alt        *elf.AltLink
	units      dwarf.Facts // of .debug_info
	splitUnits []uint64    // ids of the units of a .dwo or .dwp
	dwo, dwp   bool
	dart       bool // written by Dart's compiler
	target     target
}

// elfMachine is what code is for.
type elfMachine struct {
	Number uint16
	Name   string // with width and byte order; some numbers share one
}

// elfText is where the code of an image is, which a debug file of the same link has too.
type elfText struct{ Addr, Size uint64 }

// String names the file as people write it.
func (f *elfFacts) String() string {
	if f.build == "" {
		return "no build ID"
	}
	return "build ID " + f.build.String()
}

func identifyELF(r io.ReaderAt, size int64, name string) Identity {
	id := Identity{Class: ClassSymbol, Kind: catalog.KindELF}
	f, err := elf.Parse(r, size)
	if err != nil {
		return id
	}
	id.Arch = f.Arch()
	switch {
	case f.Type == elf.TypeCore:
		id.Class = ClassDump
		return id
	case f.EmptyCommon():
		id.Class = ClassHollow
		return id
	case f.Object() || f.Bytecode():
		id.Class = ClassObject
		return id
	}
	who, err := f.Identity()
	if err != nil {
		return id
	}
	part := f.KernelModule() && !strings.Contains(symid.Fold(name)+".", ".ko.") // of a module, whose marks it has already
	if len(who.BuildIDs) == 0 && (part || f.Device()) {
		id.Class = ClassObject
		return id
	}
	for _, b := range who.BuildIDs {
		if zeroBuildID(b) {
			continue
		}
		id.IDs = append(id.IDs, elfIDs(f, b)...)
		id.addELFKeys(f, b, name)
	}
	id.addELFRefs(f, who)
	id.addLibraryName(f.Soname())
	return id
}

// elfIDs returns the id texts of one build id. Tools disagree on the debug id of
// big-endian files: both forms are listed, the unswapped one first.
func elfIDs(f *elf.File, b symid.BuildID) []catalog.IDs {
	forms := elfDebugIDs(b)
	if !f.BigEndian() {
		forms = forms[:1]
	} else {
		slices.Reverse(forms)
	}
	var all []catalog.IDs
	for _, d := range forms {
		ids := catalog.IDs{Arch: f.Arch(), BuildID: b.String(), CodeID: b.String(), DebugID: d.String()}
		if f.Android() {
			ids.System = "Android"
		}
		all = append(all, ids)
	}
	return all
}

// LacksDWARF reports whether a file that has a rank under a key is an ELF debug file or image with at most a symbol table. The debug
// file of an upstream is then better.
func LacksDWARF(k symid.Key, rank int) bool {
	// An altered copy ranks just below its original. A PE image has the key with RankShared, and only if it has DWARF.
	split, inside := rank <= RankPublic && rank > RankFull-rankShared-rankInside, rank <= RankPublic-rankInside && rank > RankShared
	return k.Kind == symid.KindBuildID && k.Artifact == symid.Debuginfo && (split || inside)
}

// elfDebugIDs returns the two debug ids of a build id: swapped, as all tools do for
// little-endian files, and as it is.
func elfDebugIDs(b symid.BuildID) []symid.DebugID {
	return []symid.DebugID{b.DebugID(binary.LittleEndian), b.DebugID(binary.BigEndian)}
}

// addELFKeys adds a key for each thing the file can serve as. A debug file without
// debug data keeps its key, so that the report says what it would have been.
func (id *Identity) addELFKeys(f *elf.File, b symid.BuildID, name string) {
	if symid.CheckName(name) != nil {
		return
	}
	rank := RankBare
	switch {
	case f.DebugInfo() != nil:
		rank = RankFull
	case f.HasSymtab():
		rank = RankPublic
	}
	exe := f.Executable()
	if exe {
		id.addKey(symid.BuildIDKey(b, symid.Executable, name), rank)
	}
	if alt, _ := f.AltLink(); alt != nil && rank == RankFull {
		rank -= rankShared
	}
	switch {
	case exe && f.Debuginfo():
		id.addKey(symid.BuildIDKey(b, symid.Debuginfo, name), rank-rankInside)
	case !exe && (f.Debuginfo() || f.SplitDebug()):
		id.addKey(symid.BuildIDKey(b, symid.Debuginfo, name), rank)
	}
}

func (id *Identity) addELFRefs(f *elf.File, who elf.Identity) {
	var own symid.BuildID
	if len(who.BuildIDs) > 0 {
		own = who.BuildIDs[0]
	}
	if l, _ := f.DebugLink(); l != nil {
		id.Refs = append(id.Refs, Ref{Kind: RefDebugLink, Name: symid.BaseName(l.Name), Build: own, CRC32: l.CRC})
	}
	if a, _ := f.AltLink(); a != nil {
		id.Refs = append(id.Refs, Ref{Kind: RefAltLink, Name: symid.BaseName(a.Name), Build: a.BuildID,
			Keys: []symid.IndexKey{symid.BuildIDKey(a.BuildID, symid.Debuginfo, "").Index()}})
	}
	if split, _ := dwarf.Skeleton(f); split {
		id.Refs = append(id.Refs, Ref{Kind: RefDWO, Build: own})
	}
}

// emptyCommon describes an elf.File.EmptyCommon.
const emptyCommon = "an empty dwz file"

func zeroBuildID(b symid.BuildID) bool { return strings.Trim(string(b), "\x00") == "" }

func checkELF(s *subject) {
	f, err := elf.Parse(s.in, s.size)
	switch {
	case errors.Is(err, elf.ErrTruncated):
		s.damaged("ELF-TRUNC", err)
		return
	case err != nil:
		s.damaged("ELF-HDR", err)
		return
	case f.Type == elf.TypeCore:
		s.add("GEN-CORE", 16, "an ELF core dump")
		return
	case s.Class == ClassHollow:
		s.addAs(catalog.Warning, "GEN-OBJ", 0, emptyCommon)
		return
	case f.Object():
		s.addObject("a relocatable ELF object that is not a kernel module")
		return
	case f.Bytecode():
		s.addObject("Guile bytecode in an ELF file")
		return
	case s.Class == ClassObject:
		s.addObject("a kernel module fragment or GPU code without a build ID")
		return
	}
	if err := f.CheckBounds(); err != nil && f.OnlySegments() {
		s.addSplitFirmware()
		return
	} else if err != nil {
		s.damaged("ELF-TRUNC", err)
		return
	}
	if err := f.CheckVersions(); err != nil {
		s.damaged("ELF-HDR", err)
	}
	facts := &elfFacts{machine: machineOf(f), mini: f.MiniDebugInfo(), exe: f.Executable(), split: f.SplitDebug(),
		debug: f.Debuginfo(), dwarf: f.DebugInfo() != nil, dwo: f.SplitUnits() != nil && !f.DWP(), dwp: f.DWP(), dart: f.Dart(), target: elfTarget(f)}
	if text := f.Section(".text"); text != nil {
		facts.text = &elfText{text.Addr, text.Size}
	}
	s.facts = facts
	s.checkBuildID(f, facts)
	s.checkELFDebug(f, facts)
	s.checkLinks(f, facts)
	s.checkDWARF(f, facts)
	s.checkQuality(f, facts)
}

// addSplitFirmware reports a file that ends before its segments do, and that no debugger could request even if it were complete.
// Qualcomm's .mdt files keep their segments in other files.
func (s *subject) addSplitFirmware() {
	const advice = "This is normal for vendor firmware that is split into several files; if it is your own binary, copy it from the build output again"
	s.addWithAdvice(catalog.Warning, "ELF-TRUNC", 0, "its segments extend past the end of the file", advice)
	s.addWithAdvice(catalog.Warning, "ELF-NOID", 0, "not served: no build ID", codeByID["ELF-NOID"].Advice)
}

const dartForAppleAdvice = "Push App.framework.dSYM from the Xcode archive instead, which has the same line information"

// isDartForApple reports whether the file is Dart's debug file for code that Xcode links afterwards, and that therefore has no ID yet.
func (f *elfFacts) isDartForApple() bool { return f.dart && f.split && f.build == "" }

// checkBuildID is ELF-NOID, ELF-GOID, ELF-ID0, ELF-ID-SIZE and ELF-ID-MULTI. Split
// DWARF has no id of its own.
func (s *subject) checkBuildID(f *elf.File, facts *elfFacts) {
	if facts.dwo || facts.dwp {
		return
	}
	id, err := f.Identity()
	if err != nil {
		return // the reader's; the core reports it
	}
	switch len(id.BuildIDs) {
	case 0:
		switch {
		case id.Damage != nil:
			s.damaged("ELF-NOID", id.Damage)
		case facts.isDartForApple():
			s.addWithAdvice(catalog.Warning, "ELF-NOID", 0, "not served: Dart's symbol files for iOS and macOS have no ID", dartForAppleAdvice)
		case id.GoID:
			s.add("ELF-NOID", 0, "not served: no GNU build ID, only a Go build ID")
			s.add("ELF-GOID", 0, "has a Go build ID, but no GNU build ID")
		default:
			s.add("ELF-NOID", 0, "not served: no build ID")
		}
		return
	case 1:
	default:
		var all []string
		for _, b := range id.BuildIDs {
			all = append(all, b.String())
		}
		s.add("ELF-ID-MULTI", 0, "has the build IDs %s, but should have only one", strings.Join(all, " and "))
	}
	b := id.BuildIDs[0]
	switch n := len(b); {
	case zeroBuildID(b):
		s.add("ELF-ID0", 0, "not served: its build ID consists of %d zero bytes", n)
		return
	case n < 4:
		s.add("ELF-ID-SIZE", 0, "build ID %s is too short to be unique (%d bytes, expected 8 to 64)", b, n)
	case n < 8 || n > symid.MaxBuildID:
		s.add("ELF-ID-SIZE", 0, "build ID %s is %d bytes long, expected 8 to 64", b, n)
	}
	facts.build = b
}

// checkELFDebug is ELF-NODEBUG for debug files, and ELF-LTO. An image without debug
// data is judged with the package.
func (s *subject) checkELFDebug(f *elf.File, facts *elfFacts) {
	if facts.dwo || facts.dwp {
		return
	}
	if !facts.debug && facts.split {
		s.addAs(catalog.Error, "ELF-NODEBUG", 0, "a debug file whose .debug_info and .symtab are empty")
	}
	if n := f.LTOBytes(); n > 0 {
		s.add("ELF-LTO", 0, "%s of LTO intermediate code", sizeText(n))
	}
}

// checkLinks reads the links to other files; where they lead is judged with the
// package.
func (s *subject) checkLinks(f *elf.File, facts *elfFacts) {
	var err error
	if facts.link, err = f.DebugLink(); err != nil {
		s.damaged("ELF-DLINK-MISSING", err)
	}
	if facts.alt, err = f.AltLink(); err != nil {
		s.damaged("ELF-ALTLINK", err)
	}
	if facts.alt != nil && facts.alt.DWARF5 {
		s.add("ELF-SUP", 0, "references %q in its .debug_sup section", facts.alt.Name)
	}
}

func sizeText(n uint64) string {
	switch {
	case n >= 1<<20:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	case n >= 1<<10:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	}
	return fmt.Sprintf("%d bytes", n)
}
