package validate

import (
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/dbg"
	"symkeep/internal/symid"
)

func identifyDBG(r io.ReaderAt, size int64, name string) Identity {
	id := Identity{Class: ClassSymbol, Kind: catalog.KindDBG}
	f, err := dbg.Parse(r, size)
	if err != nil {
		return id
	}
	id.Arch = f.Arch()
	id.IDs = []catalog.IDs{{Arch: id.Arch, CodeID: f.ID.String()}}
	id.addKey(symid.PEKey(name, f.ID), RankFull)
	return id
}

func checkDBG(s *subject) {
	f, err := dbg.Parse(s.in, s.size)
	if err != nil {
		s.damaged("DBG-HDR", err)
		return
	}
	s.add("DBG-OLD", 0, "contains debug info for the binary with ID %s", f.ID)
}
