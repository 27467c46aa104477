//go:build linux && slow

package tools

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/testenv/tooltest"
)

// scriptedCrash leaves a directory as fetch would, with the core dump of a C++ program. Each script in it creates a file named ran-*.
// The home directory has the settings of a user who trusts all scripts.
const scriptedCrash = `mkdir -p symbols/names symbols/sources home; names=symbols/names
cat >app.cc <<'C'
#include <vector>
__asm__(R"(.pushsection .debug_gdb_scripts,"MS",@progbits,1
.byte 4
.ascii "inline\n"
.asciz "open('ran-embedded', 'w')\n"
.byte 1
.asciz "named.py"
.popsection)");
int main() { std::vector<int> prices{4711}; return *(volatile int *)0; }
C
g++ -g app.cc -o app
gdb -nx -batch -ex run -ex 'gcore core' app
cp app $(ldd app | grep -o '/[^ ]*') $names
echo "open('ran-beside', 'w')" >$names/app-gdb.py
echo "open('ran-named', 'w')" >symbols/sources/named.py
echo 'shell touch ran-gdbinit' >.gdbinit
echo 'set auto-load safe-path /' >home/.gdbinit
echo 'settings set target.load-script-from-symbol-file true' >home/.lldbinit`

func runIn(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir+"/home", "XDG_CONFIG_HOME=", "DEBUGINFOD_URLS=")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func markersIn(dir string) []string {
	found, _ := filepath.Glob(dir + "/ran-*")
	return found
}

func TestCommandsRunNoScripts(t *testing.T) {
	tooltest.Need(t, "g++")
	tooltest.Need(t, "gdb")
	tooltest.Need(t, lldbName())
	dir := t.TempDir()
	runIn(t, dir, scriptedCrash)
	root := dir + "/symbols"
	folder := Folder{Root: root, Files: DWARF, Linux: true, CXX: true, Names: root + "/names", Sources: root + "/sources"}
	in := Input{Folder: folder, Kind: Core, Path: dir + "/core", Program: folder.Names + "/app", Stem: root + "/commands"}
	lines := map[string]string{}
	for _, c := range in.Commands(Sh) {
		for suffix, text := range c.Files {
			os.WriteFile(in.Stem+suffix, []byte(text), 0o666)
		}
		lines[c.Tool] = c.Line
	}
	if out := runIn(t, dir, lines["gdb"]+" -batch -ex 'print prices'"); !strings.Contains(out, "= {4711}") {
		t.Errorf("gdb has no pretty printer for a vector:\n%s", out)
	}
	// Only lldb for Apple's platforms looks for scripts, so this checks the setting.
	if out := runIn(t, dir, lines["lldb"]+" -b -o 'settings show target.load-script-from-symbol-file'"); !strings.Contains(out, "(enum) = false") {
		t.Errorf("lldb would load the scripts of a dSYM:\n%s", out)
	}
	if ran := markersIn(dir); len(ran) > 0 {
		t.Errorf("the commands have run %q", ran)
	}
	runIn(t, dir, lines["gdb"]+" -batch -iex 'set auto-load safe-path /' -ex 'print prices'")
	if ran := markersIn(dir); len(ran) != 4 {
		t.Errorf("a gdb that trusts all files has run only %q, so the other scripts test nothing", ran)
	}
}

// TestFetchSourceEvaluatesNoPath runs the fetch-source command in a program whose source path contains an expression.
func TestFetchSourceEvaluatesNoPath(t *testing.T) {
	tooltest.Need(t, "gcc")
	lldb := tooltest.Need(t, lldbName())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "the downloaded line\n") }))
	defer server.Close()
	alias := Server{Addresses: []string{server.URL}}.lldbSource().Settings[0]
	for sourceDir, want := range map[string]string{"/plain dir": "the downloaded line", "/a `(int)creat(\"ran-path\", 0600)` b": "contains a backtick"} {
		dir := t.TempDir()
		os.WriteFile(dir+"/app.c", fmt.Appendf(nil, "#line 1 %q\nint main(void) { return 0; }\n", sourceDir+"/app.c"), 0o666)
		os.WriteFile(dir+"/commands", []byte(alias+"\nbreakpoint set -n main\nrun\nfetch-source\n"), 0o666)
		out := runIn(t, dir, "gcc -g app.c -o app; no_proxy=127.0.0.1 "+lldb+" -x -b -s commands app || true")
		_, out, _ = strings.Cut(out, "(lldb) fetch-source")
		if ran := markersIn(dir); len(ran) > 0 || !strings.Contains(out, want) {
			t.Errorf("fetch-source in %s has run %q, want %q in:\n%s", sourceDir, ran, want, out)
		}
	}
}
