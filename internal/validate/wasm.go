package validate

import (
	"encoding/binary"
	"io"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symfile/wasm"
	"symkeep/internal/symid"
)

// archWasm is the only architecture of version 1.
const archWasm = "wasm32"

func identifyWasm(r io.ReaderAt, size int64, name string) Identity {
	id := Identity{Class: ClassSymbol, Kind: catalog.KindWasm, Arch: archWasm}
	m, err := wasm.Parse(r, size)
	switch {
	case err != nil:
		return id
	case m.Object():
		id.Class = ClassObject
		return id
	case m.Webcil() != nil:
		id.addWebcil(m.Webcil())
		return id
	case len(m.BuildIDs) == 0 || zeroBuildID(m.BuildIDs[0]):
		return id
	}
	rank := RankBare
	switch {
	case m.DebugInfo:
		rank = RankFull
	case m.Names:
		rank = RankPublic
	}
	for _, b := range m.BuildIDs { // both spellings: tools disagree
		id.IDs = append(id.IDs, catalog.IDs{Arch: archWasm, BuildID: b.String(), CodeID: b.String(), DebugID: b.DebugID(binary.BigEndian).String()})
		id.addKey(symid.WasmKey(name, b), rank)
	}
	return id
}

func checkWasm(s *subject) {
	m, err := wasm.Parse(s.in, s.size)
	if err != nil {
		s.damaged("WASM-HDR", err)
		return
	}
	if m.Object() {
		s.addObject("%s", formatNames[s.Format])
		return
	}
	namesErr := m.CheckNames()
	s.damaged("WASM-CUSTOM", namesErr)
	if payload := m.Webcil(); payload != nil {
		s.checkWebcil(payload)
		return
	}
	if !m.DebugInfo && len(m.DebugSections("info.dwo")) > 0 {
		s.checkSplitWasm(m)
		return
	}
	switch {
	case m.BuildIDNote != nil:
		s.damaged("WASM-NOID", m.BuildIDNote)
	case len(m.BuildIDs) == 0:
		s.add("WASM-NOID", 0, "not served: no build ID")
	case zeroBuildID(m.BuildIDs[0]):
		s.add("WASM-NOID", 0, "not served: its build ID consists of %d zero bytes", len(m.BuildIDs[0]))
	}
	lines := s.walkDWARF("WASM-DWARF", m, "").Lines
	g := program{Lines: lines, Named: m.Names && !m.External && !m.SourceMap, Runtime: s.runtime}
	if len(m.BuildIDs) > 0 {
		g.Debug, g.Keys = m.BuildIDs[0].DebugID(binary.BigEndian).String(), []symid.Key{symid.WasmKey(s.name, m.BuildIDs[0])}
	}
	s.programs = []program{g}
	if m.Names && namesErr == nil {
		s.gives(catalog.QualityPublic)
	}
	if !m.DebugInfo && !m.Names && !m.External {
		s.addNoDebugFile("WASM-NODBG", 0, "found no .debug_info, name or external_debug_info section")
	}
}

// checkWasmPairs removes WASM-NODBG from stripped modules whose symbols are in another file with the same build id.
func checkWasmPairs(p *pkg) error {
	modules := slices.DeleteFunc(slices.Clone(p.subjects), func(s *subject) bool {
		return s.Format != symfile.Wasm || s.ignored || len(s.Keys) == 0 || s.Keys[0].Key.Kind != symid.KindWasm
	})
	symbols := map[string]bool{} // by build id
	for _, s := range modules {
		if s.Keys[0].Rank > RankBare {
			symbols[s.Keys[0].Key.ID] = true
		}
	}
	for _, s := range modules {
		if symbols[s.Keys[0].Key.ID] {
			s.found = slices.DeleteFunc(s.found, func(l located) bool { return l.Code == "WASM-NODBG" })
		} else if s.hasFound("WASM-NODBG") {
			p.need(s, "WASM-NODBG", s.Keys[0].Key)
		}
	}
	return nil
}

// checkSplitWasm judges a .dwo or .dwp, which holds no program and has no id of its own.
func (s *subject) checkSplitWasm(m *wasm.Module) {
	s.walkDWARF("WASM-DWARF", m, ".dwo")
	_, err := dwarf.PackageIDs(m)
	s.faultDWARF("WASM-DWARF", err)
	s.add("WASM-DWO", 0, "split debug info without a build ID")
}
