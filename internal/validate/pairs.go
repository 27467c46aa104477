package validate

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symfile/portablepdb"
	"symkeep/internal/symid"
)

// pePairs pairs images with PDBs by identity; names only detect what should have
// been a pair.
type pePairs struct {
	p       *pkg
	byID    map[string][]*subject // PDBs by the text of pdbID
	byName  map[string][]*subject // all files by folded base name, whatever they are
	claimed map[*subject]bool     // PDBs some image refers to
	blamed  map[*subject]bool     // PDBs that were named in a mismatch
}

// pdbID is the identity an image and a PDB must share, in one spelling for both
// kinds.
func pdbID(id symid.DebugID, stamp uint32) string { return fmt.Sprintf("%s/%08x", id, stamp) }

func idOfRecord(cv pe.CodeView) string {
	if cv.Portable {
		return pdbID(cv.DebugID(), cv.Stamp)
	}
	return pdbID(cv.DebugID(), 0)
}

// checkPEPairs is PE-PDB-MISSING, PE-PDB-MISMATCH, PDB-ORPHAN, PDB-COMPILER and PPDB-CHECKSUM,
// and gives a PDB the names that images know it by, and a split debug file their ids.
func checkPEPairs(p *pkg) error {
	q := &pePairs{p: p, byID: map[string][]*subject{}, byName: map[string][]*subject{}, claimed: map[*subject]bool{}, blamed: map[*subject]bool{}}
	for _, s := range p.subjects {
		if id := textID(s); id != "" && !s.ignored {
			q.byID[id] = append(q.byID[id], s)
		}
	}
	for _, s := range p.subjects {
		if !s.ignored {
			q.byName[symid.Fold(s.name)] = append(q.byName[symid.Fold(s.name)], s)
		}
	}
	factsOf(p, q.claim)
	factsOf(p, q.findUnpaired)
	q.findOrphans()
	checkCompilerPDBs(p)
	if err := q.claimSplit(); err != nil {
		return err
	}
	return q.compareChecksums()
}

// claim marks the PDBs an image refers to and indexes each under the name the
// image asks for, which need not be the name it was uploaded by.
func (q *pePairs) claim(image *subject, facts *peFacts) {
	for _, cv := range facts.records {
		for _, s := range q.byID[idOfRecord(cv)] {
			q.claimed[s] = true
			if symid.CheckName(cv.Name()) == nil && len(s.Keys) > 0 {
				s.addKey(s.pdbKey(cv.Name(), cv.DebugID()), s.Keys[0].Rank)
			}
		}
	}
}

// claimSplit gives the file that objcopy split the DWARF data of an image into the id by
// which LLDB asks for it. Builds of one name differ in the checksum.
func (q *pePairs) claimSplit() error {
	for _, image := range q.p.subjects {
		facts, ok := image.facts.(*peFacts)
		at := slices.IndexFunc(image.Refs, func(r Ref) bool { return r.Kind == RefDebugLink })
		if !ok || at < 0 {
			continue
		}
		link := image.Refs[at]
		for _, s := range q.byName[symid.Fold(link.Name)] {
			if s == image || s.Kind != catalog.KindPE || len(s.Keys) == 0 {
				continue
			}
			sum, err := q.p.checksum(s)
			if err != nil {
				return err
			}
			if sum != link.CRC32 {
				continue
			}
			s.addKey(symid.BuildIDKey(facts.buildID(sum), symid.Debuginfo, s.name), s.Keys[0].Rank)
			if s.Keys[0].Rank == RankFull { // the debug file has the finding that WinDbg cannot read it
				image.found = slices.DeleteFunc(image.found, func(l located) bool { return l.Code == "PE-NODEBUG-LINK" })
			}
		}
	}
	return nil
}

// buildID returns what LLDB takes for the build id of an image with a debug link: GUID and
// age of its record, or the checksum of the link.
// Source: LLDB, ObjectFilePECOFF.cpp, GetCoffUUID.
func (f *peFacts) buildID(link uint32) symid.BuildID {
	if len(f.records) == 0 || f.records[0].NB10 {
		return symid.BuildID(binary.LittleEndian.AppendUint32(nil, link))
	}
	return recordID(f.records[0])
}

// textID returns the identity of a PDB as idOfRecord spells it, and "" for others.
func textID(s *subject) string {
	switch f := s.facts.(type) {
	case *pdbFacts:
		return pdbID(f.id, 0)
	case *portableFacts:
		return pdbID(symid.DebugID{GUID: f.id.GUID(), Age: symid.PortableAge}, f.id.Stamp())
	}
	return ""
}

