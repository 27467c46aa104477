//go:build linux && slow

package e2e

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestNotificationForms edits one form and submits another, and then edits a rule.
func TestNotificationForms(t *testing.T) {
	t.Parallel()
	o := newAdmin(t)
	const webhook = `[action$="/webhook"] `
	add := chromedp.Click(webhook + "button")
	o.do("fill in two forms", o.open("notifications"), chromedp.SendKeys(recipientsField, "ann@example.org"), chromedp.Click(`//summary[.="Add a webhook"]`),
		chromedp.SendKeys(webhook+"[name=name]", "chat"), chromedp.SendKeys(webhook+"[name=url]", o.node.url()+"/hook"))
	o.do("keep the recipients", script(`window.confirm = (question) => { window.asked = question; return false }`), add,
		holds(`window.asked?.includes("the email settings") && document.querySelector("[name=to]").value === "ann@example.org"`))
	o.do("discard them", script(`window.confirm = () => { window.confirm = () => false; return true }`), add, shows(".notice.good", "Added the rule chat."))
	o.do("edit the rule", chromedp.Click(`//a[.="Edit or remove"]`), shows("h2", "Edit the rule chat"), chromedp.SendKeys("[name=branch]", "stable"+kb.Enter),
		shows(".notice.good", "Saved the rule chat."), shows("#rules", "stable"))
}

func TestRetentionExample(t *testing.T) {
	t.Parallel()
	o := newAdmin(t)
	o.pushModule("shop", "1-nightly", 1)
	o.pushModule("shop", "2-nightly", 2)
	o.do("start from an example", chromedp.EmulateViewport(360, 700), o.open("retention"), chromedp.Click("[value=nightlies]"), shows("#effect", "delete 0 of 2"))
	o.do("adapt it", script(`document.querySelector("[name=last]").value = 1; document.querySelector("[name=days]").value = ""`),
		chromedp.Click(`//button[.="Update the preview"]`), shows("#effect", "delete 1 of 2"))
	o.do("no field is cut off", holds(`[...document.querySelectorAll(".rule input")].every((field) => field.getBoundingClientRect().right <= innerWidth)`))
	o.do("save below the packages", holds(`document.querySelector(".danger").getBoundingClientRect().top > document.querySelector("#packages").getBoundingClientRect().bottom`),
		chromedp.Click(".danger"), shows(".notice.good", "Saved the retention rules."))
}
