package validate_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/validate"
)

// failing returns a package for each code that may be allowed and is an error: its first file has
// that finding.
func failing(t *testing.T) map[string][]validate.File {
	elf := func(name string) []byte { return parserData(t, "elf", name) }
	pdb := func(stream int, edit func(b []byte)) []validate.File {
		s := goodPDB.Streams()
		edit(s[stream])
		return []validate.File{file("app.pdb", symfiletest.MSF{Streams: s}.Bytes())}
	}
	image := func(p symfiletest.PE) []byte { p.Timestamp = 1; return p.Bytes() }
	portable := symfiletest.PortablePDB{GUID: guid, Stamp: 7, Methods: 1, SourceLink: true}
	records := []symfiletest.CodeView{{GUID: guid, Age: 1, Path: "app.pdb", Portable: true, Stamp: 7}}
	managed := image(symfiletest.PE{ILOnly: true})
	managed[bytes.Index(managed, []byte("BSJB"))] = 'X'
	embedded := image(symfiletest.PE{Embedded: portable.Bytes(), Records: records})
	embedded[bytes.Index(embedded, []byte("MPDB"))] = 'X'
	hole := symfiletest.PDB{GUID: guid, Age: 1, Types: 1, Modules: []symfiletest.Module{{Name: "a.obj", Symbols: 4000, Lines: true}}}.Streams()
	clear(hole[symfiletest.PDBModules][1024:2048])
	fast := goodPDB
	fast.Features = []uint32{20140508, 0x494E494D}
	types := goodPDB
	types.NoDBI, types.Age = true, 1
	brokenDWARF := elf("tiny.debug")
	brokenDWARF[bytes.Index(brokenDWARF, []byte{5, 0, 1, 8})+3] = 9
	brokenZlib := elf("tiny.zlib.debug")
	brokenZlib[bytes.Index(brokenZlib, []byte{0x78, 0x9c})+9] ^= 0xff
	mingw := parserData(t, "pe", "mingw.dll")
	demo, dsym := parserData(t, "macho", "demo"), parserData(t, "macho", "demo.dwarf")
	wasm := parserData(t, "wasm", "demo.wasm")
	custom := append(bytes.Clone(wasm), "\x00\x07\x04name\x00\x09"...)
	units := func(b []byte, size string) []byte { // changes the size of an address from 4 or 8 bytes to 9
		return bytes.Replace(b, []byte("\x04\x00\x00\x00\x00\x00"+size), []byte("\x04\x00\x00\x00\x00\x00\x09\x01"), 1)
	}
	tables := image(symfiletest.PE{})
	tables = le32(le32(tables, symfiletest.PEHeaderOff+24+112+8, 0x2ff8), symfiletest.PEHeaderOff+24+112+12, 40)
	return map[string][]validate.File{
		"GEN-EXT":          {file("app.pdb", image(symfiletest.PE{}))},
		"GEN-INDEX":        {file("symbol_index.json", []byte("[{")), file("app.exe", image(symfiletest.PE{}))},
		"PE-RSDS":          {file("app.exe", le32(image(symfiletest.PE{Records: records}), symfiletest.PERdataOff+28, 7))},
		"PE-PDB-MISMATCH":  {file("app.exe", image(symfiletest.PE{Records: []symfiletest.CodeView{{GUID: guid, Age: 9, Path: "app.pdb"}}})), file("app.pdb", goodPDB.Bytes())},
		"PE-EMBED":         {file("app.dll", embedded)},
		"PE-SYMS":          {file("a.dll", brokenSymbols(mingw))},
		"PE-CLR":           {file("app.dll", managed)},
		"PDB-HOLE":         {file("app.pdb", symfiletest.MSF{BlockSize: 512, Streams: hole}.Bytes())},
		"PDB-TYPES":        pdb(symfiletest.PDBTypes, func(b []byte) { b[56] = 1 }),
		"PDB-SYMS":         pdb(symfiletest.PDBRecords, func(b []byte) { b[0] = 1 }),
		"PDB-LINES":        pdb(symfiletest.PDBModules, func(b []byte) { b[len(b)-4-4-12] = 77 }),
		"PDB-COMPILER":     {file("vc140.pdb", types.Bytes())},
		"PDB-FASTLINK":     {file("app.pdb", fast.Bytes())},
		"PPDB-TABLES":      {file("app.pdb", edited(portable.Bytes(), symfiletest.PortableIDOff+32+24+12, 200))},
		"PPDB-CHECKSUM":    {file("app.pdb", portable.Bytes()), file("app.dll", image(symfiletest.PE{Records: records, Checksum: make([]byte, 32)}))},
		"ELF-NODEBUG":      {file("a.debug", elf("tiny.empty.debug"))},
		"ELF-COMP":         {file("a.debug", brokenZlib)},
		"ELF-DWARF":        {file("a.debug", brokenDWARF)},
		"ELF-DWO":          {file("a.so", elf("split5.so"))},
		"ELF-ALTLINK":      {file("a.so", elf("alt.so"))},
		"ELF-PAIR":         {file("tiny.so", replace(t, elf("tiny.mini"), rawID(t, tinyID), strings.Repeat("x", 20)))},
		"MO-DSYM-EMPTY":    {named(file("a.dSYM/Contents/Info.plist", []byte("<?xml ?>"))), file("app.exe", image(symfiletest.PE{}))},
		"MO-DSYM-MISMATCH": {file("demo", otherUUID(demo)), file("demo.dSYM/Contents/Resources/DWARF/demo", dsym)},
		"SYM-EMPTY":        {file("a.sym", []byte(symHead))},
		"SYM-RECORD":       {file("a.sym", []byte(symHead+"FUNC 1 0\nPUBLIC 10 0 f\n"))},
		"PE-TABLES":        {file("app.exe", tables)},
		"PE-DWARF":         {file("a.dll", units(mingw, "\x04\x01"))},
		"MO-DWARF":         {file("a.dSYM/Contents/Resources/DWARF/demo", units(dsym, "\x08\x01"))},
		"WASM-DWARF":       {file("a.wasm", units(wasm, "\x04\x01"))},
		"R2RMAP-RECORD":    {file("a.ni.r2rmap", []byte("FFFFFFFF 00 F5fddf60efb0bee79ef02a19c3decba9\nFFFFFFFE 00 1\nFFFFFFFD 00 2\nFFFFFFFC 00 3\nFFFFFFFB 00 1\n"))},
		"WASM-CUSTOM":      {file("a.wasm", custom)},
	}
}

