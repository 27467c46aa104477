//go:build linux && slow

package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestEverySecondTry repeats, corrects and undoes what the pages do.
func TestEverySecondTry(t *testing.T) {
	t.Parallel()
	o := newAdmin(t)
	t.Run("reloaded crash", func(t *testing.T) { o.in(t).reloadCrash() })
	t.Run("crash message", func(t *testing.T) { o.in(t).keepCrashMessage() })
	t.Run("upload", func(t *testing.T) { o.in(t).interruptUpload() })
	t.Run("verdict", func(t *testing.T) { o.in(t).awaitVerdict() })
	t.Run("paused", func(t *testing.T) { o.in(t).resumeUpdates() })
	t.Run("pins", func(t *testing.T) { o.in(t).unpinAndPin() })
	t.Run("restore", func(t *testing.T) { o.in(t).restoreLater() })
	t.Run("ignore", func(t *testing.T) { o.in(t).ignoreMisses() })
	t.Run("settings", func(t *testing.T) { o.in(t).undoSettings() })
	t.Run("warnings", func(t *testing.T) { o.in(t).createTokenWithWarning() })
	t.Run("long name", func(t *testing.T) { o.in(t).listLongName() })
	t.Run("connect", func(t *testing.T) { o.in(t).repeatConnectTest() })
	t.Run("stopped node", func(t *testing.T) { o.in(t).dropOnStoppedNode() })
}

// pushModule pushes a new module, and returns the ID of its package.
func (o admin) pushModule(product, version string, id int) string {
	o.Helper()
	name := fmt.Sprintf("lib%d.so", id)
	file := filepath.Join(o.TempDir(), name+".sym")
	write(o, file, breakpadText(id, name))
	return string(lastResult(o, run{stdout: o.run("push", "--json", "--product", product, "--version", version, file)}).Package)
}

// request sends a debugger's request.
func (o admin) request(path string) {
	o.Helper()
	resp, err := http.Get(o.node.url() + path)
	if err != nil {
		o.Fatal(err)
	}
	resp.Body.Close()
}

// returnedCalls leaves the return addresses of finished calls in the frame of work.
const returnedCalls = `
#define KEEP __attribute__((noinline))
volatile int sink, *volatile nowhere;
KEEP void returned_c(void) { sink++; }
KEEP void returned_b(void) { volatile char pad[64]; pad[0] = 1; returned_c(); sink++; }
KEEP void returned_a(void) { volatile char pad[64]; pad[0] = 1; returned_b(); sink++; }
KEEP void crash(void) { *nowhere = 1; }
KEEP void work(void) { volatile char unused[1024]; unused[0] = 1; crash(); sink++; }
int main(void) { returned_a(); work(); return sink; }
`

func (o admin) reloadCrash() {
	program := filepath.Join(diskDir(o), "optimized")
	core := program + ".core"
	write(o, program+".c", returnedCalls)
	command(o, need(o, "gcc"), "-g", "-O2", "-Wl,--build-id", "-o", program, program+".c")
	command(o, need(o, "gdb"), "-batch", "-iex", "set debuginfod enabled off", "-ex", "run", "-ex", "generate-core-file "+core, program)
	o.do("drop the dump", o.open("crashes"), drop(core), shows(".message.warn", "optimized: no symbols"))
	o.do("a reload changes nothing", chromedp.Reload(), shows(".message.warn", "optimized: no symbols"), chromedp.WaitNotPresent("#outdated"))
	o.run("push", "--product", "optimized", "--version", "1", program)
	o.do("reload", chromedp.Reload(), shows("#stacks", "optimized.c"))
	callers := evaluate[[]string](o.tab, `Array.from(document.querySelectorAll("#stacks .call"), (row) => row.textContent).slice(1)`)
	isUnmarked := func(row string) bool { return !strings.Contains(row, "guess") && !strings.Contains(row, "scanned") }
	if !strings.Contains(strings.Join(callers, ""), "main") || slices.ContainsFunc(callers, isUnmarked) {
		o.Fatalf("the link has the callers %q, want main, and all marked as guesses", callers)
	}
	o.do("drop it again", shows("#outdated", "drop it again"), drop(core), shows("#stacks", "work"), chromedp.WaitNotPresent("#outdated"))
	o.do("the new link is right", chromedp.Reload(), shows("#stacks", "work"), chromedp.WaitNotPresent("#outdated"))
}

