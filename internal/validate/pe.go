package validate

import (
	"encoding/binary"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symfile/portablepdb"
	"symkeep/internal/symid"
)

// peFacts is what the checks across the package need of an image.
type peFacts struct {
	records   []pe.CodeView
	checksums []pe.Checksum // of its portable PDB
	embedded  bool          // carries its portable PDB inside

	assembly   assemblyFacts
	clrVersion string // see readCLRVersion
	target     target
}

func identifyPE(r io.ReaderAt, size int64, name string) Identity {
	id := Identity{Class: ClassSymbol, Kind: catalog.KindPE}
	f, err := pe.Open(r, size)
	if err != nil {
		return id
	}
	id.Arch = f.Arch()
	debug, records := id.addRecords(f)
	id.IDs = []catalog.IDs{{Arch: id.Arch, CodeID: f.CodeID().String(), DebugID: debug}}
	if l, ok := f.DebugLink(); ok {
		id.Refs = append(id.Refs, Ref{Kind: RefDebugLink, Name: l.Name, CRC32: l.CRC32})
	}
	rank := RankBare
	if f.HasDWARF() {
		rank = RankFull
	}
	id.addKey(symid.PEKey(name, f.CodeID()), rank)
	for _, cv := range records {
		id.addRecordKeys(f, cv)
	}
	return id
}

// addRecords adds what the debug records of an image refer to. It returns them, and the debug id of
// the first one.
func (id *Identity) addRecords(f *pe.File) (debug string, records []pe.CodeView) {
	entries, _ := f.Debug()
	for _, e := range entries {
		id.Embedded = id.Embedded || e.Type == pe.DebugEmbeddedPDB
		if e.Type != pe.DebugCodeView || f.NoID(e) {
			continue
		}
		cv, err := f.CodeView(e)
		if err != nil || !cv.NB10 && cv.GUID.IsZero() {
			continue
		}
		if debug == "" && !cv.NB10 {
			debug = symid.DebugID{GUID: cv.GUID, Age: cv.Age}.String()
		}
		id.Refs = append(id.Refs, refOf(cv))
		records = append(records, cv)
	}
	return debug, records
}

// addRecordKeys adds the keys of debuginfod clients: LLDB asks for an image, and GDB and LLDB for its
// DWARF data, by the CodeView record. A file into which objcopy split the DWARF data has no code.
func (id *Identity) addRecordKeys(f *pe.File, cv pe.CodeView) {
	if cv.NB10 {
		return
	}
	code := codeOf(f)
	if len(code) == 0 || slices.ContainsFunc(code, func(s *pe.Section) bool { return s.End() > 0 }) {
		id.addKey(symid.BuildIDKey(recordID(cv), symid.Executable, ""), RankShared)
	}
	if f.HasDWARF() {
		id.addKey(symid.BuildIDKey(recordID(cv), symid.Debuginfo, ""), RankShared)
	}
}

// recordID returns what LLDB takes for the build id of an image with that CodeView record.
// Source: LLDB, ObjectFilePECOFF.cpp, GetCoffUUID, and MinidumpParser.cpp, GetModuleUUID.
func recordID(cv pe.CodeView) symid.BuildID {
	if cv.Age == 0 {
		return symid.BuildID(cv.GUID[:])
	}
	return symid.BuildID(binary.BigEndian.AppendUint32(cv.GUID[:], cv.Age))
}

func refOf(cv pe.CodeView) Ref {
	switch {
	case cv.NB10:
		return Ref{Kind: RefPDB, Name: cv.Name()} // the PDB has no key
	case cv.Portable:
		return Ref{Kind: RefPortablePDB, Name: cv.Name(), Debug: cv.DebugID(), Stamp: cv.Stamp, Keys: []symid.IndexKey{symid.PDBKey(cv.Name(), cv.DebugID()).Index()}}
	}
	return Ref{Kind: RefPDB, Name: cv.Name(), Debug: cv.DebugID(), Keys: []symid.IndexKey{symid.PDBKey(cv.Name(), cv.DebugID()).Index()}}
}

