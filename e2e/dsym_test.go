//go:build linux && slow

package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// A mac is the home directory of a developer who has installed the script for the DBGShellCommands setting.
type mac struct {
	t            *testing.T
	home, script string
}

// A dsymResult is the entry for one UUID in the script's output.
type dsymResult struct {
	DBGArchitecture, DBGDSYMPath, DBGSymbolRichExecutable, DBGBuildSourcePath, DBGSourcePath, DBGError string

	DBGSourcePathRemapping map[string]string
}

// newMac runs commands that end with the installation of the script.
func newMac(t *testing.T, commands string) mac {
	t.Helper()
	m := mac{t: t, home: t.TempDir()}
	r := command(t, "env", "-i", "HOME="+m.home, "sh", "-ec", `symkeep() { "$0" "$@"; }; `+commands, bin)
	if m.script = strings.TrimSpace(r.stdout); r.code != 0 {
		t.Fatalf("%s = exit %d: %s", commands, r.code, r.stderr)
	}
	return m
}

// lookUp calls the script as DownloadObjectAndSymbolFile does in lldb's SymbolLocatorDebugSymbols.cpp: it splits an unquoted command
// line without a shell, reads both outputs as one, and needs exit status 0. Python's plistlib parses the output, as in lldb's crashlog.py.
func (m mac) lookUp(argument string, env ...string) map[string]dsymResult {
	m.t.Helper()
	words := strings.Fields(fmt.Sprintf("%s --ignoreNegativeCache --copyExecutable %s", m.script, argument))
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Env = append(append(raceEnv(m.t), "HOME="+m.home), env...) // Xcode doesn't have the shell's variables
	output, err := cmd.CombinedOutput()
	if err != nil {
		m.t.Fatalf("%s: %v\n%s", words, err, output)
	}
	return parsePlist[map[string]dsymResult](m.t, output)
}

func parsePlist[Root any](t *testing.T, plist []byte) (root Root) {
	t.Helper()
	const toJSON = "import json, plistlib, sys; print(json.dumps(plistlib.loads(sys.argv[1].encode())))"
	r := command(t, need(t, "python3"), "-c", toJSON, string(plist))
	if err := json.Unmarshal([]byte(r.stdout), &root); err != nil {
		t.Fatalf("not a plist: %s\n%s", r.stderr, plist)
	}
	return root
}

// wantSources opens the returned files in lldb. Only its macOS build reads such plists, so the test passes on their values.
func (m mac) wantSources(got dsymResult, lines map[string]string) {
	m.t.Helper()
	mapping := fmt.Sprintf("settings set target.source-map '%s' '%s'", got.DBGBuildSourcePath, got.DBGSourcePath)
	for from, to := range got.DBGSourcePathRemapping {
		mapping += fmt.Sprintf(" '%s' '%s'", from, to)
	}
	args := []string{"--no-lldbinit", "-b", "--arch", got.DBGArchitecture, "-o", mapping, "-o", "target symbols add '" + got.DBGDSYMPath + "'"}
	for function := range lines {
		args = append(args, "-o", "source list -n "+function)
	}
	r := command(m.t, need(m.t, "lldb-19", "lldb"), append(args, "--", got.DBGSymbolRichExecutable)...)
	for function, line := range lines {
		if !strings.Contains(r.stdout, line) {
			m.t.Errorf("lldb doesn't show %s of %s with %+v:\n%s%s", function, got.DBGArchitecture, got, r.stdout, r.stderr)
		}
	}
}

// buildUniversal builds a stripped program for two architectures and its dSYM in dir/out, and returns their UUIDs. One source file has
// an absolute path in the debug info, and the other a relative one.
func buildUniversal(t *testing.T, dir, name string) (uuids map[string]string) {
	t.Helper()
	clang, err := filepath.EvalSymlinks(need(t, "clang-19", "clang"))
	if err != nil {
		t.Fatal(err)
	}
	const build = `
		PATH=$1:$PATH; mkdir -p "$2/out" "$2/build"; cd "$2"
		echo 'int total(int n); int main(int n, char **v) { return total(n) + 4711; }' >'shop & <co>.c'
		echo 'int total(int n) { return n * 815; }' >total.c
		for arch in arm64 x86_64; do
			(cd build; clang -target $arch-apple-macos13 -g -c '../shop & <co>.c' -o ../shop-$arch.o)
			clang -target $arch-apple-macos13 -g -fdebug-compilation-dir=. -c total.c -o total-$arch.o
			ld64.lld -arch $arch -platform_version macos 13.0 15.0 -undefined dynamic_lookup -o $arch shop-$arch.o total-$arch.o
			dsymutil --flat $arch
			llvm-strip $arch
		done
		mkdir -p "out/$3.dSYM/Contents/Resources/DWARF"
		llvm-lipo -create arm64 x86_64 -output "out/$3"
		llvm-lipo -create arm64.dwarf x86_64.dwarf -output "out/$3.dSYM/Contents/Resources/DWARF/$3"
		llvm-dwarfdump --uuid "out/$3"`
	r := command(t, "sh", "-ec", build, "sh", filepath.Dir(clang), dir, name)
	uuids = map[string]string{}
	for _, m := range regexp.MustCompile(`UUID: (\S+) \((\w+)\)`).FindAllStringSubmatch(r.stdout, -1) {
		uuids[m[2]] = m[1]
	}
	if r.code != 0 || len(uuids) != 2 {
		t.Fatalf("build = exit %d:\n%s%s", r.code, r.stdout, r.stderr)
	}
	return uuids
}

