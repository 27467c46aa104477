package validate_test

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/validate"
)

var (
	goodPDB = symfiletest.PDB{GUID: guid, Age: 1, Types: 10, Modules: []symfiletest.Module{{Name: "a.obj", Symbols: 100, Lines: true}}}
	goodPE  = symfiletest.PE{Timestamp: 0x6553f100, Records: []symfiletest.CodeView{{GUID: guid, Age: 1, Path: "app.pdb"}}}
)

const lfs = "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a214614ab2935\nsize 12345\n"

func TestGeneralChecks(t *testing.T) {
	for _, tt := range []struct {
		path string
		in   []byte
		want string // of the error
		text string // in its message
	}{
		{"app.pdb", nil, "GEN-EMPTY", "0 bytes"},
		{"app.pdb", make([]byte, 200<<10), "GEN-ZEROS", "204800 bytes"},
		{"app.pdb", append(make([]byte, 200<<10), 1), "GEN-UNKNOWN", "not a binary or symbol file. "},
		{"app.pdb", []byte("abc"), "GEN-UNKNOWN", "not a binary or symbol file. Copy it from the build output again"},
		{"app.pdb", []byte(lfs), "GEN-LFS", "sha256:4d7a214614ab2935"},
		{"app.pdb", []byte(strings.ReplaceAll(lfs, "\n", "\r\n")), "GEN-LFS", "git lfs pull"},
		{"app.pdb", []byte("\n<!DOCTYPE html><title>404 Not\x01Found</title>"), "GEN-HTML", `titled "404 Not Found"`},
		{"app.pdb", []byte("<html><title>Next year's product</title>"), "GEN-HTML", "XML document instead of"},
		{"app.dll", []byte(`{"error":{"code":401}}`), "GEN-HTML", "JSON"},
		{"app.pdb", bytes.ReplaceAll(goodPDB.Bytes(), []byte("\r\n"), []byte("\n")), "GEN-CRLF", "expected 0d0a1a4453"},
		{"app.pdb", goodPE.Bytes(), "GEN-EXT", "the extension is .pdb, but the content is pe"},
		{"app.dll", goodPDB.Bytes(), "GEN-EXT", "the extension is .dll, but the content is pdb"},
		{"app.pdb.gz", []byte("\x1f\x8b\x08\x00"), "GEN-COMPRESSED", "gzip"},
		{"app.pd_", []byte("MSCF\x00\x00\x00\x00"), "GEN-COMPRESSED", "cabinet"},
		{"all.zip", []byte("PK\x03\x04"), "GEN-CONTAINER", "zip"},
		{"core.dmp", []byte("MDMP\x93\xa7"), "GEN-CORE", "minidump"},
		{"../app.pdb", goodPDB.Bytes(), "GEN-NAME", "only of dots"},
		{`..\app.pdb`, goodPDB.Bytes(), "GEN-NAME", "separator"},
		{"c:/app.pdb", goodPDB.Bytes(), "GEN-NAME", "colon"},
		{"a\x01.pdb", goodPDB.Bytes(), "GEN-NAME", "control character"},
	} {
		rep := check(t, file(tt.path, tt.in))
		if rep.Verdict != catalog.Failed || !hasCode(rep, 0, catalog.Error, tt.want) {
			t.Errorf("%q: verdict %s, findings %v; want failed by %s", tt.path, rep.Verdict, codes(rep, 0), tt.want)
			continue
		}
		i := slices.IndexFunc(rep.Files[0].Findings, func(f catalog.Finding) bool { return f.Code == tt.want })
		if msg := rep.Files[0].Findings[i].Message; !strings.Contains(msg, tt.text) {
			t.Errorf("%q: message %q, want %q in it", tt.path, msg, tt.text)
		}
	}
}