// findUnpaired reports the records of an image that no PDB of the package answers.
func (q *pePairs) findUnpaired(image *subject, facts *peFacts) {
	for _, cv := range facts.records {
		if cv.NB10 || cv.Name() == "" || len(q.byID[idOfRecord(cv)]) > 0 || cv.Portable && facts.embedded {
			continue
		}
		var others []string
		unreadable := false
		for _, s := range q.byName[symid.Fold(cv.Name())] {
			_, isImage := s.facts.(*peFacts)
			switch text, ok := s.facts.(fmt.Stringer); {
			case isImage:
			case !ok:
				unreadable = true // its own findings say why
			case !q.claimed[s]:
				others = append(others, text.String())
				q.blamed[s] = true
			}
		}
		slices.Sort(others)
		switch {
		case len(others) > 0:
			image.add("PE-PDB-MISMATCH", cv.Off, "was linked with %s, but the package contains %s from a different build", wantedPDB(cv), strings.Join(slices.Compact(others), ", "))
			image.nameDebugFile(cv.Name())
		case !unreadable && nativeImage(cv):
			image.addAs(catalog.Info, "PE-PDB-MISSING", cv.Off, "references %s, a native image PDB that is generated only on request", wantedPDB(cv))
		case !unreadable:
			image.addNoDebugFile("PE-PDB-MISSING", cv.Off, "needs %s, which is not in the package", wantedPDB(cv))
			image.nameDebugFile(cv.Name())
			image.linkLast(catalog.FindingLinks{PDBName: cv.Name(), PDBID: cv.DebugID().String()})
			if len(facts.records) == 1 { // else one that is stored would do for all
				q.p.need(image, "PE-PDB-MISSING", symid.PDBKey(cv.Name(), cv.DebugID()))
				q.p.need(image, "PE-PDB-MISSING", symid.MSFZKey(cv.Name(), cv.DebugID()))
			}
		}
	}
}

// nativeImage reports whether a record is for the native code of a managed image:
// x.ni.pdb beside the x.pdb of its compiler.
func nativeImage(cv pe.CodeView) bool { return strings.HasSuffix(symid.Fold(cv.Name()), ".ni.pdb") }

func (q *pePairs) findOrphans() {
	for _, s := range q.p.subjects {
		if f, ok := s.facts.(*pdbFacts); ok && f.compiler {
			continue // checkCompilerPDBs says why
		}
		if textID(s) != "" && !s.ignored && !q.claimed[s] && !q.blamed[s] {
			s.add("PDB-ORPHAN", 0, "no binary in the package references %s", s.facts)
		}
	}
}

// checkCompilerPDBs is PDB-COMPILER. Beside a PDB of the linker such a file is no mistake:
// build folders have one for the object files of each target.
func checkCompilerPDBs(p *pkg) {
	linked := false
	factsOf(p, func(_ *subject, f *pdbFacts) { linked = linked || !f.compiler })
	factsOf(p, func(s *subject, f *pdbFacts) {
		switch {
		case f.compiler && linked:
			s.addAs(catalog.Info, "PDB-COMPILER", 0, "contains only type information for object files")
		case f.compiler:
			s.add("PDB-COMPILER", 0, "contains type information for object files, but no linked modules")
		}
	})
}

// compareChecksums is PPDB-CHECKSUM for the portable PDBs that are files.
func (q *pePairs) compareChecksums() error {
	for _, image := range q.p.subjects {
		facts, ok := image.facts.(*peFacts)
		if !ok || len(facts.checksums) == 0 {
			continue
		}
		for _, cv := range facts.records {
			if !cv.Portable {
				continue
			}
			for _, s := range q.byID[idOfRecord(cv)] {
				if err := q.compareChecksum(image, facts.checksums, s); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// compareChecksum wants one of the image's checksums to be that of s.
func (q *pePairs) compareChecksum(image *subject, sums []pe.Checksum, s *subject) error {
	var got []byte
	var idOff int64
	for _, sum := range sums {
		answer, err := q.p.noted(s, "checksum "+sum.Algorithm, func() ([]byte, error) { return q.portableChecksum(s, sum.Algorithm) })
		if err != nil {
			return err
		}
		idOff, got = int64(binary.BigEndian.Uint64(answer)), answer[8:]
		if bytes.Equal(got, sum.Digest) {
			return nil
		}
	}
	last := sums[len(sums)-1]
	if image.isBundledDependency() { // the PDB may be a third party's too, so the finding must not fail the package
		image.add("PE-PDB-MISMATCH", 0, "was compiled with a PDB whose checksum differs from that of %s", s.name)
		return nil
	}
	s.add("PPDB-CHECKSUM", idOff, "its %s checksum (excluding the ID) is %x, but %s was compiled with a PDB whose checksum is %x", last.Algorithm, got, image.name, last.Digest)
	return nil
}

// portableChecksum returns the offset of the id of a portable PDB in 8 bytes, followed by its checksum.
func (q *pePairs) portableChecksum(s *subject, algorithm string) ([]byte, error) {
	in, c, err := q.p.open(s)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	f, err := portablepdb.Open(in, s.size)
	if err != nil {
		return nil, fmt.Errorf("check %q: the file changed while it was being read: %w", s.Path, err)
	}
	sum, err := f.Checksum(portablepdb.NewHash(algorithm))
	if err != nil {
		return nil, fmt.Errorf("check %q: %w", s.Path, err)
	}
	return append(binary.BigEndian.AppendUint64(nil, uint64(f.IDOff)), sum...), nil
}
