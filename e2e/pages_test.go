//go:build linux && (browser || slow)

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"symkeep/internal/testenv/fulltest"
)

// hostileName is text that a page must show as it is.
const hostileName = `<img src=x onerror=document.title="hacked">=1+1`

// TestPages uses the web interface of three nodes in a browser. With SYMKEEP_PICTURES=DIR it writes a picture of each page.
func TestPages(t *testing.T) {
	fulltest.Only(t)
	t.Parallel()
	c := newCluster(t, 3, nil)
	a, b := c.nodes[0], c.nodes[1]
	good, failed := pushForPages(t, a)
	const missing = "/app.pdb/3249D99D0C4049318610F4E4FB0B69361/app.pdb"
	if status, _ := get(t, b, missing); status != 404 {
		t.Fatalf("GET %s = %d, want 404", missing, status)
	}
	tab := browse(t)
	axe := axeCore(t)
	type page struct{ name, path, want string }
	pages := []page{
		{"overview", "/ui/", "Needs attention"},
		{"packages", "/ui/packages", hostileName},
		{"package", "/ui/packages/" + good, "Good."},
		{"failed-package", "/ui/packages/" + failed, "GEN-UNKNOWN"},
		{"module", "/ui/modules/hello", "hello"},
		{"find", "/ui/find?q=" + strings.TrimPrefix(missing, "/"), "app.pdb"},
		{"missing-symbol", missing, "app.pdb"},
		{"missing", "/ui/missing", "app.pdb"},
		{"retention", "/ui/retention?rules=last%3D1", "keep the most recently pushed build"},
		{"usage", "/ui/usage", "Storage"},
		{"connect", "/ui/connect", "DEBUGINFOD_URLS"}, // the page opens on the browser's operating system
		{"upload", "/ui/upload", "Upload"},
		{"cluster", "/ui/cluster", "Nodes"},
		{"login", "/ui/login", "Token"},
	}
	if fulltest.Enabled { // these pages consist of parts that the others have, too
		pages = append(pages, []page{
			{"wrong-rule", "/ui/retention?product=&branch=&version=&labels=&imported=&last=some&days=&used=", `"some" is not valid`},
			{"delete", "/ui/packages/delete?product=hello", "Delete 1 package"},
			{"retry", "/ui/packages/retry?state=failed", "1 failed package"},
			{"search", "/ui/find?q=HELL", "File names"},
			{"backups", "/ui/backups", "Set up backups"},
			{"settings", "/ui/settings", "Cluster URL"},
			{"tokens", "/ui/tokens", "New token"},
			{"notifications", "/ui/notifications", "Queue"},
			{"audit", "/ui/audit", "pushed a package"},
			{"releases", "/ui/releases", hostileName},
			{"product", "/ui/releases?product=hello", "complete"},
			{"manual", "/ui/manual/", "Reference"},
			{"manual-search", "/ui/manual/?q=webhook", "Results for"},
			{"guide", "/ui/manual/agent.md", "symkeep push"},
			{"error", "/ui/none", "There is no page"},
		}...)
	}
	for _, p := range pages {
		tab.look(p.name, a.url()+p.path, p.want, axe)
	}
	if fulltest.Enabled {
		tab.do("open a version", chromedp.Navigate(a.url()+"/ui/packages/"+failed), chromedp.Click(`main a[href^="/ui/releases?"]`), chromedp.WaitVisible(`//h2[.="Gaps"]`))
		tab.look("version", evaluate[string](tab, "location.href"), "Incomplete", axe)
		t.Run("setup", func(t *testing.T) { testSetup(t, tab, a, b) })
	}
	t.Run("layout", func(t *testing.T) { testPageLayout(t, tab, a, good) })
	t.Run("attention", func(t *testing.T) { testAttentionComesFirst(t, tab, a) })
	t.Run("keyboard", func(t *testing.T) { testKeyboard(t, tab, a) })
	t.Run("undo", func(t *testing.T) { testUndo(t, tab, a, good) })
	t.Run("rules", func(t *testing.T) { testRules(t, tab, a) })
	t.Run("node killed", func(t *testing.T) { testKilledNode(t, tab, a, b) })
}