// TestDeviceNames warns only about files that debuggers on Windows store under their name.
func TestDeviceNames(t *testing.T) {
	pdb, exe, elf := goodPDB.Bytes(), goodPE.Bytes(), parserData(t, "elf", "tiny.so")
	for path, tt := range map[string]struct {
		in   []byte
		want bool
	}{
		"aux/app.pdb": {pdb, false}, "con/prn.d/app.exe": {exe, false}, "nul": {elf, false}, "con.so": {elf, false}, "com10.exe": {exe, false}, "com.exe": {exe, false},
		"LPT1.pdb": {pdb, true}, "x/aux.dll": {exe, true}, "con.x.exe": {exe, true}, "com\u00b2.exe": {exe, true},
	} {
		rep := check(t, file(path, tt.in))
		if got := hasCode(rep, 0, catalog.Warning, "GEN-NAME"); got != tt.want || rep.Verdict != catalog.Good {
			t.Errorf("%s: verdict %s, findings %v; want good, and a warning: %t", path, rep.Verdict, codes(rep, 0), tt.want)
		}
	}
}

// TestMaps wants maps of names that are for other tools passed over by a scan, and
// explained to who names one.
func TestMaps(t *testing.T) {
	for _, tt := range []struct{ path, in, text string }{
		{"BCSymbolMaps/4C4C44A6-5565-5314-4A17-27565C1B60D2.bcsymbolmap", "BCSymbolMap Version: 2.0\n_main\n", "dsymutil --symbol-map"},
		{"perf-1234.map", "7f0000001000 20 void [x] A::B()\n", "which perf reads locally"},
		{"System.Private.CoreLib.ni.r2rmap", "00001000 20 void [x] A::B()\n", "a perf map"},
	} {
		f := file(tt.path, []byte(tt.in))
		if rep := check(t, f); rep.Verdict != catalog.Good || len(rep.Ignored) != 1 {
			t.Errorf("%s: verdict %s, ignored %v; want it ignored", tt.path, rep.Verdict, rep.Ignored)
		}
		f.Explicit = true
		rep := check(t, f)
		if !hasCode(rep, 0, catalog.Error, "GEN-UNKNOWN") || !strings.Contains(rep.Files[0].Findings[0].Message, tt.text) {
			t.Errorf("%s, named: findings %+v, want GEN-UNKNOWN with %q", tt.path, rep.Files[0].Findings, tt.text)
		}
	}
}

// TestExtensions has every format under the name of every other. Only a mix-up of a PDB and another file is a finding.
func TestExtensions(t *testing.T) {
	programs := []string{".exe", ".dll", ".sys", ".efi", ".node", ".so", ".so.1", ".ko", ".dylib", ".wasm"}
	others := []string{"", ".bin", ".map", ".sym", ".dbg", ".debug", ".dwp", ".dwo", ".dSYM"}
	for format, tt := range map[string]struct {
		in               []byte
		asPDB, asProgram string // severity of GEN-EXT
	}{
		"PE":           {goodPE.Bytes(), "error", ""},
		"wasm":         {parserData(t, "wasm", "demo.wasm"), "error", ""},
		"ELF":          {parserData(t, "elf", "tiny.so"), "warning", ""},
		"stripped ELF": {parserData(t, "elf", "tiny.stripped"), "warning", ""},
		"debug file":   {parserData(t, "elf", "tiny.debug"), "warning", ""},
		"Mach-O":       {parserData(t, "macho", "demo"), "warning", ""},
		"Breakpad":     {parserData(t, "breakpad", "full.sym"), "warning", ""},
		"PDB":          {goodPDB.Bytes(), "", "error"},
		"portable PDB": {symfiletest.PortablePDB{GUID: guid, Methods: 1}.Bytes(), "", "error"},
	} {
		plain := codes(check(t, file("app", tt.in)), 0)
		for _, ext := range slices.Concat(programs, others, []string{".PDB"}) {
			want := slices.Clone(plain)
			if ext == ".PDB" && tt.asPDB != "" || slices.Contains(programs, ext) && tt.asProgram != "" {
				want = append(want, tt.asPDB+tt.asProgram+" GEN-EXT")
				slices.Sort(want)
			}
			if rep := check(t, file("app"+ext, tt.in)); !slices.Equal(codes(rep, 0), want) || len(rep.Files[0].Keys) == 0 {
				t.Errorf("%s as app%s: found %v and keys %v, want %v and a key", format, ext, codes(rep, 0), paths(rep, 0), want)
			}
		}
	}
}

