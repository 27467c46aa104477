//go:build linux && slow

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/files/sourcebundle/bundletest"
)

// strippedBuilds makes files that customers may get in public/, and others in private/.
const strippedBuilds = `set -e; cd "$1"; clang=$2; PATH=$(dirname "$(realpath "$clang")"):$PATH; mkdir public private
echo 'int start(int *p) { return *p; }' >a.c
gcc -g -shared -nostdlib -Wl,--build-id a.c -o private/a.so; strip -g private/a.so -o public/a.so
gcc -g -shared -nostdlib -Wl,--build-id=none a.c -o private/no-id.so
for types in ctf btf; do gcc -g$types -shared -nostdlib a.c -o private/$types.so; strip private/$types.so; done
objcopy --only-keep-debug --compress-debug-sections private/a.so private/a.debug
objcopy -R .debug_info -R .debug_abbrev -R .debug_aranges -R .debug_str private/a.so private/only-lines.so
tar czf private/inside.tar.gz private/a.so; tar czf public/inside.tar.gz public/a.so
$clang --target=x86_64-pc-windows-msvc -g -gcodeview -c a.c -o a.obj; $clang --target=x86_64-w64-mingw32 -gdwarf -c a.c -o d.obj
link="lld-link /entry:start /subsystem:console /nodefaultlib"
$link /debug a.obj /out:public/a.exe /pdb:private/a.pdb; $link /debug:dwarf d.obj /out:private/dwarf.exe
$clang --target=arm64-apple-macos11 -g -c a.c -o m.o; ld64.lld -dylib -arch arm64 -platform_version macos 11 11 m.o -o public/a.dylib
dsymutil public/a.dylib -o private/a.dSYM
$clang --target=wasm32 -g -c a.c -o w.o; wasm="wasm-ld --no-entry --export-all --build-id w.o"
$wasm -o private/a.wasm; $wasm --strip-debug -o public/a.wasm`

func TestRequireStripped(t *testing.T) {
	t.Parallel()
	need(t, "gcc")
	need(t, "lld-link-19", "lld-link")
	need(t, "dsymutil-19", "dsymutil")
	dir, n := diskDir(t), newCluster(t, 1, nil).nodes[0]
	if r := command(t, "bash", "-c", strippedBuilds, "bash", dir, need(t, "clang-19", "clang")); r.code != 0 {
		t.Fatal(r.stderr)
	}
	args := []string{"push", "--server", n.url(), "--product", "app-public", "--version", "1", "--require", "stripped"}
	if err := os.WriteFile(dir+"/private/a.src.zip", bundletest.Sources(map[string]string{"/src/a.c": "int secret;\n"}), 0o666); err != nil {
		t.Fatal(err)
	}
	private, _ := filepath.Glob(dir + "/private/*")
	for _, file := range private {
		mustPrint(t, 3, "GEN-PRIVATE", append(args, "--no-wait", dir+"/public/a.exe", file)...)
	}
	mustPrint(t, 3, "is a source file", append(args, "--sources", dir+"/private/a.so")...)
	if got := (scopeRequest{path: "/api/v1/packages"}).answer(t, n, ""); strings.Contains(got, "app-public") {
		t.Errorf("a push with a private file has opened a package: %s", got)
	}
	mustPrint(t, 0, "good", append(args, dir+"/public")...)

	mustPush(t, n.url(), "app", dir+"/private/a.so") // the node remembers the checks of this file
	mustRun(t, 0, "", "cluster", "policy", "set", "--deny", "GEN-PRIVATE", "--server", n.url())
	mustPrint(t, 3, "GEN-PRIVATE", "push", "--server", n.url(), "--product", "other", "--version", "1", dir+"/private/a.so")
}

// TestLimitHints follows an operator who creates a token for a team, and checks what it gets.
func TestLimitHints(t *testing.T) {
	t.Parallel()
	dir, c := buildForScopes(t), newCluster(t, 1, nil)
	n, former := c.nodes[0], newCluster(t, 1, nil).nodes[0]
	mustPush(t, n.url(), "Shop.Core", dir+"/full1")
	mustPush(t, n.url(), "app", dir+"/full2")
	mustPush(t, former.url(), "Shop.Core", dir+"/full3")
	c.addUpstream("former", former.url())
	admin, reader := scopeToken(t, n, "--role", "operator"), scopeToken(t, n, "--role", "reader")
	do := func(code int, says string, args ...string) run {
		t.Helper()
		return mustPrint(t, code, says, append(args, "--server", "http://_:"+admin+"@"+n.http)...)
	}
	do(0, "", "cluster", "access", "--api", "token", "--debuggers", "token")
	wantHints := func(what, got string) {
		for _, want := range []string{`closest match is "Shop.Core"`, "--product system", "former", "--own"} {
			if !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
				t.Errorf("%s: no %q in %s", what, want, got)
			}
		}
	}
	do(2, "", "token", "create", "--debugger", "--product", "Shop.*", "typo")
	for _, typed := range []string{"shop.core", "Shop.Cor", "Shop", "Shop.Core,Shop.Cor"} {
		wantHints("token for "+typed, do(0, "", "token", "create", "--debugger", "--product", typed, "typo").stderr)
	}
	rule := do(0, "", "cluster", "trust", "add", "--issuer", oidctest.New(t).URL, "--claim", "repository=acme/shop", "--role", "reader", "--product", "Shop")
	wantHints("rule", rule.stderr)
	do(0, "", "upstream", "add", "former", former.url(), "--own", "--replace")
	team := do(0, "", "token", "create", "--debugger", "--product", "Shop.Core", "--product", "system", "team")
	if strings.Contains(team.stderr, "warning") || strings.Contains(team.stderr, "note") {
		t.Errorf("hints for a right token: %s", team.stderr)
	}
	support := do(0, "", "token", "create", "--debugger", "--no-sources", "support")
	for _, token := range []string{reader, team.stdout, support.stdout} {
		if got := (scopeRequest{path: scopePDB(3)}).answer(t, n, strings.TrimSpace(token))[:3]; (got == "200") != (token == reader) {
			t.Errorf("token %s gets status %s from the own upstream", token, got)
		}
	}
	do(0, "served", "find", "--as", "team", scopePDB(1))
	for i := 2; i <= 3; i++ {
		do(0, "served", "find", scopePDB(i))
		do(1, "never seen", "find", "--as", "team", scopePDB(i))
	}
	for token, says := range map[string]string{admin: "no token has the ID", reader: "operator"} {
		if r := symkeep(t, "find", "--as", "nobody", scopePDB(1), "--server", "http://_:"+token+"@"+n.http); r.code == 0 || !strings.Contains(r.stderr, says) {
			t.Errorf("find --as: exit status %d, want an error with %q: %s", r.code, says, r.stderr)
		}
	}
}