// pushForPages pushes a good and a failed package.
func pushForPages(t *testing.T, n *node) (good, failed string) {
	t.Helper()
	need(t, "gcc")
	dir := t.TempDir()
	e := explaining{dir: dir, ids: map[string]string{}}
	e.compile(t, "hello", "pages")
	code, first := push(t, n.url(), "hello", filepath.Join(dir, "hello"))
	if code != 0 {
		t.Fatalf("push = exit %d", code)
	}
	write(t, filepath.Join(dir, "unknown.bin"), "no format that anybody knows")
	code, second := push(t, n.url(), hostileName, filepath.Join(dir, "unknown.bin"))
	if code != 3 {
		t.Fatalf("push of an unknown format = exit %d, want 3", code)
	}
	return string(first.Package), string(second.Package)
}

// look opens a page in the light theme on a large screen, and in the dark one on a phone. It reports what axe-core finds, and pages that are wider
// than the screen.
func (t tab) look(name, url, want, axe string) {
	t.Helper()
	for theme, width := range map[string]int64{"light": 1360, "dark": 390} {
		t.do(name, prefer(theme), chromedp.EmulateViewport(width, 900))
		if url != "" { // otherwise the page is the answer to a form
			t.do(name, chromedp.Navigate(url), chromedp.WaitVisible("main h1"))
		}
		if text := t.text("main"); !strings.Contains(text, want) {
			t.Errorf("%s: the page has no %q:\n%s", name, want, text)
		}
		if got := evaluate[int64](t, "document.documentElement.scrollWidth"); got > width {
			t.Errorf("%s: the page is %d pixels wide on a screen of %d", name, got, width)
		}
		if title := evaluate[string](t, "document.title"); title == "hacked" {
			t.Errorf("%s: text from users was run as a script", name)
		}
		t.take(name + "-" + theme + ".png")
		if theme == "dark" && !fulltest.Enabled {
			continue // axe-core takes most of the time, and the themes differ only in their colours
		}
		evaluate[bool](t, `var folded = document.querySelectorAll("details:not([open], .actions *)"); folded.forEach(d => d.open = true); true`) // axe-core skips folded parts
		evaluate[bool](t, axe+"; true")
		const violations = `axe.run({resultTypes: ["violations"]}).then(r => r.violations.filter(v => ["serious", "critical"].includes(v.impact))
			.map(v => v.id + ": " + v.help + "\n" + v.nodes.map(n => n.html + "\n" + n.failureSummary).join("\n")))`
		for _, v := range evaluate[[]string](t, violations, chromedp.EvalAwaitPromise) {
			t.Errorf("%s, %s: %s", name, theme, v)
		}
		evaluate[bool](t, "folded.forEach(d => d.open = false); true")
	}
}

// take writes a picture of the page if somebody wants pictures.
func (t tab) take(name string) {
	t.Helper()
	dir := os.Getenv("SYMKEEP_PICTURES")
	if dir == "" {
		return
	}
	picture, err := chromedp.Run(t.step(), chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, name), picture, 0o644)
	}
	if err != nil {
		t.Error(err)
	}
}

// evaluate returns the value of an expression in the page.
func evaluate[T any](t tab, expression string, opts ...chromedp.EvaluateOption) T {
	t.Helper()
	v, err := chromedp.Run(t.step(), chromedp.Evaluate[T](expression, opts...))
	if err != nil {
		t.Fatalf("%.200s: %v", expression, err)
	}
	return v
}

// prefer makes the browser ask for the light or the dark theme.
func prefer(theme string) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		_, err = cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}},
		})
		return none, err
	}
}

