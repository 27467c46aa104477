package validate

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symid"
)

// checkPEDWARF is PE-DWARF: the debug information that mingw, clang and Go put into
// images is walked. Call frames of the debugger's kind give unwinding.
func (s *subject) checkPEDWARF(f *pe.File) {
	if facts := s.walkDWARF("PE-DWARF", f, ""); facts.Units > 0 {
		s.checkDebugFrames("PE-DWARF", f)
	}
	s.expectPELines(f)
}

// expectPELines notes the program of an image. A split debug file is none, because its sections of code are empty. The lines of a
// kernel are judged with its ELF file.
func (s *subject) expectPELines(f *pe.File) {
	managed, err := f.Metadata()
	code := codeOf(f)
	if err != nil || f.LinuxKernel() || len(code) > 0 && !slices.ContainsFunc(code, func(sec *pe.Section) bool { return sec.End() > 0 }) {
		return
	}
	g := program{Lines: s.quality[catalog.QualityLines], Named: managed == nil && f.HasSymbols(), Runtime: s.runtime}
	g.NoCode = len(code) == 0 || resourcesOnly(f)
	for _, cv := range s.facts.(*peFacts).records {
		if !cv.NB10 {
			g.Keys = append(g.Keys, symid.PDBKey(cv.Name(), cv.DebugID()), symid.BreakpadKey(cv.Name(), cv.DebugID()))
		}
	}
	if len(s.IDs) > 0 {
		g.Debug = s.IDs[0].DebugID
	}
	s.programs = []program{g}
}
