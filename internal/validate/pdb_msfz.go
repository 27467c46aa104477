package validate

import (
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/pdb"
	"symkeep/internal/symid"
)

func identifyMSFZ(r io.ReaderAt, size int64, name string) Identity {
	id := Identity{Class: ClassSymbol, Kind: catalog.KindPDB}
	if f, _, err := pdb.OpenMSFZ(r, size); err == nil {
		id.addPDB(f, name, symid.MSFZKey)
	}
	return id
}

// checkMSFZ reads a compressed PDB as checkPDB does the plain one.
func checkMSFZ(s *subject) {
	f, chunks, err := pdb.OpenMSFZ(s.in, s.size)
	if err == nil {
		err = chunks.Check()
	}
	if err != nil {
		s.damagedContainer(err)
		return
	}
	s.add("PDB-MSFZ", 0, "a PDB in an MSFZ container, which is served only to debuggers that request this format")
	s.checkPDBIdentity(f)
	s.checkPDBContent(f)
}

// pdbKey returns the key by which debuggers ask for the PDB s under a name.
func (s *subject) pdbKey(name string, id symid.DebugID) symid.Key {
	if s.Format == symfile.MSFZ {
		return symid.MSFZKey(name, id)
	}
	return symid.PDBKey(name, id)
}
