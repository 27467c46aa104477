package validate

import (
	"errors"
	"fmt"
	"io"
	"path"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/pdb"
	"symkeep/internal/symid"
)

// pdbFacts is what the checks across the package need of a PDB 7.0.
type pdbFacts struct {
	id       symid.DebugID
	compiler bool // of object files, not of a program
}

func (f *pdbFacts) String() string {
	return fmt.Sprintf("%s-%x", f.id.GUID, f.id.Age)
}

func identifyPDB(r io.ReaderAt, size int64, name string) Identity {
	id := Identity{Class: ClassSymbol, Kind: catalog.KindPDB}
	if path.Ext(symid.Fold(name)) == ".idb" { // what the compiler knows for the next build
		id.Class = ClassObject
		return id
	}
	if f, err := pdb.Open(r, size); err == nil {
		id.addPDB(f, name, symid.PDBKey)
	}
	return id
}

// addPDB adds what the headers of a PDB tell. key makes the key by which debuggers ask for a
// PDB in its container.
func (id *Identity) addPDB(f *pdb.File, name string, key func(string, symid.DebugID) symid.Key) {
	if f.InfoErr != nil {
		return
	}
	if f.HasDBI && f.DBI.Machine != 0 {
		id.Arch = f.DBI.Arch()
	}
	if noGUID(f.Info.GUID) || f.DBIErr != nil { // the age is part of the identity
		return
	}
	id.IDs = []catalog.IDs{{Arch: id.Arch, DebugID: f.DebugID().String()}}
	rank := RankFull
	if f.DBI.Stripped {
		rank = RankPublic
	}
	id.addKey(key(name, f.DebugID()), rank)
	if !f.HasDBI {
		// Symbol stores file a PDB without a module table under its GUID alone.
		id.addKey(symid.StoreKey(name, f.Info.GUID.String()), rank)
	}
}

// noGUID reports whether g is all zeros or all ones, which no linker writes.
func noGUID(g symid.GUID) bool {
	for _, b := range g {
		if b != g[0] {
			return false
		}
	}
	return g[0] == 0 || g[0] == 0xff
}

func checkPDB(s *subject) {
	if s.Class == ClassObject {
		s.addObject("%s", formatNames[s.Format])
		return
	}
	f, err := pdb.Open(s.in, s.size)
	if err != nil {
		s.damagedContainer(err)
		return
	}
	s.checkPDBSize(f)
	s.checkPDBIdentity(f)
	if f.Info.Has(pdb.FeatureFastLink) {
		s.add("PDB-FASTLINK", 0, "is a partial PDB that only points to the object files (feature code MINI)")
	}
	if free := int64(f.NumBlocks) - f.InUse(); 2*free > int64(f.NumBlocks) {
		s.add("PDB-BLOAT", 0, "%d of %d blocks of %d bytes are unused", free, f.NumBlocks, f.BlockSize)
	}
	if n, first, err := f.MarkedFree(); err == nil && n > 0 {
		s.addAs(catalog.Warning, "PDB-DIR", first, "%d blocks that are in use are marked as free, starting at %#x, so tools that modify the PDB would corrupt it", n, first)
	}
	s.checkPDBContent(f)
}

// damagedContainer reports why the streams of a PDB cannot be read.
func (s *subject) damagedContainer(err error) {
	switch {
	case errors.Is(err, pdb.ErrTruncated):
		s.damaged("PDB-TRUNC", err)
	case errors.Is(err, pdb.ErrSuperblock):
		s.damaged("PDB-SB", err)
	default:
		s.damaged("PDB-DIR", err)
	}
}

// checkPDBSize is PDB-TRUNC for a file that is longer than its header says. Readers pass
// over whole blocks behind the last one; a part of a block LLVM takes for damage.
func (s *subject) checkPDBSize(f *pdb.File) {
	switch extra := s.size - f.Declared(); {
	case extra%int64(f.BlockSize) != 0:
		s.add("PDB-TRUNC", f.Declared(), "%d bytes after the last block: the file is %d bytes instead of %d (%d blocks of %d bytes), so a tool appended data or truncated a block",
			extra, s.size, f.Declared(), f.NumBlocks, f.BlockSize)
	case extra > 0:
		s.addAs(catalog.Warning, "PDB-TRUNC", f.Declared(), "%d bytes after the last block: the header declares %d bytes, but the file size is %d", extra, f.Declared(), s.size)
	}
}

func (s *subject) checkPDBIdentity(f *pdb.File) {
	switch {
	case f.InfoErr != nil:
		s.damaged("PDB-INFO", f.InfoErr)
	case f.Info.NamesErr != nil:
		s.damaged("PDB-DIR", f.Info.NamesErr)
	case noGUID(f.Info.GUID):
		s.add("PDB-GUID0", 0, "not served: its GUID is %s", f.Info.GUID)
	case f.DBIErr == nil:
		s.facts = &pdbFacts{id: f.DebugID()}
	}
	_, indexed := f.Info.Streams[pdb.SourceIndex] // pdbstr raises the age of the info stream
	if f.HasDBI && f.InfoErr == nil && f.DBI.Age != 0 && (f.Info.Age < f.DBI.Age || f.Info.Age > f.DBI.Age && !indexed) {
		s.add("PDB-AGE", 0, "age %d in the info stream, but %d in the DBI stream; it is served with age %d", f.Info.Age, f.DBI.Age, f.DBI.Age)
	}
}

func identifyPDB2(io.ReaderAt, int64, string) Identity {
	return Identity{Class: ClassSymbol, Kind: catalog.KindPDB}
}

func checkPDB2(s *subject) {
	s.add("PDB-V2", 0, "not served: uses the Visual C++ 6 format, which modern debuggers cannot read")
}

// IsPublicPDB reports whether a key is for a PDB, and its file with a rank has no private symbols.
func IsPublicPDB(k symid.Key, rank int) bool { return k.Kind == symid.KindPDB && rank <= RankPublic }