func TestDSYMForUUID(t *testing.T) {
	t.Parallel()
	const name, systemUUID = `Shop & <Co> "é" $(id) ##[x]`, "0A1B2C3D-0000-3000-8000-00000000C0DE"
	dir := filepath.Join(t.TempDir(), "ci & <job> $HOME")
	uuids := buildUniversal(t, dir, name)
	n := newCluster(t, 1, nil).nodes[0]
	r := command(t, "env", "-C", dir, bin, "push", "--server", n.url(), "--product", "shop", "--version", "1", "--sources", "--source-root", ".="+dir, "out")
	if r.code != 0 {
		t.Fatalf("push = exit %d:\n%s%s", r.code, r.stdout, r.stderr)
	}
	binary := filepath.Join(t.TempDir(), "My Shop")
	if err := os.Rename(filepath.Join(dir, "out", name), binary); err != nil {
		t.Fatal(err)
	}
	os.RemoveAll(dir)

	reader := strings.TrimSpace(symkeep(t, "token", "create", "--data-dir", n.dir, "--role", "reader", "developer").stdout)
	debugger := strings.TrimSpace(symkeep(t, "token", "create", "--data-dir", n.dir, "--debugger", "desks").stdout)
	mustRun(t, 0, "", "cluster", "access", "--debuggers", "token", "--data-dir", n.dir)
	m := newMac(t, "SYMKEEP_TOKEN="+reader+" symkeep login "+n.url()+" >/dev/null; symkeep dsym-for-uuid --install")

	lines := map[string]string{"main": "total(n) + 4711", "total": "n * 815"}
	for arch, uuid := range uuids {
		got := m.lookUp(uuid)[uuid]
		if got.DBGArchitecture != arch || !strings.HasSuffix(got.DBGDSYMPath, "/"+name+".dSYM/Contents/Resources/DWARF/"+name) || got.DBGError != "" {
			t.Fatalf("result for %s = %+v", arch, got)
		}
		m.wantSources(got, lines)
		inBundle, _ := os.ReadFile(filepath.Join(got.DBGDSYMPath, "../..", uuid+".plist"))
		if stored := parsePlist[dsymResult](t, inBundle); !reflect.DeepEqual(stored, got) {
			t.Errorf("the plist in the bundle = %+v, want %+v", stored, got)
		}
	}
	if got := m.lookUp(binary); len(got) != 2 || got[uuids["arm64"]].DBGDSYMPath == "" || got[uuids["x86_64"]].DBGDSYMPath == "" {
		t.Errorf("result for the binary = %+v, want both architectures", got)
	}
	wantError := func(m mac, argument, text string, env ...string) {
		t.Helper()
		if got := m.lookUp(argument, env...)[argument]; !strings.Contains(got.DBGError, text) || got.DBGDSYMPath != "" {
			t.Errorf("result for %s = %+v, want the error %q", argument, got, text)
		}
	}
	wantError(m, systemUUID, "no dSYM")
	wantError(m, systemUUID+"-0000BEEF", "not a Mach-O UUID") // an ELF build ID
	wantError(m, "/no/such <file>", "neither a UUID nor")
	wantError(m, m.script, "not a valid Mach-O file")

	uuid := uuids["arm64"]
	withToken := newMac(t, "symkeep dsym-for-uuid --install --server "+n.url()+"/t/"+debugger)
	wantError(withToken, uuid, "token", "SYMKEEP_SERVER="+n.url())
	if got := withToken.lookUp(uuid)[uuid]; got.DBGSourcePath == "" {
		t.Errorf("result with a debugger token = %+v, want sources", got)
	}

	testMissingDSYM(t, n, m)
	n.kill()
	wantError(m, systemUUID, "connection refused")
	m.wantSources(m.lookUp(uuid)[uuid], lines)
}

