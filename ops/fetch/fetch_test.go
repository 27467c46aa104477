package fetch

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"bytes"

	"symkeep/internal/files/container/containertest"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/fulltest"
	"symkeep/ops"
)

func TestWindowsDump(t *testing.T) {
	simulate(t, func(w *world) {
		app, late := newWindowsModule("My App#100%", 1), newWindowsModule("late", 2)
		dump := w.dump("crash.dmp", app, late)
		w.serve(app)
		w.run(dump, ops.ExitFailure, "late.dll  image, debug information  not on the server", "srv*"+w.dir, "1 of 2 modules complete; downloaded 2 files")
		want := map[string][]byte{app.imageKey: app.image, app.pdbKey: app.pdb, "by-name/*/My App#100%.dll": app.image, "by-name/*/My App#100%.pdb": app.pdb}
		w.wantStored(want)

		w.serve(late)
		w.run(dump, ops.ExitOK, "2 of 2 modules complete; downloaded 2 files")
		w.asked = slices.DeleteFunc(w.asked, func(path string) bool { return strings.HasSuffix(path, ".sym") })
		if want := []string{"pingme.txt", late.imageKey, late.pdbKey}; !slices.Equal(w.asked, want) {
			w.t.Errorf("the second run requested %q, want %q", w.asked, want)
		}
		w.servers, w.json = []string{"http://127.0.0.1:81"}, true
		w.run(dump, ops.ExitOK, `{"module":"late.dll","files":[{"role":"image","path":"`+late.imageKey, `"modules":2,"complete":2,"downloaded":0`)
	})
}

// Images with a fixed timestamp can share their key.
func TestDumpDecidesOnPDB(t *testing.T) {
	simulate(t, func(w *world) {
		m, other := newWindowsModule("app", 1), newWindowsModule("app", 2)
		w.serve(m, other)
		w.files[m.imageKey] = other.image
		w.run(w.dump("crash.dmp", m), ops.ExitOK)
		if w.stored()[m.pdbKey] == nil {
			w.t.Errorf("fetch requested %q, want %s", w.asked, m.pdbKey)
		}
	})
}

func TestBreakpadReplacesMissingPDB(t *testing.T) {
	simulate(t, func(w *world) {
		m := newWindowsModule("app", 1)
		key, text := strings.TrimSuffix(m.pdbKey, ".pdb")+".sym", []byte("MODULE windows x86_64 "+strings.Split(m.pdbKey, "/")[1]+" app.pdb\n")
		w.files[key] = text
		w.run(w.dump("crash.dmp", m), ops.ExitFailure, "minidump_stackwalk")
		w.wantStored(map[string][]byte{key: text})
	})
}

func TestManagedImages(t *testing.T) {
	simulate(t, func(w *world) {
		guid, sum := symid.GUID{7}, slices.Repeat([]byte{0xab}, 32)
		records := []symfiletest.CodeView{{GUID: guid, Age: 1, Path: "lib.pdb", Portable: true}}
		w.write("bin/lib.dll", symfiletest.PE{ILOnly: true, Records: records, Checksum: sum}.Bytes())
		w.write("bin/embedded.dll", symfiletest.PE{ILOnly: true, Embedded: symfiletest.PortablePDB{}.Bytes(),
			Records: []symfiletest.CodeView{{GUID: guid, Age: 1, Path: "embedded.pdb", Portable: true}}}.Bytes())
		key := symid.PDBKey("lib.pdb", symid.DebugID{GUID: guid, Age: symid.PortableAge}).Paths()[0]
		w.files[key] = symfiletest.PortablePDB{}.Bytes()
		w.before = func(to http.ResponseWriter, r *http.Request, _ int) bool {
			refused := r.Header.Get("SymbolChecksum") != "SHA256:"+strings.Repeat("ab", 32)
			if refused {
				to.WriteHeader(http.StatusNotFound)
			}
			return refused
		}
		w.run(filepath.Join(w.home, "bin"), ops.ExitOK, "2 of 2 modules")
		w.wantStored(w.files)
	})
}

func TestMinGWProgram(t *testing.T) {
	simulate(t, func(w *world) {
		const id = "07000000000000000000000000000000"
		debug := symfiletest.PE{TextName: ".debug"}.Bytes()
		w.files["buildid/"+id+"/debuginfo"] = debug
		w.run(w.write("app.exe", symfiletest.PE{Records: []symfiletest.CodeView{{GUID: symid.GUID{7}, Age: 1}}}.Bytes()), ops.ExitOK, "gdb")
		w.wantStored(map[string][]byte{byID(id, ".debug"): debug, byID(id+"00000001", ".debug"): debug})
	})
}

