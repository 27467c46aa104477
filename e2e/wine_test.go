//go:build linux && slow

package e2e

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestWindows runs the program for Windows in Wine's cmd.exe, against a node on Linux, and then as a service.
func TestWindows(t *testing.T) {
	t.Parallel()
	w := newWine(t)
	f, n := newFixture(t, "windows"), newCluster(t, 1, nil).nodes[0]
	w.env = append(w.env, "SYMKEEP_SERVER="+n.url())
	w.write(t, "Debug Dir/app.exe", f.read(t, "good/windows/app.exe"))
	w.write(t, "Debug Dir/app.pdb", f.read(t, "good/windows/app.pdb"))
	w.write(t, "Debug Dir/build.log", []byte("linking\r\n"))
	w.write(t, "Debug Dir/Old/app.pdb", f.read(t, "truncated/app.pdb"))
	served := func(t *testing.T) {
		t.Helper()
		for _, key := range []string{f.ids["PE_KEY"], f.ids["PDB_KEY"]} {
			if status, _ := get(t, n, "/"+key); status != http.StatusOK {
				t.Errorf("GET %s = %d, want 200", key, status)
			}
		}
	}

	t.Run("check", func(t *testing.T) {
		w.run(t, `symkeep check /?`, 0, "Usage:")
		w.run(t, `symkeep check "Debug Dir\"`, 3, "PDB-TRUNC")
		w.run(t, `symkeep check --allow GEN-NOLINES 'debug dir/**/*.EXE'`, 0, "in 1 file")
		for _, old := range []string{`'old'`, `.\Old\`, `".\Debug Dir\Old\"`, `"%~dp0Debug Dir\Old"`} {
			w.run(t, `symkeep check --verbose "Debug Dir\" --exclude `+old, 0, "1 excluded")
		}
		w.run(t, `lock "Debug Dir\build.log" symkeep check "Debug Dir" --exclude Old`, 0, "skipped build.log: locked by another process")
		w.run(t, `lock "Debug Dir\app.pdb" symkeep check "Debug Dir" --exclude Old`, 1, "app.pdb: locked by another process")
	})
	t.Run("symstore", func(t *testing.T) {
		const store = ` /s "\\server\symbols\"`
		w.run(t, `symstore add /r /f "Debug Dir\"*.sys /t app`+store, 0, "files stored = 0")
		out := w.run(t, `lock "Debug Dir\build.log" symstore add /3 /f "Debug Dir\*.*" /t app`+store, 0, "files stored = 2", "files ignored = 1")
		served(t)
		w.run(t, `symkeep symstore query /f "Debug Dir\"`+store, 0, "is stored")
		w.run(t, `symstore del /i `+regexp.MustCompile(`\d{10}`).FindString(out)+store, 0, "Deleted")
		w.run(t, `symstore add /f "Debug Dir\Old\" /t app`+store, 1, "PDB-TRUNC", "errors = 1")
	})
	t.Run("push", func(t *testing.T) {
		w.run(t, `symkeep find "Debug Dir\app.*"`, 1, f.ids["PE_KEY"], f.ids["PDB_KEY"])
		w.run(t, `symkeep push "Debug Dir\" --exclude 'Old' --product "My App" --version 1 --comment "say \"hi\""`, 0, "good")
		served(t)
		w.run(t, `symkeep package list --json --product 'My App'`, 0, `"comment":"say \"hi\""`)
	})
	t.Run("find", func(t *testing.T) {
		w.run(t, `symkeep find "Debug Dir\app.*"`, 0, f.ids["PE_KEY"], f.ids["PDB_KEY"])
		w.run(t, `set SYMKEEP_SERVER="`+n.url()+`"`+"\r\n"+`symkeep find "SYMSRV:  HTTPGET: /`+f.ids["PDB_KEY"]+`"`, 0, f.ids["PDB_KEY"])
	})
	t.Run("fetch", func(t *testing.T) {
		w.run(t, `symkeep fetch "Debug Dir\" -o "My Symbols"`, 0, `.sympath srv*C:\work\My Symbols`, "downloaded 1 file")
		w.run(t, `symkeep fetch "Debug Dir\*.EXE" -o "my symbols\"`, 0, "downloaded 0 files")
		if _, err := os.Stat(filepath.Join(w.dir, "My Symbols", f.ids["PDB_KEY"])); err != nil {
			t.Error(err)
		}
	})
	t.Run("symbolicate", func(t *testing.T) { w.symbolicate(t, n) })
	t.Run("import", func(t *testing.T) {
		s := oldStore{filepath.Join(w.dir, "old store"), newFixture(t, "old")}
		s.add(t, 1, s.ids["PDB_KEY"], "good/windows/app.pdb")
		w.run(t, `symkeep import "old store\"`, 0, "imported transaction")
		if status, _ := get(t, n, "/"+s.ids["PDB_KEY"]); status != http.StatusOK {
			t.Errorf("GET %s = %d after its import, want 200", s.ids["PDB_KEY"], status)
		}
	})
	t.Run("service", func(t *testing.T) { w.service(t, n) })
}

