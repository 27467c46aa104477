package validate_test

import (
	"bytes"
	"debug/elf"
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/validate"
)

var linesRequired = catalog.Policy{Deny: []string{validate.CodeNoLines}}

func withoutBuildID(b []byte) []byte {
	return bytes.Replace(b, []byte("\x03\x00\x00\x00GNU\x00"), []byte("\x03\x00\x00\x00XYZ\x00"), 1)
}

// elfSectionBytes returns the part of b that contains a section, so that a test can modify it.
func elfSectionBytes(t *testing.T, b []byte, name string) []byte {
	t.Helper()
	f, err := elf.NewFile(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	section := f.Section(name)
	return b[section.Offset:][:section.Size]
}

func findingMessage(f catalog.FileReport, code string) string {
	i := slices.IndexFunc(f.Findings, func(f catalog.Finding) bool { return f.Code == code })
	if i < 0 {
		return ""
	}
	return f.Findings[i].Message
}

func TestRequiredLinesNeedAnID(t *testing.T) {
	noID := func(path, fixture string) validate.File {
		return file(path, withoutBuildID(parserData(t, "elf", fixture)))
	}
	noUUID := func(path, fixture string) validate.File {
		b := bytes.Clone(parserData(t, "macho", fixture))
		command := bytes.Index(b, []byte{0x1b, 0, 0, 0, 24, 0, 0, 0}) // LC_UUID
		clear(b[command+8:][:16])
		return file(path, b)
	}
	wasm := bytes.ReplaceAll(parserData(t, "wasm", "demo.wasm"), []byte("build_id"), []byte("build_xx"))
	for name, files := range map[string][]validate.File{
		"ELF":                  {noID("tiny", "tiny.so")},
		"ELF with a debuglink": {noID("tiny", "tiny.stripped"), noID("tiny.debug", "tiny.debug")},
		"ELF debug file alone": {noID("tiny.debug", "tiny.debug")},
		"Mach-O with a dSYM":   {noUUID("demo", "demo"), noUUID("demo.dSYM/Contents/Resources/DWARF/demo", "demo.dwarf")},
		"WebAssembly":          {file("demo.wasm", wasm)},
	} {
		files = append(files, file("served.dll", parserData(t, "pe", "mingw.dll")))
		rep := judgeUnder(t, linesRequired, files...)
		got := findingMessage(rep.Files[0], validate.CodeNoLines)
		if rep.Verdict != catalog.Failed || !strings.Contains(got, "debuggers cannot fetch") || !strings.Contains(got, "Link ") {
			t.Errorf("%s: verdict %s with the message %q, want failed with advice on linking", name, rep.Verdict, got)
		}
		if rep := judgeUnder(t, catalog.Policy{}, files...); rep.Verdict != catalog.Good {
			t.Errorf("%s: verdict %s without the policy, want good", name, rep.Verdict)
		}
	}
}

func TestSourcesAreNotServedSymbols(t *testing.T) {
	source := file(".source/src/tiny.c", []byte("int x;\n"))
	source.Source = "/src/tiny.c"
	rep := check(t, file("tiny", withoutBuildID(parserData(t, "elf", "tiny.so"))), source)
	if !hasCode(rep, 0, catalog.Error, "ELF-NOID") {
		t.Errorf("found %v, want the error ELF-NOID", codes(rep, 0))
	}
}

// BOLT marks its output by flipping the last bit of the build ID.
func TestRequiredLinesCompareWholeBuildIDs(t *testing.T) {
	bolted := bytes.Clone(parserData(t, "elf", "tiny.symtab"))
	id := elfSectionBytes(t, bolted, ".note.gnu.build-id")[16:]
	sym := fmt.Sprintf("%sINFO CODE_ID %X\nFILE 0 a.c\nFUNC 10 4 0 f\n10 4 1 0\n", tinySym, id)
	id[len(id)-1] ^= 1
	for _, original := range []validate.File{
		file("tiny", parserData(t, "elf", "tiny.so")),
		file("tiny.debug", parserData(t, "elf", "tiny.debug")),
		file("tiny.sym", []byte(sym)),
	} {
		if rep := judgeUnder(t, linesRequired, file("bolt/tiny", bolted), original); !hasCode(rep, 0, catalog.Error, validate.CodeNoLines) {
			t.Errorf("with %s: found %v, want the error %s", original.Path, codes(rep, 0), validate.CodeNoLines)
		}
		if rep := judgeUnder(t, linesRequired, file("bin/tiny", parserData(t, "elf", "tiny.symtab")), original); rep.Verdict != catalog.Good {
			t.Errorf("with %s and the same build ID: found %v, want no error", original.Path, codes(rep, 0))
		}
	}
}

func TestDWARF6IsReportedAsUnsupported(t *testing.T) {
	b := bytes.Clone(parserData(t, "elf", "tiny.so"))
	elfSectionBytes(t, b, ".debug_info")[4] = 6
	for _, policy := range []catalog.Policy{{}, linesRequired} {
		rep := judgeUnder(t, policy, file("tiny", b))
		if len(rep.Files[0].Findings) != 2 {
			t.Errorf("found %v, want one finding about DWARF and one about lines", codes(rep, 0))
		}
		for _, f := range rep.Files[0].Findings {
			if !strings.Contains(f.Message, "-gdwarf-5") {
				t.Errorf("%s: %q, want the advice to use -gdwarf-5", f.Code, f.Message)
			}
		}
	}
}

func TestUnwindVersion3IsReportedAsUnsupported(t *testing.T) {
	const function = "\x00\x10\x00\x00\x10\x10\x00\x00"
	for version, want := range map[byte]bool{1: false, 2: false, 3: true} {
		b := symfiletest.PE{Timestamp: 1, Unwind: true}.Bytes()
		row := bytes.Index(b, []byte(function)) // at the start of .rdata, to which it also points
		b[row+8] += 12
		b[row+12] = version
		got := findingMessage(check(t, file("app.exe", b)).Files[0], "PE-UNWIND")
		if strings.Contains(got, "versions 1 and 2") != want {
			t.Errorf("version %d: message %q, want it to name the supported versions: %t", version, got, want)
		}
	}
}

func TestIdenticalDuplicates(t *testing.T) {
	b := parserData(t, "elf", "tiny.so")
	files := []validate.File{file("tiny", b), file("copy/tiny", b)}
	if got := codes(check(t, files...), 1); !slices.Equal(got, []string{"info GEN-DUP"}) {
		t.Errorf("found %v, want only an info", got)
	}
	rep := judgeUnder(t, catalog.Policy{Deny: []string{"GEN-DUP"}}, files...)
	if got := findingMessage(rep.Files[1], "GEN-DUP"); rep.Verdict != catalog.Failed || !strings.Contains(got, "Push only one of the two files") {
		t.Errorf("denied: verdict %s with the message %q, want failed with advice", rep.Verdict, got)
	}
}