func TestELFParts(t *testing.T) {
	simulate(t, func(w *world) {
		alt, altID := fixture(w.t, "elf/alt.so")
		common, commonID := fixture(w.t, "elf/tiny.debug")
		split, splitID := fixture(w.t, "elf/split5.so")
		dwp, _ := fixture(w.t, "elf/split5.dwp")
		w.write("lib/alt.so", alt)
		w.write("lib/renamed.so", split)
		w.write("lib/notes.txt", []byte("build id "+altID))
		lib := filepath.Join(w.home, "lib")
		w.run(lib, ops.ExitFailure, "renamed.so  .dwp file", "alt.so      dwz file")

		w.files["buildid/"+commonID+"/debuginfo"], w.files["libx.so.dwp/"+splitID+"/libx.so.dwp"] = common, dwp
		w.before = func(to http.ResponseWriter, r *http.Request, _ int) bool {
			to.Header().Set("X-DEBUGINFOD-FILE", "/usr/lib/libx.so")
			return r.Method == http.MethodHead
		}
		w.run(lib, ops.ExitOK, "set debug-file-directory "+w.dir)
		w.wantStored(map[string][]byte{byID(commonID, ".debug"): common, byID(splitID, ".dwp"): dwp, "renamed.so.dwp": dwp})
	})
}

// The image of a core dump is copied from this machine only if it is the same build.
func TestLocalImages(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("paths of core dumps are not opened")
	}
	simulate(t, func(w *world) {
		image, id := fixture(w.t, "elf/tiny.stripped")
		debug, _ := fixture(w.t, "elf/tiny.debug")
		other, _ := fixture(w.t, "elf/split4.so")
		w.files["buildid/"+id+"/debuginfo"] = debug
		core := w.write("core", symfiletest.Core(symfiletest.Mapping{Addr: 0x10000, Data: image, Path: w.write("tiny.so", other)}))
		w.run(core, ops.ExitFailure, "tiny.so  image")
		w.write("tiny.so", image)
		w.run(core, ops.ExitOK, "gdb -ix "+filepath.Join(w.dir, scriptDir))
		w.wantStored(map[string][]byte{byID(id, ""): image, byID(id, ".debug"): debug, "by-name/*/tiny.so": image})
	})
}

func TestSysrootImage(t *testing.T) {
	simulate(t, func(w *world) {
		image, id := fixture(w.t, "elf/tiny.stripped")
		debug, _ := fixture(w.t, "elf/tiny.debug")
		w.files["buildid/"+id+"/debuginfo"] = debug
		core := w.write("core", symfiletest.Core(symfiletest.Mapping{Addr: 0x10000, Data: image, Path: "/lib/tiny.so"}))
		archive := w.write("app.tar", []byte(containertest.OCIArchive([]containertest.Entry{{Name: "usr/lib/tiny.so.1", Body: string(image)}})))
		w.sysroot = archive
		w.run(core, ops.ExitOK, "1 of 1 module complete")
		w.wantStored(map[string][]byte{byID(id, ""): image, byID(id, ".debug"): debug, "by-name/*/tiny.so": image})
	})
}

func TestLongLogInFolder(t *testing.T) {
	simulate(t, func(w *world) {
		w.write("logs/large.log", bytes.Repeat([]byte("a request was served\n"), 500_000))
		w.run(filepath.Join(w.home, "logs"), ops.ExitUsage, "large.log", "larger than 8 MiB")
	})
}

func TestAppleReport(t *testing.T) {
	simulate(t, func(w *world) {
		image, id := fixture(w.t, "macho/demo")
		dSYM, _ := fixture(w.t, "macho/demo.dwarf")
		w.files["demo/mach-uuid-"+id+"/demo"], w.files["_.dwarf/mach-uuid-sym-"+id+"/_.dwarf"] = image, dSYM
		w.write("reports/demo.CRASH", []byte("0x1000 - 0x2000 demo (1) <"+id+"> /Applications/demo\r\n0x3000 - 0x4000 dyld (1) <"+strings.Repeat("1", 32)+"> /usr/lib/dyld\r\n"))
		w.run(filepath.Join(w.home, "reports"), ops.ExitOK, "1 of 1 module complete", "target symbols add")
		w.wantStored(map[string][]byte{byID(id, ""): image, byID(id, ".debug"): dSYM,
			"by-name/*/demo": image, "by-name/*/demo.dSYM/Contents/Resources/DWARF/demo": dSYM})
	})
}

func TestDumpsOfSeveralBuilds(t *testing.T) {
	simulate(t, func(w *world) {
		first, second, shared := newWindowsModule("app", 1), newWindowsModule("app", 2), newWindowsModule("shared", 3)
		w.serve(first, second, shared)
		w.dump("1.dmp", first, shared)
		w.dump("2.dmp", second, shared)
		w.dir = filepath.Join(w.home, "symbols")
		w.run(w.home, ops.ExitOK, "3 of 3 modules complete; downloaded 6 files")
		out := w.run(w.home, ops.ExitOK, "3 of 3 modules complete; downloaded 0 files")
		for dump, m := range map[string]windowsModule{"1.dmp": first, "2.dmp": second} {
			hash := regexp.MustCompile(`(\w+)\.lldb.* -c .*` + dump).FindStringSubmatch(out)[1]
			dir := filepath.Join(w.dir, byNameDir, hash)
			if got, err := os.ReadFile(filepath.Join(dir, "app.dll")); !slices.Equal(got, m.image) {
				w.t.Errorf("the folder of %s has another app.dll: %v", dump, err)
			}
		}
	})
}