// crashLog returns a file with a crash whose message is not part of its link.
func (o admin) crashLog(message string) string {
	file := filepath.Join(o.TempDir(), "tombstone")
	write(o, file, "signal 6 (SIGABRT), code -1 (SI_QUEUE), fault addr --------\nAbort message: '"+message+"'\nbacktrace:\n"+
		"      #00 pc 0000000000001140  /data/app/libshop.so (BuildId: 3249d99d0c4049318610f4e4fb0b6936)\n")
	return file
}

func (o admin) keepCrashMessage() {
	const first, second = "the cart is empty", "the till is closed"
	back := script("history.back()")
	o.do("drop a crash", o.open("crashes"), drop(o.crashLog(first)), shows("main", first))
	o.do("a link within the page, and Back", script("window.notReloaded = true"), chromedp.Click(`//a[.="What is missing?"]`), back, shows("main", first))
	o.endLogin()
	o.do("drop another one", drop(o.crashLog(second)), shows("#failure", "Your login has ended"))
	o.logInAgain()
	o.do("try again", chromedp.Click(`//button[.="Analyze"]`), shows("main", second), back, shows("main", first))
	if !evaluate[bool](o.tab, "window.notReloaded === true") {
		o.Error("the page was reloaded, which loses the message")
	}
	o.do("leave the page", chromedp.Click(`//nav/a[.="Missing symbols"]`), shows("h1", "Missing symbols"))
	o.do("come back", back, shows("main", first), script("history.forward()"), shows("h1", "Missing symbols"), back, shows("main", first))
	o.do("a reload asks the server again", chromedp.Reload(), shows("main", "left out of this link"))
}

func (o admin) interruptUpload() {
	file := filepath.Join(o.TempDir(), "late.so.sym")
	upload := chromedp.Click("#upload button")
	write(o, file, "PK\x03\x04 a corrupt zip")
	o.do("choose a file", o.open("upload"), chromedp.SendKeys("[name=product]", "late"), chromedp.SendKeys("[name=version]", "1"), drop(file), shows("#chosen", " B"))
	write(o, file, breakpadText(50, "late.so"))
	o.do("it has changed since", upload, shows("#failure", "has changed since you chose it"), drop(file), shows("#chosen", "late.so.sym, 10"))
	o.endLogin()
	o.do("the login has ended", upload, shows("#failure", "Your login has ended"))
	o.logInAgain()
	o.do("upload again", upload, shows("#verdict", "Good."))
	if open := o.run("package", "list", "--product", "late", "--state", "open"); strings.Contains(open, "late") {
		o.Errorf("the upload of the changed file has left a package:\n%s", open)
	}
}

// awaitVerdict types on the page of an open package while its push finishes.
func (o admin) awaitVerdict() {
	const start = `(async () => {
		const {package: id} = await call("POST", "", {idempotency_key: key, product: "slow", version: "1"});
		await send("/" + id + "/archives/build", tar([{path: "slow.so.sym", file: new Blob([%q])}]));
		return id;
	})()`
	o.do("open the Upload page, whose script starts the push", o.open("upload"))
	id := evaluate[string](o.tab, fmt.Sprintf(start, breakpadText(60, "slow.so")), chromedp.EvalAwaitPromise)
	o.do("start typing", o.open("packages/"+id), shows("#verdict", "Unfinished."), chromedp.SendKeys("[name=q]", "half a wo"),
		script(`callAPI("POST", "/packages/`+id+`/commit", {body: '{"files": 1}'})`))
	o.do("the whole page follows", shows("#verdict", "Good."), shows("#files", "Download"), holds(`document.activeElement.value === "half a wo"`))
	o.endLogin()
	o.do("a download needs the login", chromedp.Click(`//a[.="Download as zip"]`), shows("#failure", "Nothing was downloaded"))
	o.logInAgain()
}

// resumeUpdates simulates a computer that wakes up after an hour, and whose first request is slow.
func (o admin) resumeUpdates() {
	const sleep = `var now = Date.now, send = XMLHttpRequest.prototype.send;
		Date.now = () => now() + 3600e3;
		XMLHttpRequest.prototype.send = function () { window.wake = () => { Date.now = now; XMLHttpRequest.prototype.send = send; this.send(); }; }`
	o.do("sleep", o.open("cluster"), script(sleep), shows("#stale", "Updates were paused"), chromedp.WaitNotVisible("#cluster .message.good"))
	o.do("wake up", script("wake()"), shows("#cluster .message.good", "healthy"), chromedp.WaitNotVisible("#stale"))
}

