//go:build linux && (browser || slow)

package e2e

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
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
		body, _ := chromedp.Run(ctx, chromedp.Text(chromedp.CSS("body")))
		t.Fatalf("%s: %v\n%s", what, err, body)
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

// drop drops files or folders onto the page.
func drop(paths ...string) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		for _, event := range []input.DispatchDragEventType{input.DispatchDragEventTypeDragEnter, input.DispatchDragEventTypeDragOver, input.DispatchDragEventTypeDrop} {
			data := &input.DragData{Items: []*input.DragDataItem{}, Files: paths, DragOperationsMask: 1}
			if _, err = cdp.Call(ctx, t, input.DispatchDragEvent, input.DispatchDragEventParams{Type: event, X: 200, Y: 300, Data: data}); err != nil {
				break
			}
		}
		return none, err
	}
}

// breakpadText is a valid symbol file of a module.
func breakpadText(id int, module string) string {
	return fmt.Sprintf("MODULE Linux x86_64 %032X0 %s\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n", id, module)
}

// another opens a second tab in the same browser.
func (t tab) another() tab {
	t.Helper()
	ctx, closeTab := chromedp.NewContext(t.ctx)
	t.Cleanup(closeTab)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("open a tab: %v", err)
	}
	return tab{t.TB, ctx}
}

// toFront makes a tab the visible one.
func toFront(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
	_, err = cdp.Call(ctx, t, page.BringToFront, cdp.Empty{})
	return none, err
}

// script returns a step that runs JavaScript.
func script(code string) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		_, err = chromedp.Evaluate[bool](code+"; true")(ctx, t)
		return none, err
	}
}

// shows returns a step that waits until an element that matches a CSS selector is visible and contains a text.
func shows(selector, text string) chromedp.Action[chromedp.Void] {
	return holds(fmt.Sprintf(`[...document.querySelectorAll(%q)].some(e => e.checkVisibility() && e.innerText.includes(%q))`, selector, text))
}

// holds returns a step that waits until a JavaScript expression is true in a page that has finished loading.
func holds(condition string) chromedp.Action[chromedp.Void] {
	isTrue := chromedp.Evaluate[bool](`document.readyState === "complete" && ` + condition)
	return func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		for {
			if ok, _ := isTrue(ctx, t); ok { // it fails while the next page loads
				return none, nil
			}
			select {
			case <-ctx.Done():
				return none, fmt.Errorf("wait for %s: %w", condition, ctx.Err())
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
}
