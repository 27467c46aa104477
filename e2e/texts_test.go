//go:build linux && slow

package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
)

// checkoutSource ends checkout with its call, so a return address that was not corrected gives line 6.
const checkoutSource = `volatile int sink;
__attribute__((noinline)) int price(int *p) { return *p; }
__attribute__((noinline)) void checkout(int *p) {
    sink = 2;
    price(p);
}
int main(int argc, char **argv) { checkout((int *)argv[1]); return sink; }
`

// buildCheckout runs a script that builds the program shop.exe in a new folder. It returns the offsets of price and of the return
// address in checkout.
func buildCheckout(t *testing.T, script string, base uint64) (dir string, price, caller uint64) {
	t.Helper()
	for _, tool := range []string{"clang-19", "lld-link-19", "ld64.lld-19", "dsymutil-19", "llvm-objdump-19"} {
		need(t, tool)
	}
	dir = t.TempDir()
	write(t, filepath.Join(dir, "shop.c"), checkoutSource)
	r := command(t, "sh", "-ec", `cd "$0"; `+script+`; llvm-objdump-19 -d --no-show-raw-insn shop.exe`, dir)
	call := regexp.MustCompile(`\s(?:callq|bl)\s+0x(\w+).*\n *(\w+):`).FindStringSubmatch(r.stdout)
	if r.code != 0 || call == nil {
		t.Fatalf("build: exit %d:\n%s%s", r.code, r.stdout, r.stderr)
	}
	price, _ = strconv.ParseUint(call[1], 16, 64)
	caller, _ = strconv.ParseUint(call[2], 16, 64)
	return dir, price - base, caller - base
}

func wantStacks(t *testing.T, n *node, text string, status int, want string, flags ...string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "crash.txt")
	write(t, path, text)
	r := symkeep(t, append([]string{"symbolicate", "--server", n.url(), path}, flags...)...)
	if r.code != status || !regexp.MustCompile(`(?s)`+want).MatchString(r.stdout+r.stderr) {
		t.Errorf("%s\n= exit %d, want %d and %q:\n%s%s", text, r.code, status, want, r.stdout, r.stderr)
	}
}

const priceInCheckout = `#0 +price at \S*shop.c:2 [^\n]*\n +#1 +checkout at \S*shop.c:5 `

func TestWindowsTexts(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).nodes[0]
	push := func(version, stamp string) (price, caller uint64) {
		dir, price, caller := buildCheckout(t, "clang-19 --target=x86_64-pc-windows-msvc -g -gcodeview -c shop.c -o shop.obj; "+
			"lld-link-19 /debug /nodefaultlib /entry:main shop.obj /out:shop.exe /timestamp:"+stamp, 0x140000000)
		mustRun(t, 0, "", "push", "--server", n.url(), "--product", "shop", "--version", version, filepath.Join(dir, "shop.exe"), filepath.Join(dir, "shop.pdb"))
		return price, caller
	}
	price, caller := push("1", "1753624097")
	push("2", "1753624098")
	event := fmt.Sprintf("Faulting module name: shop.exe, version: 0.0.0.0, time stamp: 0x68862e21\r\nException code: 0xc0000005\r\nFault offset: 0x%016x\r\n", price)
	wantStacks(t, n, event, 0, `price at \S*shop.c:2 .*only the faulting instruction`)
	wantStacks(t, n, event, 1, `none of its builds in "2" has that timestamp`, "--version", "2")
	push("3", "1753624097")
	wantStacks(t, n, event, 1, `2 of its builds have that timestamp`)
	wantStacks(t, n, event, 0, `price at`, "--version", "1")

	const base = 0x7ff69f8f0000
	unreal := fmt.Sprintf("<PCallStack>shop 0x%016[1]x + %[2]x shop 0x%016[1]x + %[3]x</PCallStack>", base, price, caller)
	wantStacks(t, n, unreal, 0, priceInCheckout, "--version", "1")
	unity := fmt.Sprintf("C:\\shop.exe:shop.exe (%016X), size: 20480 (result: 0), SymType: '-deferred-', PDB: ''\n0x%016X (shop) Export\n0x%016X (shop) Export\n",
		base, base+price, base+caller)
	wantStacks(t, n, unity, 0, priceInCheckout, "--version", "1")
}

func TestAppleTexts(t *testing.T) {
	t.Parallel()
	const base = 0x100000000
	dir, price, caller := buildCheckout(t, "clang-19 --target=arm64-apple-macos12 -g -c shop.c; "+
		"ld64.lld-19 -arch arm64 -platform_version macos 12 12 -o shop.exe shop.o; dsymutil-19 shop.exe", base)
	n := newCluster(t, 1, nil).nodes[0]
	var uuid string
	for _, f := range mustPush(t, n.url(), "shop", filepath.Join(dir, "shop.exe.dSYM")).Files {
		for _, ids := range f.IDs {
			uuid = ids.CodeID
		}
	}
	images := fmt.Sprintf("\nBinary Images:\n  %#x - %#x Shop (0) <%s> /Applications/Shop\n", base, base+0x3fff, uuid)
	for _, form := range []string{
		"Crashed: main\n0  Shop  %#[1]x (Missing UUID %[5]s)\n1  Shop  %#[2]x (Missing UUID %[5]s)\n",
		`{"callStacks":[{"callStackRootFrames":[{"binaryUUID":%[5]q,"offsetIntoBinaryTextSegment":%[1]d,"address":%[3]d,` +
			`"subFrames":[{"binaryUUID":%[5]q,"offsetIntoBinaryTextSegment":%[2]d,"address":%[4]d}]}]}]}`,
		"  Thread 0x29    9 samples (1-9)\n  9  ??? (Shop + %[2]d) [%#[4]x]\n    9  ??? (Shop + %[1]d) [%#[3]x]\n" + images,
		"  9 Thread_41\n    9 ???  (in Shop)  load address 0x100000000 + %#[2]x  [%#[4]x]\n      9 price  (in Shop) + 0  [%#[3]x]\n" + images,
	} {
		wantStacks(t, n, fmt.Sprintf(form, price, caller, base+price, base+caller, uuid), 0, priceInCheckout)
	}
}
