//go:build linux

package e2e

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// browse starts headless Chromium, which reaches nothing but this machine, and returns a tab.
func browse(t testing.TB) tab {
	t.Helper()
	// chromedp creates and removes the profile directory, because children of Chromium may still write there when it has ended.
	flags := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(need(t, "chromium", "chromium-browser", "google-chrome")),
		chromedp.WSURLReadTimeout(hangLimit),
		chromedp.Flag("disable-quic", true),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.Flag("no-sandbox", os.Geteuid() == 0), // it does not start as root otherwise
	)
	ctx, cancel := context.WithTimeout(context.Background(), 2*hangLimit) // for all steps of a test
	t.Cleanup(cancel)
	ctx, stop := chromedp.NewExecAllocator(ctx, flags...)
	t.Cleanup(stop)
	ctx, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	return tab{t, ctx}
}

// A tab is one page of the browser.
type tab struct {
	testing.TB
	ctx context.Context
}

// do runs steps, and fails the test with the text of the page if one of them does not end.
func (t tab) do(what string, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	if err := chromedp.Do(t.ctx, steps...); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), 5*time.Second)
		defer cancel()
		page, _ := chromedp.Run(ctx, chromedp.Text(chromedp.CSS("body")))
		t.Fatalf("%s: %v\n%s", what, err, page)
	}
}

// text returns the text of an element.
func (t tab) text(selector chromedp.CSS) string {
	t.Helper()
	text, err := chromedp.Run(t.ctx, chromedp.Text(selector))
	if err != nil {
		t.Fatalf("text of %s: %v", selector, err)
	}
	return text
}
