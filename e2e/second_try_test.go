//go:build linux && (browser || slow)

package e2e

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// An admin uses the pages of a node that requires a login, makes mistakes and corrects them.
type admin struct {
	tab
	node      *node
	tokenFile string // for commands
}

func newAdmin(t *testing.T) admin {
	t.Helper()
	c := &cluster{t: t, dir: diskDir(t)}
	o := admin{browse(t), c.add("n1", "--secure"), filepath.Join(t.TempDir(), "token")}
	o.node.start()
	eventually(t, "the node creates a token", func() error {
		r := symkeep(t, "token", "create", "--data-dir", o.node.dir, "--role", "operator", "admin")
		if r.code != 0 {
			return errors.New(r.stderr)
		}
		write(t, o.tokenFile, r.stdout)
		return nil
	})
	o.do("open the login", chromedp.EmulateViewport(1200, 800), o.open("login?next=/ui/upload"))
	o.logIn()
	return o
}

// in returns the admin for a subtest.
func (o admin) in(t *testing.T) admin {
	o.TB = t
	return o
}

func (o admin) open(page string) chromedp.Action[chromedp.Void] {
	return chromedp.Navigate(o.node.url() + "/ui/" + page)
}

// run runs a command that must succeed, and returns its output.
func (o admin) run(args ...string) string {
	o.Helper()
	return mustRun(o.TB, 0, "", append(args, "--server", o.node.url(), "--token-file", o.tokenFile)...).stdout
}

// logIn fills in the login form with a new token.
func (o admin) logIn() {
	o.Helper()
	token := strings.TrimSpace(o.run("token", "create", "--role", "operator", "browser"))
	o.do("log in", chromedp.SetValue("[name=token]", token), chromedp.Click(`//button[.="Log in"]`), shows(".who", "browser"))
}

func (o admin) endLogin() { o.run("token", "revoke", "browser") }

// logInAgain logs in with a second tab, and returns to this one.
func (o admin) logInAgain() {
	o.Helper()
	second := o
	second.tab = o.another()
	second.do("open the login", second.open("login?next=/ui/upload"))
	second.logIn()
	o.do("return to the first tab", toFront)
}

// TestSecondTry is a sample of corrections, Back, two tabs and an ended login. TestEverySecondTry has the rest.
func TestSecondTry(t *testing.T) {
	t.Parallel()
	o := newAdmin(t)
	t.Run("two tabs", func(t *testing.T) { o.in(t).editInTwoTabs() })
	t.Run("corrected upload", func(t *testing.T) { o.in(t).correctUpload() })
	t.Run("ended login", func(t *testing.T) { o.in(t).outliveLogin() })
}

const (
	recipientsField = `[action$="/mail"] [name=to]`
	senderField     = `[action$="/mail"] [name=from]`
)

func (o admin) editInTwoTabs() {
	o.do("edit", o.open("notifications"), chromedp.SetValue(recipientsField, "ann@example.org"), chromedp.SetValue(senderField, "symkeep@example.org"))
	o.another().do("save in another tab", o.open("notifications"), chromedp.SetValue(recipientsField, "bob@example.org"),
		chromedp.SendKeys(senderField, "symkeep@example.org"+kb.Enter), shows(".notice.warn", "are saved"))
	save := chromedp.Click(`//button[.="Save"]`)
	o.do("save the first tab", toFront, save, shows(".notice.bad", "Someone else has changed"), shows("form .warn", "bob@example.org"))
	o.do("save it knowingly", save, shows(".notice.warn", "are saved"), chromedp.WaitVisible(recipientsField+`[value="ann@example.org"]`))
	o.do("the warning stays", chromedp.Reload(), chromedp.WaitNotPresent(".notice"), shows(".message.warn", "no mail relay"))
	o.run("cluster", "mail", "set", "--to", "") // ends the alarm about the relay
}

func (o admin) correctUpload() {
	file := filepath.Join(o.TempDir(), "shop.so.sym")
	choose, upload := chromedp.SetUploadFiles("#files", []string{file}), chromedp.Click("#upload button")
	write(o, file, "")
	o.do("choose an empty file", o.open("upload"), chromedp.SendKeys("[name=product]", "shop"), chromedp.SendKeys("[name=version]", "1"),
		choose, shows("#chosen", " 0 B"))
	write(o, file, "MODULE Linux x86_64 truncated")
	o.do("choose it again", choose, shows("#chosen", "29 B"), upload, shows("#verdict", "push all its files again"))
	write(o, file, breakpadText(1, "shop.so"))
	o.do("go back, and upload the corrected file", script("history.back()"), shows("h1", "Upload"), choose, shows("#chosen", "shop.so.sym, 10"),
		upload, shows("#verdict", "Good."))
}

func (o admin) outliveLogin() {
	const urlField = `[action$="/address"] [name=url]`
	save := chromedp.Click(`[action$="/address"] button`)
	o.do("open the cluster", o.open("cluster"), shows("#cluster .message.good", "healthy"))
	settings := o
	settings.tab = o.another()
	settings.do("edit the URL after an old link", o.open("cluster"), script(`location.hash = "settings"`), shows("h1", "Settings"), chromedp.Click(`//summary[.="Change the URL"]`),
		chromedp.SetValue(urlField, o.node.url()+"/ui/cluster#settings"))
	o.do("watch the security policy", script(`window.violations = []; addEventListener("securitypolicyviolation", (e) => violations.push(e.violatedDirective))`))
	o.endLogin()
	settings.do("the form notices", save, shows("#failure", "Your login has ended"))
	o.do("the live page notices", toFront, shows("#stale", "Your login has ended"), chromedp.WaitNotVisible("#cluster .message.good"))
	o.logInAgain()
	o.do("the page recovers", chromedp.WaitNotVisible("#stale"), shows("#cluster .message.good", "healthy"))
	if violations := evaluate[[]string](o.tab, "violations"); len(violations) > 0 {
		o.Errorf("updating the page violates the content security policy: %q", violations)
	}
	settings.do("the form has kept its input", toFront, save, shows(".notice.good", "Saved the cluster URL "+o.node.url()+"."))
}
