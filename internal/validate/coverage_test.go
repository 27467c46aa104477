package validate_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/tooltest"
	"symkeep/internal/validate"
)

// The results of a check with --require lines.
const (
	linesGood    = ""
	linesFew     = "warning GEN-FEWLINES"
	linesMissing = "error GEN-NOLINES"
)

// linesResult checks a file with --require lines, and returns the findings that judge its lines.
func linesResult(t *testing.T, f validate.File) (string, catalog.FileReport) {
	t.Helper()
	rep := judgeUnder(t, catalog.Policy{Deny: []string{validate.CodeNoLines}}, f)
	found := slices.DeleteFunc(codes(rep, 0), func(c string) bool { return !strings.HasSuffix(c, "LINES") && !strings.HasPrefix(c, "error") })
	return strings.Join(found, " "), rep.Files[0]
}

// numbered repeats a text for the numbers from 1 to n.
func numbered(n int, text func(i int) string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(text(i + 1))
	}
	return b.String()
}

// A toolchain links the objects of coverageSources. Its commands are for the shell.
type toolchain struct {
	name, compile, debug string
	program, library     string // link $IN to the file "out"
	runtime              string // folder of the sources of its runtime
}

var toolchains = []toolchain{
	{"ELF", "--target=x86_64-linux-gnu -fPIC", "-g", "ld.lld-19 --build-id -e main $IN -o out", "ld.lld-19 --build-id -shared $IN -o out", "/build/gcc/libstdc++-v3/src"},
	{"PDB", "--target=x86_64-pc-windows-msvc", "-g -gcodeview", "lld-link-19 /debug /nodefaultlib /entry:main $IN /out:app.exe /pdb:out",
		"lld-link-19 /debug /dll /noentry $IN /out:app.dll /pdb:out", `D:\\a\\_work\\1\\s\\src\\vctools\\crt\\vcstartup`},
	{"PE", "--target=i686-w64-mingw32", "-g", "lld-link-19 /debug:dwarf /safeseh:no /nodefaultlib /force:unresolved /entry:main $IN /out:out",
		"lld-link-19 /debug:dwarf /safeseh:no /dll /noentry $IN /out:out", "/build/mingw-w64-crt/crt"},
	{"WebAssembly", "--target=wasm32", "-g", "wasm-ld-19 --no-entry --export-all --build-id $IN -o out", "wasm-ld-19 --no-entry --export-all --build-id $IN -o out", "/src/wasi-libc/libc-top-half"},
	{"dSYM", "--target=arm64-apple-macos12", "-g", "ld64.lld-19 -arch arm64 -platform_version macos 12 12 $IN -o app && dsymutil-19 --flat app -o out",
		"ld64.lld-19 -arch arm64 -platform_version macos 12 12 -dylib $IN -o app && dsymutil-19 --flat app -o out", "/llvm/compiler-rt/lib/builtins"},
}

var coverageSources = map[string]string{
	"main.c":  "int main(void) { return 0; }\n",
	"one.c":   "int one(int x) { return x + 1; }\n",
	"start.c": "__attribute__((visibility(\"hidden\"))) int start(int x) { return x + 2; }\n",
	"many.c":  numbered(150, func(i int) string { return fmt.Sprintf("int f%d(int x) { return x * x * %d + x / 3; }\n", i, i) }),
}

// TestCoverageOfLinks links objects with and without debug information. The name of an object ends in -g if it has some.
func TestCoverageOfLinks(t *testing.T) {
	for _, name := range []string{"sh", "clang-19", "ld.lld-19", "lld-link-19", "wasm-ld-19", "ld64.lld-19", "dsymutil-19", "llvm-ar-19"} {
		tooltest.Need(t, name)
	}
	for _, tc := range toolchains {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			for name, text := range coverageSources {
				if name == "start.c" {
					text = fmt.Sprintf("#line 1 \"%s/start.c\"\n%s", tc.runtime, text)
				}
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			run := func(script string) {
				t.Helper()
				cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
				cmd.Dir = dir
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%s: %v\n%s", script, err, out)
				}
			}
			run(fmt.Sprintf(`cc="clang-19 -c %s"; g="%s"
				$cc $g main.c one.c; mv main.o main-g.o; mv one.o one-g.o
				$cc $g "-fdebug-prefix-map=$(pwd -P)=%s" start.c -o start-g.o
				$cc main.c many.c`, tc.compile, tc.debug, tc.runtime))
			expect := func(what, link, objects, want string) catalog.FileReport {
				t.Helper()
				run(strings.Replace(link, "$IN", objects, 1))
				b, err := os.ReadFile(filepath.Join(dir, "out"))
				if err != nil {
					t.Fatal(err)
				}
				got, rep := linesResult(t, file("app", b))
				if tc.name == "dSYM" && want == linesMissing { // the image gets the finding
					want = linesGood
					if slices.Contains(rep.Quality, catalog.QualityLines) {
						t.Errorf("%s: quality %v, want no lines", what, rep.Quality)
					}
				}
				if got != want {
					t.Errorf("%s: found %q, want %q: %+v", what, got, want, rep)
				}
				return rep
			}
			if c := expect("all with lines", tc.program, "main-g.o one-g.o", linesGood).Coverage; c.Lines < c.Code/2 || c.Lines > c.Code {
				t.Errorf("all with lines: coverage %+v, want most of the code", c)
			}
			if c := expect("code of a vendor without lines", tc.program, "main-g.o many.o", linesGood).Coverage; c.Lines == 0 || c.Lines > c.Code/50 {
				t.Errorf("code of a vendor without lines: coverage %+v, want less than 2%%", c)
			}
			expect("lines of a vendor", tc.program, "one-g.o main.o many.o start-g.o", linesFew)
			expect("lines of the runtime", tc.program, "start-g.o main.o many.o", linesMissing)
			expect("library with lines of a vendor", tc.library, "many.o one-g.o", linesFew)
			if tc.name == "ELF" || tc.name == "PDB" {
				expect("library without code of its own", tc.library, "start-g.o", linesGood)
			}
			switch tc.name {
			case "PDB":
				run("llvm-ar-19 rc vendor.lib many.o; llvm-ar-19 rc LIBCMTD.lib one-g.o")
				expect("library around a vendor's", tc.library, "one-g.o vendor.lib /include:f1", linesGood)
				expect("lines of a library of MSVC", tc.library, "many.o LIBCMTD.lib /include:one", linesMissing)
			case "dSYM":
				run("clang-19 -c -g -flto " + tc.compile + " many.c -o lto.o")
				expect("link-time optimization without the object file", tc.library, "lto.o one-g.o", linesFew)
				expect("library around a vendor's", tc.library, "one-g.o many.o -exported_symbol _one", linesGood)
			default:
				expect("library around a vendor's", tc.library, "one-g.o many.o", linesGood)
			}
		})
	}
}

