//go:build linux && slow

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"golang.org/x/sync/errgroup"
)

// TestLongListInBrowser pages through 250 packages with Back and a reload, exports them from a later page, and follows a file to its releases.
func TestLongListInBrowser(t *testing.T) {
	t.Parallel()
	o := newAdmin(t)
	file := filepath.Join(t.TempDir(), "shop.so.sym")
	write(t, file, breakpadText(1, "shop.so"))
	o.run("push", "--product", "shop", "--version", "1.0", "--tag", "v1.0", file)
	var pushes errgroup.Group
	pushes.SetLimit(4)
	for i := range 249 {
		pushes.Go(func() error {
			r := symkeep(t, "push", "--server", o.node.url(), "--token-file", o.tokenFile, "--product", "shop", "--version", fmt.Sprint("2.", i), file)
			if r.code != 0 {
				return fmt.Errorf("push %d: %s", i, r.stderr)
			}
			return nil
		})
	}
	if err := pushes.Wait(); err != nil {
		t.Fatal(err)
	}

	at := func(rows string) chromedp.Action[chromedp.Void] { return shows(".below", "Showing "+rows+" of 250.") }
	click := func(text string) chromedp.Action[chromedp.Void] { // chromedp.Click doesn't find elements after Back
		return script(fmt.Sprintf(`[...document.links].find(a => a.innerText === %q).click()`, text))
	}
	next := click("Next page")
	exportsAll := []chromedp.Action[chromedp.Void]{
		script(`fetch(document.querySelector(".export [href*=json]").href).then(r => r.json()).then(rows => { window.exported = rows.length })`),
		holds("window.exported === 250"),
	}
	for _, page := range []string{"packages?product=shop", "releases?product=shop"} {
		o.do("page through "+page, o.open(page), at("1–50"), next, at("51–100"), next, at("101–150"))
		o.do("reload, and go back", chromedp.Reload(), at("101–150"), script("history.back()"), at("51–100"))
		o.do("export from the second page", exportsAll...)
		o.do("go to the end", next, at("101–150"), next, at("151–200"), next, at("201–250"), holds(`!document.querySelector("[rel=next]")`))
		o.do("return", click("First page"), at("1–50"))
	}
	o.do("filter on a later page", o.open("releases?product=shop&offset=50&releases_row=50"), at("51–100"),
		chromedp.SendKeys("main [name=search]", "2.24"+kb.Enter), shows(".toolbar", "10 releases"))
	o.do("find the releases of a file", o.open("modules/shop.so"), shows("#builds", "shop 1.0"),
		click("249 other packages"), at("1–50"))

	if r := mustRun(t, 0, "", "package", "list", "--server", o.node.url(), "--token-file", o.tokenFile, "--product", "shop"); !strings.Contains(r.stderr, "showing 50 of 250 packages; use --limit 0") {
		t.Errorf("package list doesn't say that it is cut: %s", r.stderr)
	}
}
