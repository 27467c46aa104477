//go:build linux && slow

package e2e

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"symkeep/internal/api"
)

// dumpsScript builds three versions that share their program and differ in a library, and leaves a folder as a support team has it.
const dumpsScript = `set -e; cd "$1"; mkdir 2.1 2.2 2.3 dumps
git init -q; git remote add origin git@git.example.org:acme/shop.git
git -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m first
cat >cart.c <<END
#include <assert.h>
int *volatile prices;
static int price_of(int item) {
    return prices[item] * VERSION;
}
int check_stock(int item) {
    assert(item < 2);
    return item;
}
int cart_total(int item) {
    return price_of(check_stock(item)) + 1;
}
END
printf 'int cart_total(int);\nint main(int items, char **names) {\n    return cart_total(items);\n}\n' >shop.c
for v in 1 2 3; do
  gcc -g -O$((v-1)) -DVERSION=$v -shared -fPIC -Wl,--build-id cart.c -o 2.$v/libcart.so
  [ -e shop ] || gcc -g -Wl,--build-id shop.c -L2.1 -lcart -Wl,-rpath,'$ORIGIN' -o shop
  cp shop 2.$v
  gdb -nx -batch -iex 'set debuginfod enabled off' -iex 'set debug-file-directory .' \
    -ex run -ex "gcore dumps/price-$v.core" -ex 'run x' -ex "gcore dumps/stock-$v.core" 2.$v/shop >&2
done
for v in 2.1 2.2; do SYMKEEP_CONFIG_DIR=$1 "$2" push --server "$3" --product shop --version $v --label commit=$(git rev-parse HEAD) --sources $v >&2; done
cd dumps; cp price-2.core again.core; gzip price-2.core; rm stock-3.core; head -c 100 price-1.core >cut.core; echo 'From Monday.' >notes.txt
tar czf monday.tar.gz --remove-files stock-1.core cut.core stock-2.core; git rev-parse HEAD`

// sharedLog has three crashes of two bugs, which end in the same three functions.
var sharedLog = sharedCrash("pay") + sharedCrash("ship") + sharedCrash("ship")

func sharedCrash(caller string) string {
	return "Program received signal SIGSEGV, Segmentation fault.\n#0  probe () at /src/base/table.c:1\n" +
		"#1  0x0000000000401200 in slot () at /src/base/table.c:2\n#2  0x0000000000401300 in lookup () at /src/base/table.c:3\n" +
		"#3  0x0000000000401400 in " + caller + " () at /src/shop.c:9\n#4  0x0000000000401500 in main () at /src/shop.c:20\n\n"
}