// TestCompilerTests has a program in the folders of CMake: one of its own, and one of a target.
func TestCompilerTests(t *testing.T) {
	exe := parserData(t, "elf", "tiny.so")
	for path, want := range map[string]string{
		"b/CMakeFiles/3.25.1/CompilerIdC/a.exe":       "info GEN-OBJ",
		"CMakeFiles/_CMakeLTOTest-CXX/bin/boo.exe":    "info GEN-OBJ",
		"b/CMakeFiles/3d.dir/a.exe":                   "",
		"b/CMakeFiles/app.dir/CMakeRelink.dir/app.so": "",
		"NoCMakeFiles/3.25.1/a.exe":                   "",
		"b/meson-private/sanitycheckc.exe":            "info GEN-OBJ",
	} {
		rep := check(t, file(path, exe))
		if got := strings.Join(codes(rep, 0), " "); got != want || (len(rep.Ignored) == 1) != (want != "") {
			t.Errorf("%s: found %q, ignored %v; want %q", path, got, rep.Ignored, want)
		}
		if rep = check(t, named(file(path, exe))); len(codes(rep, 0)) > 0 || len(rep.Ignored) > 0 {
			t.Errorf("%s, named: found %q, ignored %v", path, codes(rep, 0), rep.Ignored)
		}
	}
}