func (o admin) unpinAndPin() {
	id := o.pushModule("pinned", "1", 1)
	o.pushModule("pinned", "1", 2)
	release := o.open("releases?product=pinned&version=1")
	act := func(name string) chromedp.Action[chromedp.Void] {
		return script(`[...document.querySelectorAll(".actions summary")].find(s => s.innerText.startsWith("` + name + `")).click()`)
	}
	confirm := chromedp.Click(".actions details[open] button")
	hasBothBinaries := holds(`document.querySelector("#platforms")?.textContent.includes("2 of 2")`)
	o.do("pin the release", release, act("Pin"), confirm, shows(".notice.good", "Pinned 2 packages."))
	o.do("unpin one package", o.open("packages/"+id), act("Unpin"), confirm, shows(".notice.good", "Unpinned"))
	o.do("pin it again", act("Pin"), confirm, shows(".notice.good", "Pinned the package."), release, hasBothBinaries)
	o.do("unpin it again", o.open("packages/"+id), act("Unpin"), confirm, shows(".notice.good", "Unpinned"))
	o.do("return it on the release page", release, shows(".message", id), act("Pin"), confirm, shows(".notice.good", "Pinned"), hasBothBinaries)
	o.pushModule("pinned", "1", 3)
	o.do("a later push is not unpinned unseen", act("Unpin"), confirm, shows(".notice.bad", "Nothing was unpinned"))
	o.do("unpin the release", act("Unpin"), confirm, shows(".notice.good", "Unpinned 3 packages."), chromedp.WaitNotPresent("h1 .mark"))
}

func (o admin) restoreLater() {
	o.pushModule("old", "1", 11)
	o.pushModule("old", "2", 12)
	o.do("delete", o.open("packages/delete?product=old"), chromedp.Click("button.danger"), shows(".notice.good", "Deleted 2 packages."))
	o.do("a reload does not repeat it", chromedp.Reload(), shows("h1", "Packages"), chromedp.WaitNotPresent(".notice"))
	o.do("filter", chromedp.SetValue("[name=state]", "trashed"), chromedp.Click(`//button[.="Filter"]`), shows("a", "Restore these packages"))
	o.do("after Back, the filter describes the list", script("history.back()"),
		holds(`!location.search.includes("trashed") && document.querySelector("[name=state]").value === ""`), script("history.forward()"), shows("a", "Restore these packages"))
	o.do("restore", script(`document.querySelector("[href^='/ui/packages/undelete']").click()`), shows("button", "Restore 2 packages"),
		script(`document.querySelector(".confirm button").click()`), shows(".notice.good", "Restored 2 packages."))
}

func (o admin) ignoreMisses() {
	const id = "3249D99D0C4049318610F4E4FB0B69361"
	o.request("/driver.pdb/" + id + "/driver.pdb")
	o.request("/buildid/aabbccddeeff00112233445566778899aabbccdd/debuginfo")
	ignore := func(pattern string) chromedp.Action[chromedp.Void] {
		return script(`var field = document.querySelector("input[name=add]"); field.value = "` + pattern + `"; field.form.requestSubmit()`)
	}
	o.do("unknown is no name", o.open("missing"), ignore("unknown"), shows(".notice.bad", "click Ignore in its row"))
	o.do("a part of a name", ignore("driver"), shows(".notice.bad", "only a part of driver.pdb"))
	o.do("a name that is not listed", ignore("later.pdb"), shows(".notice.warn", "No missing file matches"), chromedp.WaitNotPresent(".notice.good"))
	o.do("the ID of a named module", ignore(id), shows(".notice.good", "1 missing file"), chromedp.WaitNotPresent(`//td[contains(., "driver.pdb")]`))
	o.run("missing", "ignore", "elsewhere.pdb") // a change since the page was loaded is no conflict
	o.do("the button of a row", chromedp.Click(`td button[value^=aabbccdd]`), shows(".notice.good", "aabbccdd"), chromedp.WaitNotPresent("td"))
	o.do("ignored rows are marked", o.open("missing?ignored=true"), shows("td .mark", "ignored"), chromedp.WaitNotPresent("td button"))
}

