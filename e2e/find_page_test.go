//go:build linux && slow

package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestFindPage is a developer who has the address of a server and a core dump. The page says which module lacks symbols,
// why, and what to set in the debugger.
func TestFindPage(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"gcc", "readelf", "gdb"} {
		need(t, tool)
	}
	e := &explaining{newCluster(t, 2, nil), filepath.Join(diskDir(t), "page"), map[string]string{}}
	write(t, filepath.Join(e.dir, "lib.c"), "#include <stdlib.h>\nvoid buy(int n) { if (n > 2) abort(); buy(n + 1); }\n")
	write(t, filepath.Join(e.dir, "shop.c"), "void buy(int);\nint main(void) { buy(0); }\n")
	build := func(lib, salt string) {
		e.run(t, "gcc", "-g", "-shared", "-fPIC", "-Wl,--build-id", "-DSALT="+salt, "-include", filepath.Join(e.dir, "salt.h"), "-o", filepath.Join(e.dir, lib), filepath.Join(e.dir, "lib.c"))
	}
	write(t, filepath.Join(e.dir, "salt.h"), "int salt = SALT;\n")
	write(t, filepath.Join(e.dir, "old/readme"), "")
	build("libshop.so", "1")
	build("old/libshop.so", "2")
	shop := filepath.Join(e.dir, "shop")
	e.run(t, "gcc", "-g", "-fdebug-prefix-map="+e.dir+"=/src/shop", "-Wl,--build-id", "-o", shop, shop+".c", "-L"+e.dir, "-lshop", "-Wl,-rpath,"+e.dir)
	core := shop + ".core"
	e.run(t, "gdb", "-batch", "-iex", "set debuginfod enabled off", "-ex", "run", "-ex", "generate-core-file "+core, shop)
	e.push(t, 0, "shop", "shop")
	e.push(t, 0, "shop", "old/libshop.so")

	tab := browse(t)
	n := e.nodes[0]
	tab.do("read a core dump", chromedp.EmulateViewport(1200, 1000), chromedp.Navigate(n.url()+"/ui/find"), chromedp.WaitVisible("#file"),
		chromedp.SetUploadFiles("#file", []string{core}), chromedp.Click(`//button[.="Analyze"]`), chromedp.WaitVisible("#missing"))
	tab.do("show the settings", chromedp.Click("#debugger > summary"))
	page := tab.text("main")
	setting := `export DEBUGINFOD_URLS="` + n.url() + " " + e.nodes[1].url()
	for _, want := range []string{"SIGABRT", "libshop.so: no symbols.", "Another build was pushed, but not this one.", "Push the files from the build that you are debugging.", setting} {
		if !strings.Contains(page, want) {
			t.Errorf("the page has no %q:\n%s", want, page)
		}
	}
	if count := strings.Count(evaluate[string](tab, `document.querySelector("main").textContent`), "Push the files"); count != 1 {
		t.Errorf("the page has the advice %d times, want 1", count)
	}
	tab.look("crash-dump", evaluate[string](tab, "location.href"), "libshop.so", axeCore(t)) // the address alone leads to the result
	tab.do("fit the manual", prefer("light"), chromedp.EmulateViewport(814, 596))
	evaluate[bool](tab, `document.querySelector("h1").scrollIntoView(); scrollBy(0, -12); true`)
	tab.take("crash-dump.png")
	e.push(t, 0, "shop", "libshop.so")
	tab.do("look again", chromedp.Reload(), shows("#outdated", "libshop.so"))
	tab.do("drop the dump again", drop(core), chromedp.WaitNotPresent("#outdated"))
	if stack := tab.text("#stacks"); !strings.Contains(stack, "lib.c:2") {
		t.Errorf("the stack has no line of the library that was pushed since:\n%s", stack)
	}
	e.testConnection(t, tab)
}

// testConnection starts a test in the browser, and asks another node for a symbol.
func (e *explaining) testConnection(t *testing.T, tab tab) {
	t.Helper()
	tab.do("start a test", chromedp.EmulateViewport(1200, 560), chromedp.Navigate(e.nodes[0].url()+"/ui/connect"),
		chromedp.Click(`//a[.="Test now"]`), chromedp.WaitVisible("#test[data-live]"))
	req, err := http.NewRequest("GET", e.nodes[1].url()+"/none.pdb/3249D99D0C4049318610F4E4FB0B69361/none.pdb", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("User-Agent", "Microsoft-Symbol-Server/10")
	resp, err := retryingTransport{}.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	tab.do("the request arrives", chromedp.WaitVisible(`//*[@id="requests"]//tr[contains(., "not found") and contains(., "Microsoft-Symbol-Server/10") and contains(., "`+e.nodes[1].name+`")]`))
	tab.do("fit the manual", chromedp.EmulateViewport(1200, 260))
	evaluate[bool](tab, `document.querySelector("#test").scrollIntoView(); scrollBy(0, -12); true`)
	tab.take("connect-test.png")
	tab.do("the page explains the miss", chromedp.Click("#requests td a"), chromedp.WaitVisible(`//strong[contains(., "none.pdb")]`))
}
