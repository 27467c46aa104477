//go:build linux && slow

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	cdpnetwork "github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"symkeep/internal/api"
)

// An uploader is a person with the upload page in a browser.
type uploader struct {
	tab
	node *node
}

// TestUploadPage drops folders onto the upload page, as people do.
func TestUploadPage(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).nodes[0]
	page := browse(t)
	for name, run := range map[string]func(uploader){"good": uploader.good, "failed": uploader.failed, "refused": uploader.refused, "repeated": uploader.repeated,
		"mistyped": uploader.mistyped} {
		t.Run(name, func(t *testing.T) { run(uploader{tab{t, page.ctx}, n}) })
	}
}

// choose opens the page, drops the files of a new folder onto it, and describes the package.
func (u uploader) choose(product string, files map[string]string) {
	u.Helper()
	dir := filepath.Join(u.TempDir(), "build")
	if err := os.Mkdir(dir, 0o755); err != nil {
		u.Fatal(err)
	}
	for name, text := range files {
		write(u, filepath.Join(dir, name), text)
	}
	u.do("choose files", chromedp.Navigate(u.node.url()+"/ui/upload"), drop(dir), chromedp.WaitVisible(`//*[@id="chosen"][contains(., " B") or contains(., "is empty")]`),
		chromedp.SendKeys("[name=product]", product), chromedp.SendKeys("[name=version]", "1.0"), chromedp.SendKeys("[name=branch]", "main"))
}

func (u uploader) mistyped() {
	files := map[string]string{"typo.sym": breakpadText(99, "typo.so")}
	u.choose("lz4", files)
	u.do("upload", chromedp.Click("#upload button"), chromedp.WaitVisible("#verdict .good"))
	u.choose("LZ4", files)
	u.do("upload", chromedp.Click("#upload button"), chromedp.WaitVisible("#step a"))
	if note := u.text("#step"); !strings.Contains(note, `although "lz4" exists`) {
		u.Errorf("the upload page says %q, want the existing product", note)
	}
	u.do("open the package", chromedp.Click("#step a"), chromedp.WaitVisible("#verdict .good"))
}

// Some names need a pax header, and some files are of no use to a debugger.
func (u uploader) good() {
	modules := []string{"plain.so", "größe–名.so", strings.Repeat("long", 40) + ".so"}
	files := map[string]string{"readme.txt": "nothing"}
	for i, module := range modules {
		files["lib/"+module+".sym"] = breakpadText(i+1, module)
	}
	u.choose("good", files)
	u.do("upload", chromedp.Click("#upload button"), chromedp.WaitVisible("#verdict .good"))
	if page := u.text("main"); !strings.Contains(page, "3 files") {
		u.Errorf("the package page says %q, want 3 files", page)
	}
	for i, module := range modules {
		resp, err := http.Get(fmt.Sprintf("%s/%s/%032X0/%s.sym", u.node.url(), module, i+1, module))
		if err != nil {
			u.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			u.Errorf("GET %s.sym = %d, want 200", module, resp.StatusCode)
		}
	}
}

func (u uploader) failed() {
	u.choose("failed", map[string]string{"cut.pdb": "Microsoft C/C++ MSF 7.00\r\n\x1aDS\x00\x00\x00"})
	u.do("upload", chromedp.Click("#upload button"), chromedp.WaitVisible("#verdict .bad"))
	if page := u.text("main"); !strings.Contains(page, "PDB-TRUNC") || !strings.Contains(page, "build/cut.pdb") {
		u.Errorf("the package page says %q, want the finding PDB-TRUNC of build/cut.pdb", page)
	}
}

// refused: the page says why nothing was uploaded.
func (u uploader) refused() {
	for _, tt := range []struct {
		name  string
		files map[string]string
		says  string
	}{
		{"empty folder", nil, "Choose files or a directory"},
		{"no symbols", map[string]string{"readme.txt": "nothing"}, "None of the files can be used"},
		{"name", map[string]string{"a:b.so.sym": breakpadText(9, "a:b.so")}, "a:b.so.sym"},
	} {
		u.choose("refused", tt.files)
		u.do(tt.name, chromedp.Click("#upload button"), chromedp.WaitVisible("#failure"))
		got := u.text("#failure")
		hasInternals := strings.Contains(got, `archive "`) || strings.Contains(got, ": invalid.")
		if !strings.Contains(got, tt.says) || hasInternals {
			u.Errorf("%s: the page says %q, want %q in the visitor's terms", tt.name, got, tt.says)
		}
	}

	large := filepath.Join(u.TempDir(), "large.pdb")
	write(u, large, "")
	if err := os.Truncate(large, 1<<40); err != nil {
		u.Skipf("no sparse file of 1 TiB: %v", err)
	}
	u.choose("refused", nil)
	u.do("full disk", drop(large), chromedp.WaitVisible(`//*[@id="chosen"][contains(., "TiB")]`), chromedp.Click("#upload button"), chromedp.WaitVisible("#failure"))
	if got := u.text("#failure"); !strings.Contains(got, ".\nFree up or add disk space") {
		u.Errorf("full disk: the page says %q", got)
	}
}

