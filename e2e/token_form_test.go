//go:build linux && slow

package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// TestTokenForm fills in the form for a new token, and clicks its button again while the response is delayed.
func TestTokenForm(t *testing.T) {
	t.Parallel()
	o := newAdmin(t)
	node, _ := url.Parse(o.node.url())
	slow := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(node) },
		ModifyResponse: func(r *http.Response) error {
			if r.Request.Method == http.MethodPost {
				time.Sleep(2 * time.Second)
			}
			return nil
		},
	})
	defer slow.Close()
	const summary = "#token-summary"
	choose := func(field, value string) chromedp.Action[chromedp.Void] {
		return script(`{ const f = document.querySelector("[name=` + field + `]"); f.value = "` + value + `"; f.dispatchEvent(new Event("change", {bubbles: true})) }`)
	}
	o.do("open the form", chromedp.Navigate(slow.URL+"/ui/tokens"), shows(summary, "packages of all products, but not delete"), shows(summary, "never expires"))
	o.do("describe a reader", choose("role", "reader"), choose("sources", "closed"), shows(summary, "It cannot read source files."))
	o.do("describe a pusher", choose("role", "pusher"), chromedp.SendKeys("[name=products]", "web"),
		shows(summary, "delete the packages of web. It can read their source files."), holds(`document.querySelector("[name=sources]").disabled`))
	o.do("enter a duration", chromedp.SendKeys("[name=label]", "doubled"), chromedp.SendKeys("[name=days]", "6m"),
		shows(summary, "number of days"), holds(`!document.querySelector("#new-token").checkValidity()`))
	o.do("enter a number", choose("days", "6"), shows(summary, "It expires on 20"))

	const clickAgain = `for (const after of [0, 300, 600, 900]) setTimeout(() => document.querySelector("#new-token button").click(), after)`
	o.do("click several times", script(clickAgain), shows(".notice", "packages of web"), shows(".notice", "It expires on 20"))
	if list := o.run("token", "list"); strings.Count(list, "doubled") != 1 {
		t.Errorf("want one new token:\n%s", list)
	}
}
