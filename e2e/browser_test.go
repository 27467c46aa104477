//go:build linux && (browser || slow)

package e2e

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// browse starts headless Chromium, which reaches nothing but this machine, and returns a tab.
func browse(t testing.TB, options ...chromedp.ExecAllocatorOption) tab {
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
	ctx, stop := chromedp.NewExecAllocator(context.Background(), append(flags, options...)...)
	t.Cleanup(stop)
	ctx, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	if err := chromedp.Do(ctx); err != nil { // the browser ends with the context of the first step
		t.Fatalf("start the browser: %v", err)
	}
	return tab{t, ctx}
}

// A tab is one page of the browser.
type tab struct {
	testing.TB
	ctx context.Context
}

// step returns the context for one step, which ends after hangLimit.
func (t tab) step() context.Context {
	ctx, cancel := context.WithTimeout(t.ctx, hangLimit)
	t.Cleanup(cancel)
	return ctx
}

// do runs steps, and fails the test with the text of the page if one of them does not end.
func (t tab) do(what string, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	if err := chromedp.Do(t.step(), steps...); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), 5*time.Second)
		defer cancel()
		page, _ := chromedp.Run(ctx, chromedp.Text(chromedp.CSS("body")))
		t.Fatalf("%s: %v\n%s", what, err, page)
	}
}

// text returns the text of an element.
func (t tab) text(selector chromedp.CSS) string {
	t.Helper()
	text, err := chromedp.Run(t.step(), chromedp.Text(selector))
	if err != nil {
		t.Fatalf("text of %s: %v", selector, err)
	}
	return text
}
