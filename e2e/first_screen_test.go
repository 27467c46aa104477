//go:build linux && amd64 && slow

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestFirstScreen expects the cause of a crash and its own line without scrolling, on a terminal and on the page.
func TestFirstScreen(t *testing.T) {
	t.Parallel()
	const headline = "till 2.2.0: uncaught std::out_of_range \"map::at\"\nin price, till.cc:8\n"
	n, app := newCluster(t, 1, nil).nodes[0], filepath.Join(t.TempDir(), "till")
	source, err := os.ReadFile("testdata/uncaught.cc")
	if err != nil {
		t.Fatal(err)
	}
	writeProgram(t, app+".cc", source)
	dir := filepath.Dir(app)
	runTool(t, "g++", "-g", "-O2", "-pthread", "-Wl,--build-id", "-fdebug-prefix-map="+dir+"=/src", "-o", app, app+".cc")
	if r := symkeep(t, "push", "--server", n.url(), "--product", "till", "--version", "2.2.0", "--source-root", "/src="+dir, app); r.code != 0 {
		t.Fatal(r.stderr)
	}
	core := dumpCore(t, app, "")
	if piped := symkeep(t, "symbolicate", "--server", n.url(), core).stdout; !strings.HasPrefix(piped, headline+"crash: SIGABRT") || !strings.Contains(piped, "price(std::map<") {
		t.Errorf("in a pipe:\n%s", piped)
	}
	for flags, full := range map[string]bool{"--context 1": false, "--context 1 --verbose": true} {
		line := fmt.Sprintf("stty cols 80 rows 24; %q symbolicate --server %s %s %q", n.cmd.Path, n.url(), flags, core)
		screen := strings.ReplaceAll(command(t, need(t, "script"), "-qec", line, os.DevNull).stdout, "\r", "")
		if !strings.HasPrefix(screen, headline) || !strings.HasSuffix(screen, headline) || strings.Contains(screen, "std::map<") != full ||
			strings.Contains(screen, "stl_map.h") != full || !strings.Contains(screen, "return prices.at(item);") {
			t.Errorf("on a terminal, with %s:\n%s", flags, screen)
		}
	}
	if s := coreStacks(t, n, core, "--sysroot", t.TempDir()).Crashing; s.Truncated {
		t.Errorf("without libraries, the thread does not reach its start: %s", s.Incomplete)
	}

	tab := browse(t)
	dropOnFirstScreen(tab, n, core)
	tab.take("first-screen-without-libraries.png")
	args := []string{"push", "--server", n.url(), "--product", "system", "--version", "1"}
	for _, library := range []string{"libc.so.6", "libstdc++.so.6"} {
		path, _ := filepath.EvalSymlinks(strings.TrimSpace(command(t, "g++", "-print-file-name="+library).stdout))
		args = append(args, path)
	}
	if r := symkeep(t, args...); r.code != 0 {
		t.Fatal(r.stdout, r.stderr)
	}
	dropOnFirstScreen(tab, n, core)
	tab.take("first-screen.png")
	if got := tab.text("h1") + "\n" + tab.text(".where") + "\n"; got != headline {
		t.Errorf("the page begins with %q", got)
	}
	tab.look("uncaught", "", "library calls", axeCore(t))
	tab.do("fit the README", prefer("light"), chromedp.EmulateViewport(820, 552))
	evaluate[bool](tab, `document.querySelector("h1").scrollIntoView(); scrollBy(0, -12); true`)
	tab.take("stack.png")
	short := tab.text("#stacks ol")
	tab.do("show all", chromedp.Click(".full-names input"), chromedp.Click(".run summary"))
	if full := tab.text("#stacks ol"); strings.Contains(short, "price(std::map<") || !strings.Contains(full, "price(std::map<") || !strings.Contains(full, "stl_map.h") {
		t.Errorf("before the clicks:\n%s\nafter them:\n%s", short, full)
	}
}

func dropOnFirstScreen(tab tab, n *node, core string) {
	tab.do("drop the dump", prefer("light"), chromedp.EmulateViewport(1360, 800), chromedp.Navigate(n.url()+"/ui/crashes"), chromedp.WaitVisible("#file"),
		chromedp.SetUploadFiles("#file", []string{core}), chromedp.Click(`//button[.="Analyze"]`), chromedp.WaitVisible(".blamed mark"))
	bottom := evaluate[float64](tab, `scrollY + document.querySelector(".blamed mark").getBoundingClientRect().bottom`)
	if line := strings.TrimSpace(tab.text(".blamed mark")); line != "return prices.at(item);" || bottom > 800 {
		tab.Errorf("the own line is %q, and ends after %.0f pixels", line, bottom)
	}
	if evaluate[bool](tab, `(document.title + location.href).includes("map::at")`) {
		tab.Error("the history of the browser has the message")
	}
}
