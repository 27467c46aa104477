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

// withoutDebugMap is an image of macOS whose symbol table does not name object files, as one that
// was compiled without -g.
func withoutDebugMap(b []byte) []byte {
	le, b := binary.LittleEndian, bytes.Clone(b)
	symtab := bytes.Index(b, []byte{2, 0, 0, 0, 24, 0, 0, 0}) // LC_SYMTAB
	at := int(le.Uint32(b[symtab+8:]))
	for range le.Uint32(b[symtab+12:]) {
		if b[at+4] == 0x66 { // N_OSO
			b[at+4] = 0x64 // N_SO
		}
		at += 16
	}
	return b
}

// linesOfRuntime has the debug information of an image describe glibc's init.c.
func linesOfRuntime(t *testing.T, b []byte) []byte {
	return replace(t, replace(t, b, "/src", "csu/"), "tiny.c", "init.c")
}

const tinySym = "MODULE Linux x86_64 86D7A9735A06408245E602818939A32D0 tiny\n"

func TestNoLines(t *testing.T) {
	elf := func(name string) []byte { return parserData(t, "elf", name) }
	demo, dll := withoutDebugMap(parserData(t, "macho", "demo")), parserData(t, "pe", "mingw.dll")
	wasm := bytes.Clone(parserData(t, "wasm", "demo.wasm"))
	pdb := symfiletest.PDB{GUID: guid, Age: 2, Types: 1}
	image := symfiletest.PE{Records: []symfiletest.CodeView{{GUID: guid, Age: 2, Path: "app.pdb"}}}.Bytes()
	resources := symfiletest.PE{ILOnly: true, Timestamp: 1}.Bytes()
	assembly := bytes.Clone(resources)
	assembly[bytes.Index(assembly, []byte("#~\x00\x00"))+4+8] = 1 << 6 // it has methods
	noCode := symfiletest.PE{ILOnly: true, Records: []symfiletest.CodeView{{GUID: guid, Age: 2, Path: "app.pdb"}}}.Bytes()
	noPositions := symfiletest.PortablePDB{GUID: guid, Methods: 1, NoPositions: true, SourceLink: true}.Bytes()
	noTable := symfiletest.PE{Timestamp: 1}.Bytes()
	noTable[bytes.Index(noTable, []byte("PE\x00\x00"))+16] = 1 // NumberOfSymbols
	kernel := bytes.Clone(noTable)
	copy(kernel[0x202:], "HdrS")
	for _, tt := range []struct {
		name     string
		files    []validate.File
		want     string // findings of the first file
		required string // the same where a policy denies GEN-NOLINES
	}{
		{"ELF with names", []validate.File{file("tiny", elf("tiny.symtab"))}, "warning ELF-NOLINES", "error GEN-NOLINES"},
		{"ELF with lines", []validate.File{file("tiny", elf("tiny.so"))}, "", ""},
		{"ELF stripped", []validate.File{file("tiny", elf("tiny.stripped"))}, "warning ELF-DLINK-MISSING", "error GEN-NOLINES"},
		{"ELF with its debug file", []validate.File{file("tiny", elf("tiny.symtab")), file("tiny.debug", elf("tiny.debug"))}, "", ""},
		{"ELF with a Breakpad file", []validate.File{file("tiny", elf("tiny.symtab")), file("tiny.sym", []byte(tinySym+"FILE 0 a.c\nFUNC 10 4 0 f\n10 4 1 0\n"))}, "", ""},
		{"ELF with a Breakpad file of names", []validate.File{file("tiny", elf("tiny.symtab")), file("tiny.sym", []byte(tinySym+"PUBLIC 10 0 f\n"))}, "warning ELF-NOLINES", "error GEN-NOLINES"},
		{"Breakpad file of names", []validate.File{file("tiny.sym", []byte(tinySym+"PUBLIC 10 0 f\n"))}, "", "error GEN-NOLINES"},
		{"vDSO, stripped", []validate.File{file("vdso64.so", buildELF(3, elfText, elfNote("GNU\x00", 3, "build id")))}, "", ""},
		{"vDSO", []validate.File{file("vdso64.so", elf("tiny.symtab"))}, "", ""},
		{"Mach-O without a debug map", []validate.File{file("demo", demo)}, "warning MO-NOLINES", "error GEN-NOLINES"},
		{"Mach-O with its dSYM", []validate.File{file("demo", demo), file("demo.dSYM/Contents/Resources/DWARF/demo", parserData(t, "macho", "demo.dwarf"))}, "", ""},
		{"Mach-O with a debug map", []validate.File{file("demo", parserData(t, "macho", "demo"))}, "info MO-OSO warning MO-DSYM-MISSING", "error GEN-NOLINES"},
		{"PE with DWARF", []validate.File{file("tiny.dll", dll)}, "info PE-NODEBUG-LINK", "info PE-NODEBUG-LINK"},
		{"PE with DWARF of the runtime", []validate.File{file("tiny.dll", linesOfRuntime(t, dll))}, "warning PE-NOLINES", "error GEN-NOLINES"},
		{"PE without its PDB", []validate.File{file("app.exe", image)}, "warning PE-PDB-MISSING", "error GEN-NOLINES"},
		{"PE and a PDB without lines", []validate.File{file("app.exe", image), file("app.pdb", pdb.Bytes())}, "", "error GEN-NOLINES"},
		{"PDB without lines", []validate.File{file("app.pdb", pdb.Bytes())}, "warning PDB-NOLINES warning PDB-ORPHAN", "error GEN-NOLINES warning PDB-ORPHAN"},
		{"PDB without lines beside its image", []validate.File{file("app.pdb", pdb.Bytes()), file("app.exe", image)}, "warning PDB-NOLINES", "warning PDB-NOLINES"},
		{"PE without a record", []validate.File{file("app.exe", symfiletest.PE{Timestamp: 1}.Bytes())}, "warning PE-NODEBUG-LINK", "error GEN-NOLINES"},
		{"PE and a portable PDB inside", []validate.File{file("app.dll", symfiletest.PE{Embedded: symfiletest.PortablePDB{GUID: guid, Methods: 1}.Bytes(), Timestamp: 1}.Bytes())}, "warning PE-NODEBUG-LINK", "warning PE-NODEBUG-LINK"},
		{"PE with a number of symbols and no table", []validate.File{file("app.exe", noTable)}, "warning PE-NODEBUG-LINK", "error GEN-NOLINES"},
		{"boot image of Linux", []validate.File{file("vmlinuz", kernel)}, "info PE-NODEBUG-LINK", "info PE-NODEBUG-LINK"},
		{"assembly", []validate.File{file("app.dll", assembly)}, "warning PE-NODEBUG-LINK", "error GEN-NOLINES"},
		{"assembly of resources", []validate.File{file("app.resources.dll", resources)}, "", ""},
		{"image without code or PDB", []validate.File{file("app.dll", noCode)}, "info PE-PDB-MISSING", "info PE-PDB-MISSING"},
		{"PDB of an image without code", []validate.File{file("app.pdb", pdb.Bytes()), file("app.dll", noCode)}, "", ""},
		{"portable PDB without positions", []validate.File{file("app.pdb", noPositions)}, "warning PDB-ORPHAN warning PPDB-NODOC", "error GEN-NOLINES warning PDB-ORPHAN"},
		{"WebAssembly", []validate.File{file("demo.wasm", wasm)}, "", ""},
		{"debug file", []validate.File{file("tiny.debug", elf("tiny.debug"))}, "warning ELF-ORPHAN", "warning ELF-ORPHAN"},
	} {
		relevant := func(rep validate.Report) string {
			found := slices.DeleteFunc(codes(rep, 0), func(c string) bool { return strings.Contains(c, "PE-TS0") || strings.Contains(c, "PE-EMBED") })
			return strings.Join(found, " ")
		}
		if got := relevant(judgeUnder(t, catalog.Policy{}, tt.files...)); got != tt.want {
			t.Errorf("%s: found %q, want %q", tt.name, got, tt.want)
		}
		rep := judgeUnder(t, catalog.Policy{Deny: []string{validate.CodeNoLines}}, tt.files...)
		if got := relevant(rep); got != tt.required {
			t.Errorf("%s, lines required: found %q, want %q", tt.name, got, tt.required)
		}
		if want := strings.Contains(tt.required, "error"); want && rep.Verdict != catalog.Failed {
			t.Errorf("%s, lines required: verdict %s", tt.name, rep.Verdict)
		}
	}
}