func (o admin) undoSettings() {
	undo := chromedp.Click(`//button[.="Undo"]`)
	o.run("notify", "set", "chat", "--webhook", o.node.url()+"/hook", "--product", "none")
	o.do("choose a rule", o.open("notifications"), chromedp.Click(`//a[.="Edit or remove"]`), shows("h2", "Edit the rule chat"))
	o.run("notify", "set", "chat", "--webhook", o.node.url()+"/hook", "--product", "other")
	remove := chromedp.Click(`//button[.="Remove rule"]`)
	o.do("someone has changed it", remove, shows(".notice.bad", "Someone else"), remove, shows(".notice.good", "Removed the rule chat."))
	o.do("undo", undo, shows("#rules", "other"))

	o.do("the error names the field", o.open("settings"), chromedp.Click(`//summary[.="Add a public server"]`),
		chromedp.SetValue(`[action$="/upstream"] select`, "microsoft"), chromedp.Click(`//button[.="Add"]`), shows(".notice.bad", "Names to block"))
	// The pattern blocks every name, so that no request leaves this machine.
	o.do("add an upstream", chromedp.SendKeys("[name=never]", "*"+kb.Enter), shows(".notice.good", "Added the upstream microsoft."))
	for _, next := range []chromedp.Action[chromedp.Void]{undo, chromedp.Reload()} {
		o.do("remove it", chromedp.Click(`//summary[.="Remove a public server"]`), chromedp.SetValue(`[action$="/remove"] select`, "microsoft"),
			chromedp.Click(`//button[.="Remove"]`), shows(".notice.good", "Removed the upstream"), next, chromedp.WaitNotPresent(`//button[.="Undo"]`), shows("h1", "Settings"))
	}
}

func (o admin) createTokenWithWarning() {
	o.do("create a token", o.open("tokens"), chromedp.SendKeys("[name=label]", "team"), chromedp.SetValue("[name=role]", "reader"),
		chromedp.SendKeys("[name=products]", "typo"+kb.Enter), shows(".notice.warn", "has no packages yet"))
	if success := o.text(".notice.good"); strings.Contains(success, "has no packages") {
		o.Errorf("the success message contains a warning: %s", success)
	}
	if page := o.text("main"); strings.Contains(page, "`") || strings.Contains(page, "--product") {
		o.Errorf("the page has backticks, or a flag in place of its field:\n%s", page)
	}
}

func (o admin) listLongName() {
	o.pushModule(strings.Repeat("long", 50), strings.Repeat("1", 80), 21)
	o.do("list the products", o.open("releases"), shows("td", "longlong"))
	if !evaluate[bool](o.tab, `var table = document.querySelector(".scroll"); table.scrollWidth <= table.clientWidth`) {
		o.Error("a long name pushes columns out of view")
	}
}

func (o admin) repeatConnectTest() {
	const key = "/none.pdb/3249D99D0C4049318610F4E4FB0B69361/none.pdb"
	waiting := shows("#test .message", "Waiting for a request")
	o.do("start a test", o.open("connect/test"), waiting)
	o.request(key)
	o.do("the request arrives", shows("#test .good", "can reach"))
	o.do("start another test", o.open("connect/test"), waiting)
	o.run("cluster", "access", "--debuggers", "token")
	o.request("/t/skd_wrong" + key)
	o.do("a wrong token", shows("#test .message.bad", "invalid token"))
	o.request("/t/" + strings.TrimSpace(o.run("token", "create", "--debugger", "desk")) + key)
	o.do("the right token", shows("#test .good", "can reach"))
	o.node.stop()
	o.do("the node has stopped", shows("#stale", "not responding"), chromedp.WaitNotVisible("#test .message.good"))
	o.node.start()
}

func (o admin) dropOnStoppedNode() {
	o.do("drop a crash", chromedp.EmulateViewport(1200, 400), o.open("crashes"), drop(o.crashLog("the first crash")), shows("main", "the first crash"))
	o.node.stop()
	o.do("drop another one", drop(o.crashLog("the second crash")), shows("#failure", "still shows the previous crash"))
	if !evaluate[bool](o.tab, `var box = document.querySelector("#failure").getBoundingClientRect(); box.top >= 0 && box.bottom <= innerHeight`) {
		o.Error("the error is outside the window")
	}
}