// A scan passes over what cannot be meant; a name, or a person, makes it an error.
func TestIgnored(t *testing.T) {
	cubin := buildELF(2, elfText)
	cubin[18], cubin[20] = 190, 0x65 // as ptxas writes machine and version
	coff := make([]byte, 100)
	coff[0], coff[1], coff[2] = 0x64, 0x86, 1
	for _, tt := range []struct {
		path    string
		in      []byte
		ignored bool
		code    string
	}{
		{"README.txt", []byte("read me"), true, "GEN-UNKNOWN"},
		{"noext", []byte("read me"), true, "GEN-UNKNOWN"},
		{"notes.txt", []byte("MZ is the magic of DOS programs.\n"), true, "GEN-UNKNOWN"},
		{"notes.exe", []byte("MZ is the magic of DOS programs.\n"), false, "PE-HDR"},
		{"readme.md", []byte("BZh means bzip2.\n"), true, "GEN-UNKNOWN"},
		{"readme.bz2", []byte("BZh means bzip2.\n"), false, "GEN-COMPRESSED"},
		{"a.obj", coff, true, "GEN-OBJ"},
		{"a.lib", []byte("!<arch>\n/      "), true, "GEN-OBJ"},
		{"universal.a", fatMachO([]byte("!<arch>\n#1/20   "), []byte("!<arch>\n#1/20   ")), true, "GEN-OBJ"},
		{"a.o", buildELF(1, elfText, elfSymtab), true, "GEN-OBJ"},
		{"a.c.o", []byte("\x00asm\x01\x00\x00\x00\x00\x09\x07linking\x02"), true, "GEN-OBJ"},
		{"crt1.o.debug", buildELF(1, elfText, elfSymtab), true, "GEN-OBJ"},
		{"libx.a.dbg", []byte("!<arch>\n/      "), true, "GEN-OBJ"},
		{"a.dwo", buildELF(1), true, "GEN-OBJ"},
		{"kernel.cubin", cubin, true, "GEN-OBJ"},
		{"part.o", buildELF(1, elfText, elfSection{".modinfo", 1, 2, []byte("license=GPL")}), true, "GEN-OBJ"},
		{"ice-9/boot-9.go", buildELF(3, elfSection{".rtl-text", 1, 2, []byte{1}}, elfSection{".guile.arities", 1, 0, []byte{1}}), true, "GEN-OBJ"},
		{".gitkeep", nil, true, "GEN-EMPTY"},
		{"index.html", []byte("<html>"), true, "GEN-HTML"},
		{"logo.png", []byte(lfs), true, "GEN-LFS"},
		{"libc.so", []byte("/* GNU ld script */\nGROUP ( /lib/libc.so.6 )"), true, "GEN-OBJ"},
		{"libpng.sym", []byte("png_sig_cmp\npng_read_info\n"), true, "GEN-UNKNOWN"},
		{"libudev.sym", []byte("/* exported */\nLIBUDEV_183 {\nglobal:\n        udev_new;\n};\n"), true, "GEN-UNKNOWN"},
		{"app.sym", []byte("FILE 0 a.c\nFUNC 1000 10 0 main\n"), false, "SYM-MODULE"},
		{"Game-Linux-Shipping.sym", append([]byte("\x01\x00\x00\x00\x00\x10\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00"), "\x00\x00\x00\x00\x20\x00\x00\x00/game/Source/Private/Main.cpp\nmain\n"...), true, "GEN-UNKNOWN"},
		{"ansi.sys", []byte("\x1a\x01\x29\x00\x26\x00\x10\x00\x7d\x01\xac\x02ansi.sys|ANSI.SYS 3.1 and later\x00"), true, "GEN-UNKNOWN"},
		{"driver.sys", []byte("\x1a\x01\x29\x00\x26\x00\x10\x00\x7d\x01\xac\x02ansi.sys|ANSI.SYS 3.1 and later\x00"), false, "GEN-UNKNOWN"},
		{"damaged.sym", []byte("\x01\x00\x00\x00\x00\x10\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00\x20\x00\x00\x00"), false, "GEN-UNKNOWN"},
		{"README.ko", []byte("이맥스 따라하기\n\n첫번째\n"), true, "GEN-UNKNOWN"},
		{"Makefile.Debug", []byte("# made by qmake\n\nCC = gcc\n"), true, "GEN-UNKNOWN"},
		{"app.debug", []byte("404 page not found\n"), false, "GEN-UNKNOWN"},
		{"app.ko", []byte("\x00\n\n\n"), false, "GEN-UNKNOWN"},
		{"._app.dylib", []byte("\x00\x05\x16\x07"), true, "GEN-UNKNOWN"},
		{`system-a\x2dcrypt.slice`, []byte("[Slice]"), true, "GEN-UNKNOWN"},
		{"app.pdb", []byte("read me"), false, "GEN-UNKNOWN"},
		{"app.DLL", []byte("read me"), false, "GEN-UNKNOWN"},
		{"libx.so.1.2", []byte("read me"), false, "GEN-UNKNOWN"},
		{"libx.so.conf", []byte("read me"), true, "GEN-UNKNOWN"},
		{"app.exe", coff, false, "GEN-OBJ"},
		{"libx.so", nil, false, "GEN-EMPTY"},
		{"app.dylib", []byte("<html>"), false, "GEN-HTML"},
		{"app.sys", []byte(lfs), false, "GEN-LFS"},
		{"all.zip", []byte("PK\x03\x04"), false, "GEN-CONTAINER"},
		{"crash", []byte("MDMP"), false, "GEN-CORE"},
	} {
		f := file(tt.path, tt.in)
		rep := check(t, f)
		sev, verdict := catalog.Error, catalog.Failed
		if tt.ignored {
			sev, verdict = catalog.Info, catalog.Good
		}
		if (len(rep.Ignored) == 1) != tt.ignored || rep.Verdict != verdict || !hasCode(rep, 0, sev, tt.code) || len(rep.Files[0].Findings) != 1 {
			t.Errorf("%s: ignored %v, verdict %s, findings %v; want ignored %v and %s %s", tt.path, rep.Ignored, rep.Verdict, codes(rep, 0), tt.ignored, sev, tt.code)
		}
		id, err := validate.Identify(bytes.NewReader(tt.in), int64(len(tt.in)), tt.path)
		if err != nil || validate.Ignored(f, id) != tt.ignored {
			t.Errorf("Ignored(%s) = %v, %v; want %v", tt.path, !tt.ignored, err, tt.ignored)
		}
		rep = check(t, named(f))
		if len(rep.Ignored) > 0 || rep.Verdict != catalog.Failed || !hasCode(rep, 0, catalog.Error, tt.code) {
			t.Errorf("%s, named: ignored %v, verdict %s, findings %v; want an error", tt.path, rep.Ignored, rep.Verdict, codes(rep, 0))
		}
	}
}