// testMissingDSYM expects that the Missing page lists the dSYM of a pushed binary, and none of the libraries that m has looked up before.
func testMissingDSYM(t *testing.T, n *node, m mac) {
	dir := t.TempDir()
	uuid := buildUniversal(t, dir, "Plugin")["arm64"]
	if code, result := push(t, n.url(), "plugin", "--allow", "GEN-NOLINES", filepath.Join(dir, "out", "Plugin")); code != 0 {
		t.Fatalf("push = exit %d: %+v", code, result)
	}
	if got := m.lookUp(uuid)[uuid]; !strings.Contains(got.DBGError, "but not its dSYM") || got.DBGSymbolRichExecutable == "" {
		t.Errorf("result without a dSYM = %+v, want an error and the executable", got)
	}
	listed := symkeep(t, "missing", "--json", "--server", n.url())
	if strings.Count(listed.stdout, "\n") != 1 || !strings.Contains(listed.stdout, "Plugin") {
		t.Errorf("missing symbols:\n%s%s\nwant only Plugin", listed.stdout, listed.stderr)
	}
}

func TestDSYMInstallRefuses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	install := func(code int, says string, args ...string) {
		t.Helper()
		r := command(t, "env", append([]string{"-i", "HOME=" + dir, bin, "dsym-for-uuid", "--install"}, args...)...)
		if r.code != code || r.stdout != "" || !strings.Contains(r.stderr, says) {
			t.Errorf("--install %q = exit %d, %q, %q, want exit %d, no path, and %q", args, r.code, r.stdout, r.stderr, code, says)
		}
	}
	install(2, "symkeep login")
	install(2, "doesn't quote spaces", "--server", "symbols:8480", filepath.Join(dir, "my tools"))
	writeProgram(t, filepath.Join(dir, "dsymForUUID"), []byte("#!/bin/sh\n"))
	install(1, "not written by symkeep", "--server", "symbols:8480", dir)
}

// countRequests returns the URL of a proxy for a node, and its number of requests.
func countRequests(t *testing.T, n *node) (string, *atomic.Int64) {
	target, _ := url.Parse(n.url())
	var count atomic.Int64
	server := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		count.Add(1)
		r.SetURL(target)
	}})
	t.Cleanup(server.Close)
	return server.URL, &count
}

func TestDSYMRequests(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	clang, _ := filepath.EvalSymlinks(need(t, "clang-19", "clang"))
	const build = `
		PATH=$1:$PATH; cd "$2"; mkdir out src
		for i in $(seq 300); do printf '#line 1 "%s/src/f%d.c"\nint f%d(int n) { return n * %d; }\n' "$2" $i $i $i; done >shop.c
		echo 'int main(void) { return 0; }' >>shop.c
		clang -target arm64-apple-macos13 -g -gdwarf-4 -c shop.c
		ld64.lld -arch arm64 -platform_version macos 13.0 15.0 -undefined dynamic_lookup -o out/Shop shop.o
		dsymutil out/Shop; llvm-strip out/Shop; llvm-dwarfdump --uuid out/Shop | cut -d' ' -f2`
	uuid := strings.TrimSpace(command(t, "sh", "-ec", build, "sh", filepath.Dir(clang), dir).stdout)
	n := newCluster(t, 1, nil).nodes[0]
	mustRun(t, 0, "", "upstream", "add", "distro", "http://127.0.0.1:1", "--protocol", "debuginfod", "--server", n.url())
	debugger := strings.TrimSpace(symkeep(t, "token", "create", "--data-dir", n.dir, "--debugger", "desks").stdout)
	mustRun(t, 0, "", "cluster", "access", "--debuggers", "token", "--data-dir", n.dir)
	proxy, count := countRequests(t, n)
	m := newMac(t, "symkeep dsym-for-uuid --install --server "+proxy+"/t/"+debugger)
	wantRequests := func(what string, most int64) {
		t.Helper()
		if got := count.Swap(0); got > most {
			t.Errorf("%s took %d requests, want at most %d", what, got, most)
		}
	}
	count.Store(0)
	for range 2 {
		command(t, "env", "-i", m.script, uuid)
	}
	wantRequests("the same miss twice", 1)

	mustRun(t, 0, "", "push", "--server", n.url(), "--product", "shop", "--version", "1", filepath.Join(dir, "out"))
	if got := m.lookUp(uuid)[uuid]; got.DBGDSYMPath == "" || got.DBGSourcePath != "" {
		t.Fatalf("result = %+v, want a dSYM without sources", got)
	}
	wantRequests("a package without sources", 7)
	m.lookUp(uuid)
	wantRequests("asking again", 3)

	writeProgram(t, filepath.Join(dir, "src", "f7.c"), []byte("int f7(int n) { return n * 7; } // pushed\n"))
	mustRun(t, 0, "", "push", "--server", n.url(), "--product", "shop", "--version", "2", "--sources", filepath.Join(dir, "out"))
	os.Remove(filepath.Join(dir, "src", "f7.c"))
	got := m.lookUp(uuid)[uuid]
	wantRequests("two new source files", 5)
	m.wantSources(got, map[string]string{"f7": "// pushed"})
	for _, root := range append(slices.Collect(maps.Keys(got.DBGSourcePathRemapping)), got.DBGBuildSourcePath) {
		if unpushed := filepath.Join(dir, "src", "f8.c"); strings.HasPrefix(unpushed, root) {
			t.Errorf("the mapping of %s hides %s, which was not pushed", root, unpushed)
		}
	}
}