func TestWrongArguments(t *testing.T) {
	simulate(t, func(w *world) {
		m := newWindowsModule("app", 1)
		whole, _ := os.ReadFile(w.dump("whole.dmp", m))
		w.run(filepath.Join(w.home, "nothing"), ops.ExitUsage, "no such file")
		w.run(w.write("docs/notes.txt", []byte("hello")), ops.ExitUsage, "expected a crash dump")
		w.run(filepath.Join(w.home, "docs"), ops.ExitUsage, "no crash dump, executable or library found")
		w.run(w.write("cut.dmp", whole[:40]), ops.ExitFailure, "corrupt minidump")
		w.run(w.write("packed.dmp.gz", zipped(whole)[:60]), ops.ExitFailure, "packed.dmp.gz: ")
		w.run(w.write("plain.exe", symfiletest.PE{}.Bytes()), ops.ExitFailure, "it does not reference a PDB")
		w.dir = filepath.Join(w.home, "whole.dmp")
		w.run(w.dir, ops.ExitFailure, "output directory")
	})
}

// The server has a file for every request, so that each name that fetch accepts reaches the disk.
func TestNamesStayInFolder(t *testing.T) {
	simulate(t, func(w *world) {
		image, _ := fixture(w.t, "elf/tiny.stripped")
		w.before = func(to http.ResponseWriter, _ *http.Request, _ int) bool { to.Write(image); return true }
		pieces := []string{"..", ".", "/", `\`, "../..", "a", " ", ":", "%2f", "%2e", "\n", "\x1b[2J", "nul", "\xff", strings.Repeat("x", 250)}
		random := rand.New(rand.NewPCG(1, 2))
		name := func() (s string) {
			for range 1 + random.IntN(3) {
				s += pieces[random.IntN(len(pieces))]
			}
			return s
		}
		d := symfiletest.Minidump{Platform: symfiletest.PlatformWindows}
		for i := range fulltest.Rounds(20, 300) {
			d.Modules = append(d.Modules,
				symfiletest.MinidumpModule{Name: name(), Code: symid.CodeID{Timestamp: 1}, Record: symfiletest.RSDS(symid.DebugID{GUID: symid.GUID{1}}, name())},
				symfiletest.MinidumpModule{Name: name(), Record: symfiletest.BuildIDRecord(symid.BuildID(strings.Repeat(".", 1+i%70)))})
		}
		out := w.run(w.write("crash.dmp", d.Bytes()), ops.ExitFailure, " modules complete")
		if strings.Contains(out, "\x1b") {
			w.t.Errorf("the output has an escape sequence: %q", out)
		}
		for path := range maps.Keys(w.stored()) {
			if !filepath.IsLocal(path) {
				w.t.Errorf("fetch wrote %q, want only files in the folder", path)
			}
		}
	})
}

func TestModulesAreFetchedAtOnce(t *testing.T) {
	simulate(t, func(w *world) {
		for i := range 2 * lanes {
			m := newWindowsModule(fmt.Sprint("m", i), i)
			w.serve(m)
			w.write(fmt.Sprintf("bin/m%d.dll", i), m.image)
		}
		w.before = func(http.ResponseWriter, *http.Request, int) bool { time.Sleep(4 * time.Second); return false }
		begun := time.Now()
		w.run(filepath.Join(w.home, "bin", "*.dll"), ops.ExitOK, "fetching: 16 of 32 modules")
		if took := time.Since(begun); took != 8*time.Second {
			w.t.Errorf("fetch took %v, want the time of two requests", took)
		}
	})
}

func TestAbandonedFilesAreRemoved(t *testing.T) {
	dir := t.TempDir()
	f, err := openFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	abandoned, active := f.partial(), f.partial()
	for path, written := range map[string]time.Time{abandoned: time.Now().Add(-24 * time.Hour), active: time.Now().Add(24 * time.Hour)} {
		os.WriteFile(path, []byte("part"), 0o666)
		os.Chtimes(path, written, written)
	}
	openFolder(dir)
	if left, _ := filepath.Glob(f.path(partialDir + "/*")); !slices.Equal(left, []string{active}) {
		t.Errorf("partial files = %q, want only %q", left, active)
	}
}

func TestOnlyOwnModulesDecideStatus(t *testing.T) {
	simulate(t, func(w *world) {
		app, system := newWindowsModule("app", 1), newWindowsModule("gdi32", 2)
		system.Name = `C:\Windows\System32\gdi32.dll`
		dump := w.dump("crash.dmp", app, system)
		w.run(dump, ops.ExitFailure, "0 of 1 module complete")
		w.serve(app)
		if out := w.run(dump, ops.ExitOK, "no symbols for the system's gdi32.dll", "Command for windbg"); strings.Contains(out, "before it opens") {
			w.t.Errorf("the output has settings as well as commands:\n%s", out)
		}
		w.servers = []string{"http://127.0.0.1:81"} // which might have said that it is the team's own
		w.run(dump, ops.ExitUnavailable)
	})
}