// repeated: an upload that broke off continues with the same package.
func (u uploader) repeated() {
	u.choose("repeated", map[string]string{"a.so.sym": breakpadText(20, "a.so")})
	if _, err := chromedp.Run(u.step(), chromedp.Evaluate[bool](`{
		const send = XMLHttpRequest.prototype.send;
		XMLHttpRequest.prototype.send = function () { XMLHttpRequest.prototype.send = send; this.onerror(); };
		true
	}`)); err != nil {
		u.Fatal(err)
	}
	u.do("lose the connection", chromedp.Click("#upload button"), chromedp.WaitVisible("#failure"))
	if got := u.text("#failure"); !strings.Contains(got, "continues the same package") {
		u.Errorf("lost connection: the page says %q", got)
	}
	u.do("upload again", chromedp.Click("#upload button"), chromedp.WaitVisible("#verdict .good"))
	c, err := api.NewClient(u.node.url())
	if err != nil {
		u.Fatal(err)
	}
	defer c.Close()
	page, err := c.Packages(u.Context(), api.PackagesQuery{Product: "repeated"})
	if err != nil || len(page.Packages) != 1 || page.Packages[0].Labels["branch"] != "main" {
		u.Errorf("packages = %+v, %v, want one with the branch main", page.Packages, err)
	}
}

// TestLeavingAnUpload leaves the page while it sends the files, and uploads them again. A push-only token may not discard a package.
func TestLeavingAnUpload(t *testing.T) {
	t.Parallel()
	o := newAdmin(t)
	for i, role := range []string{"pusher", "push-only"} {
		file := filepath.Join(t.TempDir(), "shop.so.sym")
		write(t, file, breakpadText(i+1, "shop.so")+strings.Repeat("PUBLIC 2000 0 padding\n", 100_000))
		token := strings.TrimSpace(o.run("token", "create", "--role", role, "--product", role, role))
		o.do("log in", chromedp.Click(`//button[.="Log out"]`), shows("h1", "Log in"), chromedp.SetValue("[name=token]", token),
			chromedp.Click(`//button[.="Log in"]`), shows(".who", role))
		upload := []chromedp.Action[chromedp.Void]{
			o.open("upload"), chromedp.SetValue("[name=product]", role), chromedp.SetValue("[name=version]", "1"),
			chromedp.SetUploadFiles("#files", []string{file}), shows("#chosen", "MiB"), chromedp.Click("#upload button"),
		}
		o.do("slow down", limitUploads(10_000))
		o.do("begin", upload...)
		eventually(t, "the upload has begun", func() error {
			if list := o.run("package", "list", "--json", "--product", role); !strings.Contains(list, `"incoming"`) {
				return errors.New(list)
			}
			return nil
		})
		if !evaluate[bool](o.tab, `!dispatchEvent(new Event("beforeunload", {cancelable: true}))`) {
			t.Errorf("%s: the page does not ask before the visitor leaves", role)
		}
		o.do("leave anyway", script("isSending = false"), o.open("releases"), limitUploads(-1))
		o.do("upload again", append(upload, shows("#verdict", "Good."))...)
		o.do("the release is complete", o.open("releases?version=1&product="+role), shows("#verdict", "Complete."), holds(`document.querySelector("#packages tbody").rows.length === 1`))
	}
}

// limitUploads sets the browser's upload speed in bytes per second. -1 removes the limit.
func limitUploads(speed float64) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		conditions := []*cdpnetwork.Conditions{{DownloadThroughput: -1, UploadThroughput: speed}}
		_, err = cdp.Call(ctx, t, cdpnetwork.EmulateNetworkConditionsByRule, cdpnetwork.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: conditions})
		return none, err
	}
}