// TestEmptyCommon has the file that dwz writes for a Debian package whose programs share nothing.
func TestEmptyCommon(t *testing.T) {
	f := file("usr/lib/debug/.dwz/x86_64-linux-gnu/hello.debug", buildELF(1, elfNote("GNU\x00", 3, "0123456789abcdef0123")))
	if rep := check(t, f); len(rep.Ignored) != 1 || !hasCode(rep, 0, catalog.Info, "GEN-OBJ") {
		t.Errorf("ignored %v, findings %v, want it ignored as GEN-OBJ", rep.Ignored, codes(rep, 0))
	}
	if rep := check(t, named(f)); rep.Verdict != catalog.Good || !hasCode(rep, 0, catalog.Warning, "GEN-OBJ") {
		t.Errorf("named: verdict %s, findings %v, want good with a warning", rep.Verdict, codes(rep, 0))
	}
}

// The reader of a file of 5 GiB is asked for little, and its size is remarked on.
func TestHugeFile(t *testing.T) {
	head := goodPE.Bytes()
	f := named(file("big.exe", head))
	f.Size = 5 << 30
	f.Open = func() (validate.ReaderAtCloser, error) { return sparse{head, f.Size}, nil }
	rep := check(t, f)
	if rep.Verdict != catalog.Good || !hasCode(rep, 0, catalog.Warning, "GEN-SIZE") {
		t.Errorf("verdict %s, findings %v; want good with GEN-SIZE", rep.Verdict, codes(rep, 0))
	}
}

// sparse is head and then zeros.
type sparse struct {
	head []byte
	size int64
}

func (s sparse) ReadAt(p []byte, off int64) (int, error) {
	if off >= s.size {
		return 0, io.EOF
	}
	n := int(min(int64(len(p)), s.size-off))
	clear(p[:n])
	if off < int64(len(s.head)) {
		copy(p[:n], s.head[off:])
	}
	return n, nil
}

func (sparse) Close() error { return nil }

// TestAdvice wants advice only where something is to be done.
func TestAdvice(t *testing.T) {
	split := file("s.dwo", parserData(t, "elf", "split5.dwo"))
	for want, rep := range map[bool]validate.Report{true: check(t, split), false: check(t, split, file("tiny.so", parserData(t, "elf", "tiny.so")))} {
		if f := rep.Files[0].Findings[0]; strings.Contains(f.Message, "push app.dwp") != want {
			t.Errorf("%s: %q, want advice %v", f.Severity, f.Message, want)
		}
	}
}

// TestOpened: a zip under the name of a symbol file is one that somebody packed by mistake, but
// for the list of classes that every JDK has.
func TestOpened(t *testing.T) {
	zip := validate.Identity{Class: validate.ClassContainer}
	for name, want := range map[string]bool{"app.zip": true, "app.pd_": true, "app.sym": false, "jdk/lib/ct.sym": true} {
		if got := validate.Opened(name, zip); got != want {
			t.Errorf("Opened(%s) = %v, want %v", name, got, want)
		}
	}
}
