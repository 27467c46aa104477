//go:build linux && slow

package e2e

import (
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/testenv/tooltest"
)

// releaseSteps has commands with their exit status, and texts that they print. @ is the folder of testdata/release.sh, and LAST the
// latest package. The order matters, because all products use the same builds.
const releaseSteps = `
0 push bare 1 @/2.2.0/windows/shop.pdb
3 check bare 1 | the binary is missing
0 package delete LAST
0 push shop 2.2.0 @/2.2.0
0 push bare 1 @/2.2.0/windows/shop.pdb
0 check bare 1
0 package delete LAST
0 check shop 2.2.0 | not compared | is complete

0 push split 1 @/stripped --allow GEN-NOLINES
3 check split 1 | No debug file was pushed | it was stripped
0 check split 1 --ignore linux-x64/shop | (ignored)
0 push split 1 @/split
0 check split 1 | Linux x64 1 - 1 of 1

0 push shop 2.3.0 @/2.3.0/linux
3 push shop 2.3.0 @/cut
0 push shop 2.3.0 @/2.3.0/mac --allow GEN-NOLINES
3 check shop 2.3.0 | compared with 2.2.0 | Linux arm64 0 2 - - not pushed | Linux x64 2 2 2 of 2 0 of 2 complete | No dSYM | PDB-TRUNC in pay.pdb | 3 gaps
0 get /ui/releases?product=shop&version=2.3.0 | 3 gaps | This platform has no good package | No dSYM | PDB-TRUNC in pay.pdb
0 get /ui/releases?product=shop | Linux arm64: not pushed | macOS arm64: no lines | Windows x64: push failed | complete
0 get /ui/releases | 3 gaps
0 get /ui/packages | macOS arm64
0 get /api/v1/releases/failures | "platforms":["Windows x64"]
0 package list --json --state failed | "platforms":["Windows x64"]
0 package list --version 2.3 | use --version "2.3.*"
1 check shop 2.3 | similar versions are 2.3.0
2 check shop 2.3.0 --ignore * | cannot ignore

0 push shop 2.3.0 @/2.3.0/windows/shop.exe @/2.3.0/windows/shop.pdb
3 check shop 2.3.0 | Windows x64: pay.dll (new) The push failed
0 push shop 2.3.0 @/2.3.0/windows @/resources
0 get /api/v1/releases/failures | "packages":[]
0 push shop 2.3.0 @/2.3.0/dsym
3 check shop 2.3.0 | 1 gap
0 check shop 2.3.0 --ignore linux-arm64 | dropped
0 check shop 2.3.0 --previous none
0 push shop 2.3.0 @/2.3.0/arm
0 check shop 2.3.0 --json | "complete":true
0 package delete LAST
0 package list --state deleted | deleted
3 check shop 2.3.0 | package undelete
0 package undelete LAST

0 check shop 2.3.0 @/shop.tar.gz @/empty/README @/resources | 4 shipped binaries | it is not a binary
3 check shop 2.3.0 @/2.2.0/windows/shop.exe | is from shop 2.2.0
3 check shop 2.3.0 @/2.2.0/linux/libpay-2.2.0.so | is from shop 2.2.0
3 check shop 2.3.0 @/wasm | WebAssembly: pay.wasm No good package
3 check shop 2.3.0 @/universal | macOS x64: shop
3 check shop 2.3.0 @/installer @/garbled | shop.msi A shipped file could not be checked | pay.pdb A shipped file cannot be read
3 check shop 2.3.0 @/resources | no binaries with executable code
2 check shop 2.3.0 @/stripped @/empty | nothing to check
2 check shop 2.3.0 @/empty/README | nothing to check
2 check shop 2.3.0 @/absent

3 push shop 2.4.0 @/garbled
0 push shop 2.4.0 @/2.3.0/linux/shop @/universal @/wasm @/mobile
3 check shop 2.4.0 | Windows: pay.pdb (new) The push failed | Linux arm64, macOS arm64: | Windows x64: shop.exe (new) | libpay-2.3.0.so (new) Present in 2.3.0, but missing | macOS x64 1 0 0 of 1 | WebAssembly 1 0 1 of 1 | Android arm64 1 | iOS arm64 1

0 push till 1.0.0 @/2.2.0
0 push till 1.0.1 @/2.3.0/linux
0 push till 1.0.2 @/2.3.0/linux/shop --label commit=aaaaaaa
0 push till v1.0.2 @/2.3.0/linux/libpay-2.3.0.so --label commit=bbbbbbb
3 check till 1.0.2 | although 1.0.0 included it | count as one version
0 release accept till windows --reason ended | windows matches 2 gaps
0 release accept till linux-x86_64 | warning: linux-x86_64 matches 0 gaps
0 release accept till --all 1.0.2 | Linux arm64/shop (not pushed)
0 check till 1.0.2 | (accepted) | ended | is complete, but mixes 2 commits
0 release accepted till | windows any | not pushed, as in 1.0.2
0 get /ui/audit | accepted gaps of till: windows (ended)
1 release withdraw till absent | no accepted gap matches the pattern
0 release withdraw till --all 1.0.2
3 check till 1.0.2
2 release accept till * | cannot accept
3 release accept shop --all 2.4.0 | cannot be accepted

0 package pin LAST
3 check till 1.0.2 | still in progress | is incomplete: 2 gaps
0 release list till | 1.0.2 in progress: 2 gaps 1 of 2 pinned | 1.0.1 incomplete: 2 gaps | 1.0.0 complete -
0 release list till --limit 1 | Showing 1 of 3
0 release list --json | "product":"shop" | "pins":{"good":2,"pinned":1}
1 release list Till | the closest match is "till"
`

// TestRelease checks versions of real programs, with the command and on the pages.
func TestRelease(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"clang-19", "lld-link-19", "dsymutil-19"} {
		tooltest.Need(t, tool)
	}
	dir := t.TempDir()
	script, _ := filepath.Abs("testdata/release.sh")
	if r := command(t, "sh", "-c", `cd "$0" && sh "$1"`, dir, script); r.code != 0 {
		t.Fatalf("release.sh = exit %d\n%s", r.code, r.stderr)
	}
	server, last := newCluster(t, 1, nil).nodes[0].url(), ""
	for _, step := range strings.FieldsFunc(releaseSteps, func(r rune) bool { return r == '\n' }) {
		parts := strings.Split(step, " | ")
		args := strings.Fields(strings.NewReplacer("@", dir, "LAST", last).Replace(parts[0]))[1:]
		var r run
		switch args[0] {
		case "get":
			resp, err := http.Get(server + args[1])
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			r.stdout = string(body)
		case "push":
			r = symkeep(t, append([]string{"push", "--server", server, "--json", "--product", args[1], "--version", args[2]}, args[3:]...)...)
			last = string(lastResult(t, r).Package)
		case "check":
			r = symkeep(t, append([]string{"release", "check", "--server", server}, args[1:]...)...)
		default:
			r = symkeep(t, append(args, "--server", server)...)
		}
		ok := r.code == int(step[0]-'0')
		for _, want := range parts[1:] {
			ok = ok && strings.Contains(strings.Join(strings.Fields(r.stdout+r.stderr), " "), want)
		}
		if !ok {
			t.Errorf("%s\ngot exit %d\n%s%s", step, r.code, r.stdout, r.stderr)
		}
	}
}