// TestRequiredLinesText: one finding tells what is missing and how to go on without it, and what a
// policy denies besides stays.
func TestRequiredLinesText(t *testing.T) {
	app := symfiletest.PE{Records: []symfiletest.CodeView{{GUID: guid, Age: 2, Path: "app.pdb"}}}.Bytes()
	deny := catalog.Policy{Deny: []string{validate.CodeNoLines}}
	rep := judgeUnder(t, deny, file("bin/app.exe", app))
	i := slices.IndexFunc(rep.Files[0].Findings, func(f catalog.Finding) bool { return f.Code == validate.CodeNoLines })
	if got := rep.Files[0].Findings[i].Message; !strings.HasPrefix(got, "app.exe: no line information: needs app.pdb 11C119FB") || !strings.Contains(got, "release accept") {
		t.Errorf("message = %q, want the PDB that is missing and release accept", got)
	}
	for _, n := range rep.Needs {
		if n.Code != validate.CodeNoLines || !n.Lines {
			t.Errorf("need %+v, want files with lines alone", n)
		}
	}
	deny.Deny = append(deny.Deny, "PE-PDB-MISSING")
	if got := codes(judgeUnder(t, deny, file("app.exe", app)), 0); !slices.Contains(got, "error PE-PDB-MISSING") || !slices.Contains(got, "error GEN-NOLINES") {
		t.Errorf("found %v, want both codes that the policy denies", got)
	}
}

// TestLinesRemembered: the checks across a package know the programs of remembered files.
func TestLinesRemembered(t *testing.T) {
	if n := sameReport(t, []validate.File{known("tiny", parserData(t, "elf", "tiny.symtab")), known("demo", withoutDebugMap(parserData(t, "macho", "demo")))}); n != 2 {
		t.Errorf("%d of 2 files were remembered", n)
	}
}