// A wine is a Windows of its own, with symkeep.exe, a copy of it called symstore.exe, and lock.exe.
type wine struct {
	env []string
	dir string // C:\work, in which the programs run
}

// bootWine returns a Windows without those programs.
func bootWine(t *testing.T) *wine {
	t.Helper()
	if _, err := exec.LookPath("wine"); err != nil {
		t.Skip("wine is not installed: run scripts/need.sh wine") // make needs does not, so CI may skip
	}
	prefix := diskDir(t)
	// Without the overrides Wine wants to download Mono and Gecko.
	w := &wine{dir: filepath.Join(prefix, "drive_c", "work"), env: append(os.Environ(),
		"WINEPREFIX="+prefix, "WINEARCH=win64", "WINEDEBUG=-all", "WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe=", "LC_ALL=C.UTF-8", "DISPLAY=")}
	if err := os.MkdirAll(w.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		w.exec(t, "wineserver", "--kill") // only of this prefix
		w.exec(t, "wineserver", "--wait")
	})
	for _, args := range [][]string{
		{"wineserver", "--persistent=120"},
		{"wine", "wineboot", "--init"},
		{"wine", "winecfg", "-v", "win10"},
		// Go sends files with TransmitFile only on a server edition.
		{"wine", "reg", "add", `HKLM\System\CurrentControlSet\Control\ProductOptions`, "/v", "ProductType", "/d", "ServerNT", "/f"},
		{"wineserver", "--kill"}, // the first boot leaves two service managers
		{"wineserver", "--wait"},
		{"wineserver", "--persistent=120"},
		// Go programs need ProcessPrng, which Wine 8.0 lacks. RtlGenRandom has the same arguments.
		{need(t, "clang-19", "clang"), "--target=x86_64-pc-windows-msvc", "-c", "-x", "c", "/dev/null", "-o", "empty.obj"},
		{need(t, "lld-link-19", "lld-link"), "empty.obj", "/dll", "/noentry", "/export:ProcessPrng=advapi32.SystemFunction036",
			"/out:../windows/system32/bcryptprimitives.dll"},
	} {
		if code, out := w.exec(t, args...); code != 0 {
			t.Fatalf("%q: exit %d\n%s", args, code, out)
		}
	}
	return w
}

func newWine(t *testing.T) *wine {
	t.Helper()
	w := bootWine(t)
	w.build(t, "symkeep.exe", "symkeep/cmd/symkeep")
	w.build(t, "lock.exe", "testdata/lock.go")
	if err := os.Link(filepath.Join(w.dir, "symkeep.exe"), filepath.Join(w.dir, "SymStore.exe")); err != nil {
		t.Fatal(err)
	}
	w.env = append(w.env, `WINEPATH=C:\work`, "NoDefaultCurrentDirectoryInExePath=1") // Go runs no program from "."
	return w
}

func (w *wine) build(t *testing.T, program string, args ...string) {
	t.Helper()
	args = append([]string{"build", "-trimpath", "-ldflags=-s -w -checklinkname=0", "-o", filepath.Join(w.dir, program)}, args...)
	build := exec.CommandContext(t.Context(), "go", args...)
	build.Env = append(os.Environ(), "GOOS=windows", "GOARCH=amd64", "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go %q: %v\n%s", args, err, out)
	}
}

func (w *wine) write(t *testing.T, name string, content []byte) {
	t.Helper()
	file := filepath.Join(w.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, content, 0o644); err != nil {
		t.Fatal(err)
	}
}

// run runs a batch file, checks its exit status and that it prints some texts, and returns the output.
func (w *wine) run(t *testing.T, script string, code int, texts ...string) string {
	t.Helper()
	w.write(t, "script.bat", []byte("@echo off\r\n"+script+"\r\nexit %ERRORLEVEL%\r\n"))
	got, out := w.exec(t, "wine", "cmd", "/c", `C:\work\script.bat`)
	if got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		t.Errorf("%s = exit %d, want %d and %q in:\n%s", script, got, code, texts, out)
	}
	return out
}

// command returns a command that runs without random addresses. Debian's Wine has no preloader, so a random heap sometimes covers
// the address of the shared user data. Wine then exits with status 1.
func (w *wine) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "setarch", append([]string{"--addr-no-randomize"}, args...)...)
	cmd.Dir, cmd.Env = w.dir, w.env
	return cmd
}

// exec runs a program of Linux. The output goes to a file, because the services that Wine starts would keep a pipe open.
func (w *wine) exec(t *testing.T, args ...string) (code int, output string) {
	t.Helper()
	out, err := os.CreateTemp(w.dir, "output")
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	ctx, cancel := context.WithTimeout(context.Background(), hangLimit)
	defer cancel()
	cmd := w.command(ctx, args...)
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(out.Name())
	if err != nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(text)
}