// publics returns 300 PUBLIC records of 0x100 bytes each, from address 0x1000.
func publics(name string) string {
	return numbered(300, func(i int) string { return fmt.Sprintf("PUBLIC %x 0 %s%d\n", 0xf00+0x100*i, name, i) })
}

func TestCoverageOfBreakpad(t *testing.T) {
	const files = "FILE 0 /src/a.c\nFILE 1 /rustc/0123/library/std/src/rt.rs\nFILE 2 minkernel\\crts\\ucrt\\src\\exit.cpp\n"
	function := func(name string, addr, size, file int) string {
		return fmt.Sprintf("FUNC %x %x 0 %s\n%[1]x %[2]x 1 %[4]d\n", addr, size, name, file)
	}
	for _, tt := range []struct{ name, records, want string }{
		{"main has lines", function("main(int, char**)", 0x20000, 0x10, 0) + publics("f"), linesGood},
		{"main has none", function("vendor", 0x100, 0x10, 0) + "PUBLIC 200 0 main\n" + publics("f"), linesFew},
		{"WinMain has none", function("main", 0x100, 0x10, 0) + "PUBLIC 200 0 WinMain\n" + publics("f"), linesFew},
		{"the first export has lines", function("wrap", 0x100, 0x10, 0) + publics("f"), linesGood},
		{"static C++ library", function("plugin", 0x20000, 0x10, 0) + publics("std::f"), linesGood},
		{"mangled C++ library", function("_ZN3app3runEv", 0x20000, 0x10, 0) + publics("_ZNKSt6locale"), linesGood},
		{"mangled exports", function("vendor", 0x20000, 0x10, 0) + publics("_ZNK3app1f"), linesFew},
		{"just below 2%", function("vendor", 0x20000, 0x600, 0) + publics("f"), linesFew},
		{"just above 2%", function("vendor", 0x20000, 0x620, 0) + publics("f"), linesGood},
		{"the runtime does not count", function("vendor", 0x20000, 0x10, 0) + function("std::rt", 0x30000, 0x20000, 1) + publics("f"), linesFew},
		{"only the runtime", function("std::rt", 0x30000, 0x20000, 1) + publics("f"), linesMissing},
		{"only the runtime of MSVC", function("exit", 0x30000, 0x20000, 2) + publics("f"), linesMissing},
		{"the runtime is the product", function("std::rt", 0x30000, 0x20000, 1), linesGood},
	} {
		if got, rep := linesResult(t, file("tiny.sym", []byte(tinySym+files+tt.records))); got != tt.want {
			t.Errorf("%s: found %q, want %q: %+v", tt.name, got, tt.want, rep)
		}
	}
}

// TestFewLinesText also expects that a remembered file keeps its finding and its coverage.
func TestFewLinesText(t *testing.T) {
	f := known("tiny.sym", []byte(tinySym+"FILE 0 a.c\nFUNC 20000 100 0 vendor\n20000 100 1 0\n"+publics("f")))
	_, rep := linesResult(t, f)
	const want = `tiny.sym: line information covers 0.3% of the code (256 of 76,800 bytes), and does not cover the function "f1". Compile`
	if len(rep.Findings) != 1 || !strings.HasPrefix(rep.Findings[0].Message, want) || rep.Coverage != (catalog.Coverage{Code: 76800, Lines: 256}) {
		t.Errorf("found %+v with %+v, want %q", rep.Findings, rep.Coverage, want)
	}
	if n := sameReport(t, []validate.File{f}); n != 1 {
		t.Error("the file was not remembered")
	}
}
