package validate

import (
	"errors"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symid"
)

// checkQuality notes what the file gives beyond its DWARF: function names of the
// symbol table, and call frames. Damaged frames are a warning: a debugger goes on
// without them.
func (s *subject) checkQuality(f *elf.File, facts *elfFacts) {
	functions, err := f.Functions()
	if err != nil {
		s.damaged("ELF-HDR", err)
	}
	if functions.Named {
		s.gives(catalog.QualityPublic)
	}
	s.expectELFLines(f, facts, functions)
	unwind := f.HasUnwindIndex()
	if sec, ok := f.FrameSection(); ok {
		n, err := dwarf.RuntimeFrames(sec, f.Order)
		s.faultFrames("ELF-DWARF", err)
		unwind = unwind || n > 0
	}
	s.checkDebugFrames("ELF-DWARF", f)
	if unwind {
		s.gives(catalog.QualityUnwind)
	}
	s.checkMini(f, facts)
}

// checkMini looks into the symbol table that is embedded under xz.
func (s *subject) checkMini(f *elf.File, facts *elfFacts) {
	mini, err := f.Mini()
	switch {
	case errors.Is(err, elf.ErrCompressed):
		s.damagedAs(catalog.Warning, "ELF-COMP", err) // GDB warns, and goes on with the names that the loader needs
		return
	case err != nil:
		s.addAs(catalog.Warning, "ELF-COMP", 0, "its .gnu_debugdata does not contain an ELF file: %v", err)
		return
	case mini == nil:
		return
	}
	if id, err := mini.Identity(); err == nil && len(id.BuildIDs) > 0 && facts.build != "" && id.BuildIDs[0] != facts.build {
		s.add("ELF-PAIR", 0, "has %s, but its .gnu_debugdata has build ID %s", facts, id.BuildIDs[0])
	}
	if !mini.HasSymtab() {
		s.add("ELF-NODEBUG", 0, "its .gnu_debugdata contains an ELF file without a symbol table")
	}
	if functions, _ := mini.Functions(); functions.Named {
		s.gives(catalog.QualityPublic)
	}
}

// expectELFLines notes the program of an image. Debuggers read the vDSO from memory, and
// nobody steps through it.
func (s *subject) expectELFLines(f *elf.File, facts *elfFacts, functions elf.Functions) {
	if !facts.exe || !functions.Compiled || f.Device() || strings.HasPrefix(strings.TrimPrefix(symid.Fold(s.name), "linux-"), "vdso") {
		return
	}
	g := program{Lines: s.quality[catalog.QualityLines], Named: functions.Named, Go: f.GoProgram(), Runtime: s.runtime}
	if b := facts.build; b != "" {
		id := b.DebugID(f.Order)
		g.Debug, g.Keys = id.String(), []symid.Key{symid.BuildIDKey(b, symid.Debuginfo, ""), symid.BreakpadKey(s.name, id)}
	}
	s.programs = []program{g}
}