func checkPE(s *subject) {
	f, err := pe.Open(s.in, s.size)
	if err != nil {
		s.damaged("PE-HDR", err)
		return
	}
	s.checkPEHeader(f)
	s.checkPETruncated(f)
	s.checkPELayout(f)
	s.checkPETables(f)
	s.checkPEManaged(f)
	s.givesPE(f)
	facts := &peFacts{clrVersion: s.readCLRVersion(f), target: peTarget(f, s.Refs)}
	if metadata, _ := f.Metadata(); metadata != nil {
		facts.assembly = readAssemblyFacts(f, metadata)
	}
	s.facts = facts
	repro := s.checkPEDebug(f, facts)
	if f.Timestamp == 0 && !repro && !f.LinuxKernel() {
		s.add("PE-TS0", f.HeaderOff+8, "timestamp 0, key %s", f.CodeID())
	}
	for _, sec := range f.Sections {
		if packer, ok := packerSections[sec.Name]; ok {
			s.add("PE-PACKED", 0, "section %s was written by %s", sec.Name, packer)
			break
		}
	}
	s.checkPEChecksum(f)
	s.checkPEDWARF(f)
	s.dropCutPE()
}

var packerSections = map[string]string{
	"UPX0": "UPX", "UPX1": "UPX", ".aspack": "ASPack", ".adata": "ASPack", ".MPRESS1": "MPRESS",
	".petite": "Petite", ".themida": "Themida", ".vmp0": "VMProtect", ".vmp1": "VMProtect",
}

func (s *subject) checkPEHeader(f *pe.File) {
	if !f.MachineKnown() {
		s.add("PE-HDR", f.HeaderOff+4, "machine type at %#x: found %#x, expected an architecture that Windows or .NET supports", f.HeaderOff+4, f.Machine)
	}
	if n := len(f.Sections); n > pe.MaxSections {
		s.addAs(catalog.Warning, "PE-HDR", f.HeaderOff+6, "%d sections, but Windows loads at most %d", n, pe.MaxSections)
	}
}

// checkPEDebug reads every debug entry, and reports whether the image is marked
// reproducible: its timestamp is then a hash.
func (s *subject) checkPEDebug(f *pe.File, facts *peFacts) (repro bool) {
	entries, err := f.Debug()
	if err != nil {
		s.damaged("PE-RSDS", err)
		return false
	}
	codeView := false
	var embedded []pe.DebugEntry
	for _, e := range entries {
		switch e.Type {
		case pe.DebugCodeView:
			switch {
			case f.NoID(e):
				codeView = true
				s.addAs(catalog.Info, "PE-RSDS", e.Off, "its debug record has no ID; this is normal for EDK2, because debuggers locate UEFI symbols by path")
			case f.Unused(e):
			default:
				codeView = true
				s.checkCodeView(f, e, facts)
			}
		case pe.DebugRepro:
			repro = true
		case pe.DebugPDBChecksum:
			if sum, err := f.Checksum(e); err != nil {
				s.damaged("PE-RSDS", err)
			} else {
				facts.checksums = append(facts.checksums, sum)
			}
		case pe.DebugEmbeddedPDB:
			facts.embedded = true
			embedded = append(embedded, e)
		default:
			s.checkDebugEntry(f, e)
		}
	}
	for _, e := range embedded {
		s.checkEmbedded(f, e, facts)
	}
	if !codeView && len(codeOf(f)) > 0 && !resourcesOnly(f) {
		switch {
		case f.HasDWARF():
			s.addAs(catalog.Info, "PE-NODEBUG-LINK", 0, "references no PDB, but contains DWARF debug info, which GDB and LLDB can read but WinDbg cannot")
		case f.LinuxKernel():
			s.addAs(catalog.Info, "PE-NODEBUG-LINK", 0, "a Linux boot image; debuggers use vmlinux instead")
		case s.hasError("PE-SYMS"): // the names of the debug sections may be lost
		default:
			s.add("PE-NODEBUG-LINK", 0, "references no PDB and contains no debug info")
		}
	}
	return repro
}