// brokenSymbols makes the first name of a COFF symbol table lead nowhere.
func brokenSymbols(b []byte) []byte {
	b = bytes.Clone(b)
	le := binary.LittleEndian
	at := le.Uint32(b[le.Uint32(b[0x3c:])+12:])
	copy(b[at:], "\x00\x00\x00\x00\xff\xff\xff\x7f")
	return b
}

// otherUUID changes the UUID of a Mach-O file: command 0x1b of 24 bytes.
func otherUUID(b []byte) []byte {
	b = bytes.Clone(b)
	b[bytes.Index(b, []byte("\x1b\x00\x00\x00\x18\x00\x00\x00"))+8] ^= 0xff
	return b
}

// TestAllowable: a code without a reason why it is fixed can be allowed. The package is good then, and
// the file can be asked for, if files of its kind are asked for at all.
func TestAllowable(t *testing.T) {
	samples := failing(t)
	keyless := []string{"GEN-INDEX", "MO-DSYM-EMPTY"}
	for _, c := range validate.Checks() {
		files := samples[c.Code]
		switch {
		case c.Fixed != "" || c.Code == "GEN-MORE":
			continue
		case c.Code == validate.CodeNoLines: // allowing it turns the check off: see TestNeedsSomeLines
			continue
		case files == nil:
			if c.Severity == catalog.Error {
				t.Errorf("%s: an error without a sample", c.Code)
			}
			continue
		}
		if rep := judgeUnder(t, catalog.Policy{}, files...); rep.Verdict != catalog.Failed || !hasCode(rep, 0, catalog.Error, c.Code) {
			t.Errorf("%s: verdict %s, findings %v, want this error", c.Code, rep.Verdict, codes(rep, 0))
			continue
		}
		rep := judgeUnder(t, catalog.Policy{Allow: []string{c.Code}}, files...)
		if rep.Verdict != catalog.Good || len(rep.Files[0].Keys) == 0 && !slices.Contains(keyless, c.Code) {
			t.Errorf("%s allowed: verdict %s, keys %v, findings %v", c.Code, rep.Verdict, paths(rep, 0), codes(rep, 0))
		}
	}
}