func TestDSYMScriptSurvives(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).nodes[0]
	reader := strings.TrimSpace(symkeep(t, "token", "create", "--data-dir", n.dir, "--role", "reader", "developer").stdout)
	mustRun(t, 0, "", "cluster", "access", "--debuggers", "token", "--data-dir", n.dir)
	const install, ask = " dsym-for-uuid --install 2>&1; ", "env -i .local/bin/dsymForUUID 0A1B2C3D-0000-3000-8000-00000000C0DE"
	for _, tt := range []struct{ name, commands, want string }{
		{"token in a variable", "SYMKEEP_TOKEN=$1 $0" + install, "warning: the script has no token"},
		{"no token", "$0" + install, "the server requires one"},
		{"moved into PATH", "cp $0 symkeep; SYMKEEP_TOKEN_FILE=token ./symkeep" + install + "mv symkeep bin; " + ask, "has no dSYM"},
		{"versioned directory", "mkdir 1 opt; cp $0 1/symkeep; ln -s ../1/symkeep opt; opt/symkeep dsym-for-uuid --install --token-file token; " +
			"mv 1 2; ln -sf ../2/symkeep opt; " + ask, "has no dSYM"},
	} {
		home := t.TempDir()
		r := command(t, "env", "-i", "-C", home, "HOME="+home, "PATH="+home+"/bin:/usr/bin:/bin", "SYMKEEP_SERVER="+n.url(),
			"sh", "-ec", "mkdir bin; echo $1 >token; "+tt.commands, bin, reader)
		if !strings.Contains(r.stdout, tt.want) || strings.Contains(r.stdout+r.stderr, "warning") == (tt.want == "has no dSYM") {
			t.Errorf("%s: output = %s%s, want %q", tt.name, r.stdout, r.stderr, tt.want)
		}
	}
}

// A miss is not remembered for another token, nor while an internal upstream is down.
func TestDSYMMissLimits(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	uuid := buildUniversal(t, dir, "Shop")["arm64"]
	n := newCluster(t, 1, nil).nodes[0]
	mustRun(t, 0, "", "push", "--server", n.url(), "--product", "shop", "--version", "1", "--sources", filepath.Join(dir, "out"))
	mustRun(t, 0, "", "upstream", "add", "site", "http://127.0.0.1:1", "--own", "--protocol", "debuginfod", "--server", n.url())
	mustRun(t, 0, "", "cluster", "access", "--debuggers", "token", "--data-dir", n.dir)
	token := func(args ...string) string {
		return strings.TrimSpace(mustRun(t, 0, "", append([]string{"token", "create", "--data-dir", n.dir, "--debugger"}, args...)...).stdout)
	}
	other, all := token("other", "--product", "other"), token("all")
	proxy, count := countRequests(t, n)
	cache := t.TempDir()
	lookUp := func(token, uuid string) dsymResult {
		r := mustRun(t, 0, "", "dsym-for-uuid", "--dsym-cache", cache, "--server", proxy+"/t/"+token, uuid)
		return parsePlist[map[string]dsymResult](t, []byte(r.stdout))[uuid]
	}
	if got := lookUp(other, uuid); got.DBGDSYMPath != "" || count.Load() != 1 {
		t.Errorf("result for another product's token = %+v after %d requests, want a miss after one", got, count.Load())
	}
	if got := lookUp(all, uuid); got.DBGDSYMPath == "" || got.DBGSourcePath == "" {
		t.Errorf("result after the other token's miss = %+v, want the dSYM and its sources", got)
	}
	for range 2 {
		if got := lookUp(all, "0A1B2C3D-0000-3000-8000-00000000C0DE"); !strings.Contains(got.DBGError, "upstream") {
			t.Errorf("result while the upstream is down = %+v, want that as the reason", got)
		}
	}
}