// TestCrashGroups reads one folder with the commands and with the page.
func TestCrashGroups(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"gcc", "gdb", "git"} {
		need(t, tool)
	}
	dir, n := diskDir(t), newCluster(t, 1, nil).nodes[0]
	r := command(t, "bash", "-c", dumpsScript, "bash", dir, bin, n.url())
	if r.code != 0 {
		t.Fatalf("build: exit %d\n%s", r.code, r.stderr)
	}
	commit, dumps := strings.TrimSpace(r.stdout), filepath.Join(dir, "dumps")
	link, one := "https://git.example.org/acme/shop/blob/"+commit+"/cart.c#L4", filepath.Join(dumps, "price-2.core.gz")
	has := func(text string, wanted ...string) {
		t.Helper()
		for _, want := range wanted {
			if !strings.Contains(text, want) {
				t.Errorf("no %q in:\n%s", want, text)
			}
		}
	}
	run := func(code int, args ...string) string {
		return mustRun(t, code, "", append(args, "--server", n.url())...).stdout
	}

	has(run(0, "symbolicate", one, "--context", "1"), "shop 2.2, commit "+commit[:7]+"\n", link, ">    4      return prices", "symkeep upstream add debian")
	has(run(1, "symbolicate", dumps), "group 1: 3 crashes: price_of < cart_total < main\n  versions: shop 2.2 (2), shop 2.1 (1)\n",
		"group 2: 2 crashes: check_stock < cart_total < main", "unknown version (no package contains this build of libcart.so)", "monday.tar.gz/cut.core: ")
	has(run(1, "find", dumps), "libcart.so: another build was pushed", "your symbols for 5 of 7 files", "symkeep upstream add debian")
	has(run(0, "find", filepath.Join(dir, "2.2")), "from shop 2.2", "2 of 2 files")
	var all api.CrashGroups
	if err := json.Unmarshal([]byte(run(1, "symbolicate", dumps, "--json")), &all); err != nil {
		t.Fatal(err)
	}

	tab := browse(t)
	files, _ := filepath.Glob(filepath.Join(dumps, "*"))
	read := chromedp.Click(`//button[.="Analyze"]`)
	tab.look("crashes", n.url()+"/ui/crashes", "Drop crash dumps", axeCore(t))
	tab.do("read the folder", chromedp.SetUploadFiles("#file", files), read, chromedp.WaitVisible("#groups"))
	tab.do("a reload keeps the groups", script("window.isOld = true"), chromedp.Reload(), holds("!window.isOld"), chromedp.WaitVisible("#groups"))
	has(tab.text("main"), "6 crashes in 3 groups", "monday.tar.gz/cut.core", "1 other file skipped", "shop 2.2 ×2")
	shown := evaluate[[]string](tab, `Array.from(document.querySelectorAll(".signature b"), (b) => b.textContent)`)
	if !slices.EqualFunc(shown, all.Groups, func(s string, g api.CrashGroup) bool { return s == g.Signature.Frames[0] }) {
		t.Errorf("the page has the groups %q, the command %+v", shown, all.Groups)
	}
	exported := evaluate[[]string](tab, `Array.from(document.querySelectorAll(".export [download]"), (a) => atob(a.href.split(",")[1]))`)
	has(exported[0], all.Groups[0].Signature.ID, "shop 2.2 (2)")
	has(exported[1], all.Groups[0].Signature.ID, "monday.tar.gz/cut.core")
	has(exported[2], `"crashes":6`)
	evaluate[bool](tab, `document.querySelector(".group").open = document.querySelector(".members").open = true`)
	tab.look("crash-groups", "", "return prices", axeCore(t))
	evaluate[bool](tab, `{ const dataTransfer = new DataTransfer();
		for (const name of ["a", "b"]) dataTransfer.items.add(new File(["app.dll+0x10"], name));
		dispatchEvent(new DragEvent("drop", {dataTransfer})); }`)
	tab.do("drop two texts", chromedp.WaitVisible(`//h1[.="2 crashes in 1 group"]`))
	evaluate[bool](tab, `{ const dataTransfer = new DataTransfer();
		dataTransfer.items.add(new File([`+strconv.Quote(sharedLog)+`], "app.log"));
		dispatchEvent(new DragEvent("drop", {dataTransfer})); }`)
	tab.do("drop a log", chromedp.WaitVisible(`//h1[.="3 crashes in 1 group"]`))
	tab.look("crash-differences", "", "may be several bugs", axeCore(t))
	has(tab.text(".differences"), "ship at shop.c:9 (2)")
	evaluate[bool](tab, `{ const dataTransfer = new DataTransfer();
		dataTransfer.items.add(new File([`+strconv.Quote(sharedLog)+`], "app.log"));
		dataTransfer.items.add(new File(["path base"], "symkeep-rules.txt"));
		dispatchEvent(new DragEvent("drop", {dataTransfer})); }`)
	tab.do("drop it with rules", chromedp.WaitVisible(`//h1[.="3 crashes in 2 groups"]`))
	tab.do("read one dump", chromedp.Click("#another > summary"), chromedp.SetUploadFiles("#file", []string{one}), read, chromedp.WaitVisible("#stacks"))
	tab.look("crash-version", evaluate[string](tab, "location.href"), "shop 2.2, commit "+commit[:7], axeCore(t))
	has(evaluate[string](tab, `document.querySelector(".repository").href`), link)
	if left, _ := filepath.Glob(filepath.Join(n.dir, "tmp", "symkeep-*")); left != nil {
		t.Errorf("the node has kept %q", left)
	}
}