// resourcesOnly reports whether an image is an assembly without code, such as the translations of a program. It needs
// no PDB.
func resourcesOnly(f *pe.File) bool {
	managed, err := f.Metadata()
	return err == nil && managed != nil && !portablepdb.HasCode(managed, managed.Size())
}

// checkDebugEntry judges where an entry of another type has its data. Stripped images may
// keep entries of old types whose data went to a .dbg file; of a type that nobody assigned
// such an entry is one of a directory that lies elsewhere than the header says.
func (s *subject) checkDebugEntry(f *pe.File, e pe.DebugEntry) {
	switch {
	case e.Size == 0:
	case e.RVA >= f.SizeOfImage:
		s.addAs(catalog.Warning, "PE-RSDS", e.Off, "debug entry of type %d at %#x: its data at RVA %#x is outside the image (SizeOfImage %#x)", e.Type, e.Off, e.RVA, f.SizeOfImage)
	case e.Type > pe.DebugLast && int64(e.Ptr)+int64(e.Size) > s.size:
		s.add("PE-RSDS", e.Off, "debug entry of type %d at %#x: its %d bytes at %#x extend past the end of the %d-byte file", e.Type, e.Off, e.Size, e.Ptr, s.size)
	}
}

func (s *subject) checkCodeView(f *pe.File, e pe.DebugEntry, facts *peFacts) {
	cv, err := f.CodeView(e)
	switch {
	case err != nil:
		s.damaged("PE-RSDS", err)
		return
	case !cv.NB10 && cv.GUID.IsZero():
		s.addAs(catalog.Warning, "PE-RSDS", cv.Off+4, "the PDB GUID at %#x is all zeros", cv.Off+4)
		return
	case cv.NB10:
		s.add("PE-NB10", cv.Off, "references %s, which uses the PDB 2.0 format from Visual C++ 6", quote(cv.Name()))
	}
	if !cv.Terminated {
		s.addAs(catalog.Warning, "PE-RSDS", cv.Off+24, "the PDB path at %#x is not NUL-terminated", cv.Off+24)
	}
	if f.Misplaced(e) {
		s.addAs(catalog.Warning, "PE-RSDS", e.Off, "debug entry at %#x: its address %#x does not match its file offset %#x", e.Off, e.RVA, e.Ptr)
	}
	if absolute(cv.Path) && symid.MappedSourceRoot(cv.Path) == "" {
		s.add("PE-ABSPATH", cv.Off+24, "contains the build path %s", quote(cv.Path))
	}
	facts.records = append(facts.records, cv)
}

func absolute(p string) bool {
	return strings.HasPrefix(p, "/") || strings.HasPrefix(p, `\`) ||
		len(p) > 2 && p[1] == ':' && (p[2] == '\\' || p[2] == '/')
}

// checkPEChecksum is for drivers: Windows checks no other image.
func (s *subject) checkPEChecksum(f *pe.File) {
	if f.CheckSum == 0 || path.Ext(symid.Fold(s.name)) != ".sys" {
		return
	}
	if sum, err := f.ComputeCheckSum(); err == nil && sum != f.CheckSum {
		s.add("PE-CHECKSUM", f.CheckSumOff, "checksum at %#x: found %#x, expected %#x", f.CheckSumOff, f.CheckSum, sum)
	}
}

// wantedPDB names the PDB of a record as people write it.
func wantedPDB(cv pe.CodeView) string {
	switch {
	case cv.Portable:
		return fmt.Sprintf("%s %s-%08x (portable)", cv.Name(), cv.GUID, cv.Stamp)
	}
	return fmt.Sprintf("%s %s-%x", cv.Name(), cv.GUID, cv.Age)
}
