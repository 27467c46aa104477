package node

import (
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// TestLoginAudit expects that the audit log names the person or job behind each login, and marks names that nobody has verified.
func TestLoginAudit(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		issuer := oidctest.NewOn(t, listen(t))
		n := startWithLogin(t, issuer)
		var rules []string
		for audience, claims := range map[string]map[string]string{oidctest.Client: {"groups": "developers"}, oidc.Audience: {"repository_id": "42"}} {
			rule, err := n.tokenRegistry.AddJobRule(t.Context(), api.JobRule{Issuer: issuer.URL, Audience: audience, Claims: claims, Role: catalog.RoleReader})
			if err != nil {
				t.Fatal(err)
			}
			rules = append(rules, rule.ID)
		}
		exchange := func(token string) func() {
			return func() { n.c.ExchangeToken(t.Context(), api.ExchangeRequest{IDToken: token}) }
		}
		job := map[string]any{"repository": "acme/app", "run_id": "7"}
		secret := access.NewSecret(access.API)
		for _, tt := range []struct {
			name     string
			logIn    func()
			who      string
			accepted bool
		}{
			{"single sign-on", func() { newBrowser(t)("GET", "http://"+n.httpAdvertised+"/ui/login/provider") }, `^ann@example.com$`, true},
			{"CI job", exchange(issuer.Token(job)), `^CI job acme/app run 7$`, true},
			{"no rule matches", exchange(issuer.Token(map[string]any{"repository_id": "1", "preferred_username": "bob"})), `^bob$`, false},
			{"no signature", exchange(issuer.Unsigned(job)), `, claiming to be "CI job acme/app run 7"$`, false},
			{"hostile name", exchange(issuer.Unsigned(map[string]any{"preferred_username": "a\n" + secret + " " + strings.Repeat("x", 5000)})), `, claiming to be "a\\nskt_\.\.\. x{100,200}"$`, false},
		} {
			tt.logIn()
			time.Sleep(time.Second)
			entries, err := n.reporter.OwnAuditLog(api.AuditQuery{Limit: 1})
			if err != nil || len(entries) != 1 {
				t.Fatalf("%s: audit log = %v, %v", tt.name, entries, err)
			}
			e := entries[0]
			if !regexp.MustCompile(tt.who).MatchString(e.Who()) {
				t.Fatalf("%s: the entry names %q, want %s", tt.name, e.Who(), tt.who)
			}
			l := e.Login
			namesGrant := len(l.Rules) == 1 && slices.Contains(rules, l.Rules[0]) && l.Token != ""
			if l.Subject == "" || l.Issuer != issuer.URL || namesGrant != tt.accepted {
				t.Errorf("%s: login = %+v, want a rule and a token: %t", tt.name, l, tt.accepted)
			}
		}
	})
}

// TestConnectWithNewToken expects that the page which shows a new debugger token also has it in its settings, and no later page does.
func TestConnectWithNewToken(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		issuer := oidctest.NewOn(t, listen(t))
		n := startWithLogin(t, issuer)
		rule := api.JobRule{Issuer: issuer.URL, Audience: oidctest.Client, Claims: map[string]string{"groups": "developers"}, Role: catalog.RoleReader, PersonalTokenMillis: (24 * time.Hour).Milliseconds()}
		if _, err := n.tokenRegistry.AddJobRule(t.Context(), rule); err != nil {
			t.Fatal(err)
		}
		if _, err := n.tokenRegistry.SetAccess(t.Context(), api.AccessRequest{Debuggers: api.AccessToken}); err != nil {
			t.Fatal(err)
		}
		open, root := newBrowser(t), "http://"+n.httpAdvertised
		open("GET", root+"/ui/login/provider")
		status, _, page := open("POST", root+"/ui/connect/tokens?name=laptop&kind=debugger")
		secret := regexp.MustCompile(`skd_[0-9a-z]{38}`).FindString(page)
		page = html.UnescapeString(page)
		if status != http.StatusOK || secret == "" || !strings.Contains(page, "/t/"+secret) || !strings.Contains(page, "://_:"+secret+"@") || strings.Contains(page, "skd_TOKEN") {
			t.Fatalf("status %d, want the token %q in all settings:\n%s", status, secret, page)
		}
		for method, path := range map[string]string{"GET": "/ui/connect", "POST": "/ui/connect/tokens?name=scripts&kind=reader"} {
			if _, _, page := open(method, root+path); !strings.Contains(page, "/t/skd_TOKEN") || strings.Contains(page, secret) {
				t.Errorf("%s %s: want the placeholder in the settings:\n%s", method, path, page)
			}
		}
	})
}
