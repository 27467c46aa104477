//go:build linux && slow

package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// warningCodes returns the codes of the warnings about the files of a push.
func warningCodes(pushed api.Result) (codes []string) {
	for _, file := range pushed.Files {
		for _, f := range file.Findings {
			if f.Severity == catalog.Warning {
				codes = append(codes, f.Code)
			}
		}
	}
	return codes
}

// TestSameUUID pushes versions of an app whose framework changes only its comments or its build directory, and so keeps its UUID.
func TestSameUUID(t *testing.T) {
	t.Parallel()
	// Apple's linker leaves the build directory out of the UUID. lld does not, so it gets objects without that directory.
	const script = `cd "$0"; mkdir out
compile() { clang-19 --target=arm64-apple-macos12 -g -c "$@"; }
link() {
  compile $1.c -fdebug-compilation-dir=/build; ld64.lld-19 -arch arm64 -platform_version macos 12 12 -oso_prefix . -o out/$1 $1.o $2
  compile $1.c; dsymutil-19 out/$1; llvm-strip-19 -x out/$1
}
link Kit "-dylib -install_name Kit"; link Shop ""
llvm-dwarfdump-19 --uuid out/Shop out/Kit; llvm-nm-19 out/Kit`
	for _, tool := range []string{"clang-19", "ld64.lld-19", "dsymutil-19", "llvm-strip-19", "llvm-dwarfdump-19", "llvm-nm-19"} {
		need(t, tool)
	}
	n := newCluster(t, 1, nil).nodes[0]
	// release returns the result of the push, and reports of a crash in both functions: with all images, and with only the framework.
	release := func(version, comment string) (pushed api.Result, report, withoutApp string) {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "Kit.c"), "int total(int *p) { return *p; }\n"+comment+"int price(int *p) { return p[1]; }\n")
		write(t, filepath.Join(dir, "Shop.c"), "int main(void) { return "+version+"; }\n")
		r := command(t, "sh", "-ec", script, dir)
		m := regexp.MustCompile(`(?s)UUID: (\S+).*UUID: (\S+).*?0+(\w+) T _price\n0+(\w+) T _total`).FindStringSubmatch(r.stdout)
		if m == nil {
			t.Fatalf("build: exit %d:\n%s%s", r.code, r.stdout, r.stderr)
		}
		pushed = good(t, mustRun(t, 0, "", "push", "--json", "--server", n.url(), "--product", "shop", "--version", version, "--source-root", dir+"="+dir, dir+"/out"))
		thread := func(heading, offset string) string {
			return fmt.Sprintf("%s:\n0   Kit 0x0000000200000%03s Kit + 1\n\n", heading, offset)
		}
		withoutApp = "Exception Type: EXC_BAD_ACCESS\n" + thread("Thread 0 Crashed", m[3]) + thread("Thread 1", m[4]) + "Binary Images:\n0x200000000 - 0x200003fff Kit (1) <" + m[2] + "> /Shop.app/Kit\n"
		return pushed, withoutApp + "0x100000000 - 0x100003fff Shop (1) <" + m[1] + "> /Shop.app/Shop\n", withoutApp
	}
	const unchanged = `.*total at \S*Kit.c:1 \(Kit\+0x\w+\)\n`

	_, first, withoutApp := release("1", "")
	if rebuilt, _, same := release("2", ""); same != withoutApp || warningCodes(rebuilt) != nil {
		t.Fatalf("a build in another directory has another UUID or a warning: %+v", rebuilt.Files)
	}
	wantStacks(t, n, withoutApp, 0, `price at \S*Kit.c:2 \(Kit\+0x\w+\)\n`+unchanged)

	pushed, third, _ := release("3", "// A comment.\n")
	if got := warningCodes(pushed); !slices.Equal(got, []string{"GEN-OTHER-LINES"}) {
		t.Errorf("warnings about moved lines = %q", got)
	}
	wantStacks(t, n, first, 0, `^shop 1\b.*price at \S*Kit.c:2 \(Kit\+0x\w+\)\n`)
	wantStacks(t, n, third, 0, `^shop 3\b.*price at \S*Kit.c:3 \(Kit\+0x\w+\)\n.*// A comment.\n[^\n]*3[^\n]*int price`, "--context", "1")
	wantStacks(t, n, withoutApp, 0, `^shop 3\b.*price at \S*Kit.c:3 \(Kit\+0x\w+\)\n`, "--version", "3")
	wantStacks(t, n, withoutApp, 0, `price at \S*Kit.c:2 [^\n]*\[guess: another build has the same ID`+unchanged)
}