// axeCore returns the script of axe-core, which checks how accessible a page is.
func axeCore(t testing.TB) string {
	t.Helper()
	script, err := os.ReadFile(needNPM(t, "axe-core/axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	return string(script)
}

// testPageLayout checks what a desktop screen shows without scrolling or wrapping.
func testPageLayout(t *testing.T, tab tab, n *node, id string) {
	tab.TB = t
	for path, condition := range map[string]string{
		"/ui/packages":                      `$("tbody").offsetHeight < 45 * $("tbody").rows.length`,
		"/ui/packages/" + id:                `$("h1").innerText.includes("Linux") && document.title.includes("Linux")`,
		"/ui/packages/delete?product=hello": `$("tbody").innerText.includes("Linux")`,
		"/ui/connect#gitlab":                `$("#gitlab").checkVisibility() && !$("#windbg").checkVisibility()`,
	} {
		tab.do(path, chromedp.EmulateViewport(1360, 800), chromedp.Navigate(n.url()+path), chromedp.WaitVisible("main h1"))
		if !evaluate[bool](tab, `var $ = (selector) => document.querySelector(selector); `+condition) {
			t.Errorf("%s: want %s", path, condition)
		}
	}
}

// testAttentionComesFirst checks that a laptop and a phone show "Needs attention" without scrolling, above the charts.
func testAttentionComesFirst(t *testing.T, tab tab, n *node) {
	tab.TB = t
	const height = 768
	for _, width := range []int64{1366, 390} {
		tab.do("overview", chromedp.EmulateViewport(width, height), chromedp.Navigate(n.url()+"/ui/"),
			chromedp.WaitVisible(`//*[@id="attention"]//li[contains(., "failed with GEN-UNKNOWN in unknown.bin")]`))
		edges := evaluate[[]float64](tab, `var box = (selector) => document.querySelector(selector).getBoundingClientRect();
			[box("#overview h2.first").bottom, box("#attention").bottom, box("#charts").top]`)
		heading, list, charts := edges[0], edges[1], edges[2]
		if heading > height/2 || list > charts {
			t.Errorf("at %d pixels, the heading ends at %.0f, its list at %.0f, and the charts begin at %.0f; want the heading in the upper half and the charts last",
				width, heading, list, charts)
		}
	}
}

// testKeyboard filters packages without a mouse.
func testKeyboard(t *testing.T, tab tab, n *node) {
	tab.TB = t
	focused := func() string {
		return evaluate[string](tab, "document.activeElement.name || document.activeElement.textContent")
	}
	tab.do("skip the navigation", chromedp.EmulateViewport(1200, 900), chromedp.Navigate(n.url()+"/ui/packages"), chromedp.WaitVisible("main h1"),
		chromedp.KeyEvent(kb.Tab))
	if got := focused(); got != "Skip to content" {
		t.Errorf("the first Tab leads to %q, want the link that skips the navigation", got)
	}
	tab.do("follow the link", chromedp.KeyEvent(kb.Enter), chromedp.KeyEvent(kb.Tab))
	if got := focused(); got != "search" {
		t.Errorf("the next Tab leads to %q, want the first filter", got)
	}
	// The unfiltered page lists hello too. Only the filtered page has the attribute, because typing does not set it.
	tab.do("filter", chromedp.KeyEvent("hello"), chromedp.KeyEvent(kb.Enter),
		chromedp.WaitVisible(`//input[@name="search"][@value="hello"]/following::table//td[contains(., "hello")]`))
	if text := tab.text("main table"); strings.Contains(text, hostileName) {
		t.Errorf("packages of the product hello:\n%s", text)
	}
}

// testSetup does the open steps of the setup that Overview names. The backup goes through another node.
func testSetup(t *testing.T, tab tab, n, other *node) {
	tab.TB = t
	tab.do("set a recipient", chromedp.Navigate(n.url()+"/ui/"), chromedp.WaitVisible(`//*[@id="overview"]//li[contains(., "No backup has been recorded")]`),
		chromedp.Click(`//a[.="Set a recipient"]`), chromedp.SendKeys(`[action$="/mail"] [name=to]`, "ops@example.org"),
		chromedp.SendKeys(`[action$="/mail"] [name=from]`, "symkeep@example.org"+kb.Enter), shows(".notice.warn", "are saved"))
	defer mustRun(t, 0, "", "cluster", "mail", "set", "--to", "", "--server", n.url()) // without a relay, recipients raise an alarm
	mustRun(t, 0, "", "backup", "save", filepath.Join(t.TempDir(), "backup"), "--blobs", t.TempDir(), "--server", other.url())
	eventually(t, "only the failed push is left", func() error {
		_, page := get(t, n, "/ui/")
		if text := string(page); strings.Contains(text, "Set a recipient") || !strings.Contains(text, "last complete backup") || !strings.Contains(text, "Failed pushes") {
			return errors.New(text)
		}
		return nil
	})
}

// testUndo deletes a package and brings it back.
func testUndo(t *testing.T, tab tab, n *node, id string) {
	tab.TB = t
	tab.do("delete", chromedp.Navigate(n.url()+"/ui/packages/"+id), chromedp.Click(`//summary[.="Delete"]`), chromedp.Click("button.danger"),
		chromedp.WaitVisible(`//*[@id="verdict"]//strong[.="Deleted."]`))
	tab.do("undo", chromedp.Click(`//button[.="Undo"]`), chromedp.WaitVisible(`//*[@id="verdict"]//strong[.="Good."]`))
}

// testRules enters two retention rules, corrects a mistake, changes their order and saves them, while someone else saves other rules.
func testRules(t *testing.T, tab tab, n *node) {
	tab.TB = t
	field := func(rule, name string) string { return fmt.Sprintf(`//strong[.=%q]/..//input[@name=%q]`, rule, name) }
	tab.do("add a rule", chromedp.Navigate(n.url()+"/ui/retention"), chromedp.SendKeys(field("Your own rule", "days"), "2w"+kb.Enter),
		chromedp.WaitVisible(field("Rule 1", "days")+`[@value="14"]`))
	tab.do("add a rule that keeps nothing", chromedp.Click("#add-rule > summary"), chromedp.SendKeys(field("Your own rule", "product"), "My Game"+kb.Enter), chromedp.WaitVisible("#error-2"))
	tab.do("correct it", chromedp.Click(field("Rule 2", "forever")), chromedp.Click(`//button[.="Up"]`), chromedp.WaitVisible(`//button[.="Save these rules"]`))
	save := chromedp.Click(`//button[.="Save these rules"]`)
	tab.do("edit after the preview", chromedp.SetValue(field("Rule 2", "days"), "21"), save, shows(".meaning", "younger than 21 days"))
	mustRun(t, 0, "", "retention", "set", "--server", n.url(), "product=other forever")
	tab.do("save after someone else", save, chromedp.WaitVisible(`//div[@id="replaced"]//li[contains(., "Product other")]`))
	tab.do("save", save, chromedp.WaitVisible(`//p[.="Saved the retention rules."]`), chromedp.Click(`//summary[.="Totals for each rule and product"]`))
	if _, after, _ := strings.Cut(tab.text("#rules"), `product="My Game" forever`); !strings.Contains(after, "days=21") {
		t.Errorf("want the rule for My Game first:\n%s", tab.text("#rules"))
	}
}

// testKilledNode opens the cluster page and kills another node, then the node that serves the page.
func testKilledNode(t *testing.T, tab tab, serving, other *node) {
	tab.TB = t
	tab.do("open the cluster", chromedp.Navigate(serving.url()+"/ui/cluster"), chromedp.WaitVisible("#nodes table"),
		chromedp.Click("#nodes td"), script(`getSelection().selectAllChildren(document.querySelector("#nodes td"))`))
	const focusAndSelection = `document.activeElement.ariaLabel + " " + getSelection()`
	before := evaluate[string](tab, focusAndSelection)
	other.kill()
	tab.do("a dead node is shown", chromedp.WaitVisible(fmt.Sprintf(`//*[@id="nodes"]//tr[contains(., %q) and (contains(., "dead") or contains(., "suspect"))]`, other.name)))
	if after := evaluate[string](tab, focusAndSelection); after != before || !strings.HasPrefix(after, "Nodes n") {
		t.Errorf("focus and selection = %q after the update, and %q before, want the name of a node in the Nodes table", after, before)
	}
	other.start()
	eventually(t, "the node is back", func() error {
		st, err := serving.status()
		if err == nil && !st.Healthy {
			err = fmt.Errorf("%v", st.Reasons)
		}
		return err
	})
	tab.do("the page recovers", chromedp.WaitVisible("#cluster .message.good"))
	serving.kill()
	tab.do("the page says that its node is gone", shows("#stale", "not responding"), chromedp.WaitNotVisible("#cluster .message.good"),
		chromedp.Click("[data-lost] a"), chromedp.WaitVisible("#nodes table"))
	if url := evaluate[string](tab, "location.href"); strings.HasPrefix(url, serving.url()) {
		t.Errorf("the link leads to %s, which is dead", url)
	}
}
