package validate

import (
	"errors"
	"io"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/breakpad"
	"symkeep/internal/symid"
)

// maxRecordFindings is how many malformed records are listed one by one.
const maxRecordFindings = 20

// breakpadArchs are the names of dump_syms for what has another name here.
var breakpadArchs = map[string]string{"x86_64": symfile.ArchX64, "arm64": symfile.ArchARM64}

func identifyBreakpad(r io.ReaderAt, size int64, name string) Identity {
	id := Identity{Class: ClassSymbol, Kind: catalog.KindBreakpad}
	h, err := breakpad.ReadHead(r, size)
	if err != nil {
		return id
	}
	id.Arch = h.Module.Arch
	if a, ok := breakpadArchs[id.Arch]; ok {
		id.Arch = a
	}
	debug, err := h.Module.DebugID()
	if err != nil {
		return id
	}
	id.IDs = []catalog.IDs{{Arch: id.Arch, DebugID: debug.String(), CodeID: h.CodeID}}
	id.addKey(symid.BreakpadKey(symid.BaseName(h.Module.Name), debug), RankFull)
	if code, err := symid.ParseCodeID(h.CodeID); err == nil { // without a file name the key is not valid
		id.addKey(symid.TextByCodeKey(symid.BaseName(h.CodeFile), code), RankShared)
	}
	return id
}

func checkBreakpad(s *subject) {
	if _, err := breakpad.ReadHead(s.in, s.size); errors.Is(err, breakpad.ErrEncoding) { // no other line can be read, either
		s.add("SYM-MODULE", 0, "%s", err)
		return
	}
	bad, records := 0, &symRecords{}
	facts, err := breakpad.Scan(io.NewSectionReader(s.in, 0, s.size), records, func(e *breakpad.RecordError) bool {
		sev := catalog.Error
		if e.Dangling {
			sev = catalog.Warning
		}
		if bad++; bad <= maxRecordFindings || sev == catalog.Error && !s.failed() {
			s.addAs(sev, "SYM-RECORD", e.Off, "line %d: found %s, expected %s", e.Line, quote(e.Found), e.Want)
		}
		return true
	})
	if err != nil {
		return // the reader's; the core reports it
	}
	if bad > maxRecordFindings { // a malformed one among them is listed already
		s.addAs(catalog.Warning, "SYM-RECORD", s.size, "and %d more invalid records", bad-maxRecordFindings)
	}
	if facts.NoLineEnd {
		s.addAs(catalog.Warning, "SYM-RECORD", s.size, "the last line does not end with a newline, so some tools ignore it")
	}
	if facts.Funcs+facts.Publics+facts.Stacks == 0 {
		s.add("SYM-EMPTY", 0, "found no FUNC, PUBLIC or STACK record")
	}
	s.givesRecords(facts)
	if facts.Lines > 0 && (s.failed() || s.judgeLines(records.measure(facts))) { // damage may have hidden lines
		s.gives(catalog.QualityLines)
	}
	s.checkModule(facts)
	for i := range s.Keys {
		if s.Keys[i].Rank != RankShared {
			s.Keys[i].Rank = rankOfRecords(facts)
		}
	}
}

// givesRecords notes what the records of a file give.
func (s *subject) givesRecords(f breakpad.Facts) {
	if f.Funcs+f.Publics > 0 {
		s.gives(catalog.QualityPublic)
	}
	if f.Stacks > 0 {
		s.gives(catalog.QualityUnwind)
	}
}

func rankOfRecords(f breakpad.Facts) int {
	switch {
	case f.Funcs > 0:
		return RankFull
	case f.Publics > 0:
		return RankPublic
	}
	return RankBare
}

// checkModule is SYM-MODULE and SYM-ID.
func (s *subject) checkModule(facts breakpad.Facts) {
	if facts.ModuleErr != nil {
		s.add("SYM-MODULE", 0, "%s", facts.ModuleErr)
		return
	}
	m := facts.Module
	if err := symid.CheckName(symid.BaseName(m.Name)); err != nil {
		s.add("SYM-MODULE", 0, "line 1: the module name cannot be used in a lookup path: %v", err)
	}
	debug, err := m.DebugID()
	if err != nil {
		s.add("SYM-ID", 0, "%s", err)
		return
	}
	if m.NoAge() {
		s.addAs(catalog.Warning, "SYM-ID", 0, "line 1: module ID %s has no age, so it is served with age 0", m.ID)
	}
	if build, err := symid.ParseBuildID(facts.CodeID); err == nil && (m.OS == "Linux" || m.OS == "Android") && !sameID(build, debug) {
		s.addAs(catalog.Warning, "SYM-ID", 0, "module ID %s does not match code ID %s", m.ID, facts.CodeID)
	}
	s.facts = &symFacts{symid.BaseName(m.Name), debug}
}

// sameID reports whether debug is one of the two forms that build has.
func sameID(build symid.BuildID, debug symid.DebugID) bool {
	for _, ids := range elfDebugIDs(build) {
		if ids.GUID == debug.GUID {
			return true
		}
	}
	return false
}

// symFacts are the name and the id in the MODULE line.
type symFacts struct {
	Name  string
	Debug symid.DebugID
}

// checkSymPaths is SYM-NAME. It is a check of the package, so that the result for a file does not depend on its folder.
func checkSymPaths(p *pkg) error {
	factsOf(p, func(s *subject, f *symFacts) { s.checkSymPath(f.Name, f.Debug) })
	return nil
}

// checkSymPath compares the MODULE line with a path of the form name/id/stem.sym.
func (s *subject) checkSymPath(name string, debug symid.DebugID) {
	parts := strings.Split(s.Path, "/")
	if len(parts) < 3 {
		return
	}
	parts = parts[len(parts)-3:]
	inPath, err := symid.ParseDebugID(parts[1])
	if err != nil {
		return
	}
	stem := symid.Fold(symid.SymStem(name)) + ".sym"
	if inPath != debug || symid.Fold(parts[0]) != symid.Fold(name) || symid.Fold(parts[2]) != stem {
		s.add("SYM-NAME", 0, "its path ends in %s, but its MODULE record corresponds to %s/%s/%s.sym", strings.Join(parts, "/"), name, debug, symid.SymStem(name))
	}
}
