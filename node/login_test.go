package node

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// TestLogin expects that a person who logs in with an OpenID Connect provider gets the role that a rule allows.
func TestLogin(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		issuer := oidctest.NewOn(t, listen(t))
		n := startWithLogin(t, issuer)
		open, root := newBrowser(t), "http://"+n.httpAdvertised
		const wanted = "/ui/packages?product=a%26b"
		login := root + "/ui/login/provider?next=" + url.QueryEscape(wanted)

		if _, path, body := open("GET", root+wanted); !strings.HasPrefix(path, "/ui/login?") || !strings.Contains(body, "/ui/login/provider?next=%2fui%2fpackages%3fproduct%3da%2526b") {
			t.Errorf("page without a login leads to %s, want the login with a link to the provider:\n%s", path, body)
		}
		if _, path, body := open("GET", login); !strings.HasPrefix(path, "/ui/login/callback") || !strings.Contains(body, "There is no trust rule for logins from") {
			t.Errorf("login without a rule leads to %s:\n%s", path, body)
		}
		if _, err := n.tokenRegistry.AddJobRule(t.Context(), api.JobRule{Issuer: issuer.URL, Audience: oidctest.Client, Claims: map[string]string{"groups": "developers"}, Role: catalog.RoleReader}); err != nil {
			t.Fatal(err)
		}
		if status, path, body := open("GET", login); status != 200 || path != wanted || !strings.Contains(body, ">ann@example.com</span>") {
			t.Errorf("login = %d, leads to %s, want %s with the name:\n%s", status, path, wanted, body)
		}
		if status, path, _ := open("GET", root+"/ui/login/provider?next=/ui/find%3Ffile="+strings.Repeat("a", 7000)); status != 200 || path != "/ui/" {
			t.Errorf("login for an address that no cookie has room for = %d, leads to %.100s, want the first page", status, path)
		}
		if status, _, body := open("POST", root+"/ui/cluster/alarms/clear?alarm=n1+disk-full"); status != 403 || !strings.Contains(body, "this request requires the operator role") {
			t.Errorf("a reader clears alarms: %d, want 403:\n%s", status, body)
		}
		if _, path, _ := open("GET", root+"/ui/login/callback?state=x&code=y"); !strings.HasPrefix(path, "/ui/login/callback") {
			t.Errorf("a forged answer of the provider leads to %s", path)
		}
		if _, path, _ := open("POST", root+"/ui/logout"); !strings.HasPrefix(path, "/ui/login") {
			t.Errorf("after the logout the browser is at %s, want the login", path)
		}
	})
}

// TestLoginProviders logs in at stand-ins for the providers of the manual. Each login has its own rules.
func TestLoginProviders(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		issuer := oidctest.NewOn(t, listen(t))
		n := startWithLogin(t, issuer)
		change := func(p oidctest.Provider, f func(*oidctest.Provider)) oidctest.Provider {
			f(&p)
			return p
		}
		noUserInfo := func(p *oidctest.Provider) { p.UserInfo = nil }
		withRealmRole := func(p *oidctest.Provider) {
			p.IDToken["realm_access"] = map[string]any{"roles": []string{"reader", "<b>"}}
		}
		inGroups := func(n int) func(*oidctest.Provider) {
			return func(p *oidctest.Provider) {
				p.IDToken["groups"] = append(slices.Repeat([]string{strings.Repeat("OU=Engineering,", 8)}, n-1), "developers")
			}
		}
		const ann = ">ann@example.com</span>"
		for _, tt := range []struct {
			name     string
			provider oidctest.Provider
			rules    string // separated by blanks
			admitted bool
			want     string
		}{
			{"Keycloak refuses the scope groups", oidctest.Keycloak(), "groups=developers", true, ann},
			{"Okta", oidctest.Okta(), "groups=developers", true, ann},
			{"Okta, address", oidctest.Okta(), "email=ann@example.com", true, ann},
			{"Okta, too many groups", change(oidctest.Okta(), func(p *oidctest.Provider) { p.TooManyGroups = true }), "email=ann@example.com", true, ann},
			{"Okta, too many groups for a rule", change(oidctest.Okta(), func(p *oidctest.Provider) { p.TooManyGroups = true }), "groups=developers", false, "limit the groups claim"},
			{"600 groups", change(oidctest.Keycloak(), inGroups(600)), "groups=developers", true, ann},
			{"600 groups, which need a scope", change(oidctest.Okta(), inGroups(600)), "groups=developers", true, ann},
			{"groups make the token too large", change(oidctest.Okta(), inGroups(4000)), "email=ann@example.com", true, ann},
			{"nested claim", change(oidctest.Keycloak(), withRealmRole), "realm_access.roles=reader", true, ann},
			{"wrong name of a claim", change(oidctest.Keycloak(), withRealmRole), "roles=reader", false, "<code>realm_access.roles</code></dt> <dd><code>reader</code>, <code>&lt;b&gt;</code>"},
			{"GitLab", oidctest.GitLab(), "groups=developers/tools", true, ann},
			{"GitLab, other group", oidctest.GitLab(), "groups=admins", false, "developers/tools"},
			{"Entra, app role", oidctest.Entra(), "roles=reader", true, ">ann@corp.example.com</span>"},
			{"Entra, groups", oidctest.Entra(), "roles=a roles=b groups=0a1b roles=c", false, "too many groups"},
			{"Entra, address", oidctest.Entra(), "email=ann@example.com", false, "xms_edov"},
			{"Entra, verified address", change(oidctest.Entra(), func(p *oidctest.Provider) { p.IDToken["xms_edov"] = true }), "email=ann@example.com", true, ann},
			{"userinfo fails, but is not needed", change(oidctest.GitLab(), noUserInfo), "groups_direct=developers", true, ann},
			{"userinfo fails", change(oidctest.GitLab(), noUserInfo), "groups=developers", false, "cannot read userinfo"},
			{
				"userinfo is too large", change(oidctest.GitLab(), func(p *oidctest.Provider) { p.UserInfo["name"] = strings.Repeat("a", 1<<20) }),
				"groups=developers", false, "too large",
			},
			{"userinfo of another person", change(oidctest.GitLab(), func(p *oidctest.Provider) { p.UserInfo["sub"] = "8" }), "groups=developers", false, "does not match the ID token"},
		} {
			issuer.ActAs(tt.provider)
			var ids []string
			for claim := range strings.FieldsSeq(tt.rules) {
				name, value, _ := strings.Cut(claim, "=")
				rule, err := n.tokenRegistry.AddJobRule(t.Context(), api.JobRule{Issuer: issuer.URL, Audience: oidctest.Client, Claims: map[string]string{name: value}, Role: catalog.RoleReader})
				if err != nil {
					t.Fatal(err)
				}
				ids = append(ids, rule.ID)
			}
			_, path, body := newBrowser(t)("GET", "http://"+n.httpAdvertised+"/ui/login/provider?next=/ui/packages")
			if (path == "/ui/packages") != tt.admitted || !strings.Contains(body, tt.want) || !tt.admitted && strings.Contains(body, "CI job") {
				t.Errorf("%s: the login leads to %s, want admitted %t and %q:\n%s", tt.name, path, tt.admitted, tt.want, body)
			}
			for _, id := range ids {
				if _, err := n.tokenRegistry.RemoveJobRule(t.Context(), api.RemoveJobRuleRequest{ID: id}); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
}

// startWithLogin starts a node that needs tokens, and lets people log in at the issuer.
func startWithLogin(t *testing.T, issuer *oidctest.Issuer) *testNode {
	n := newTestNode(t, "n1")
	n.cfg.Secure = true
	n.cfg.LoginIssuer, n.cfg.LoginClient, n.cfg.LoginSecretFile = issuer.URL, oidctest.Client, filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(n.cfg.LoginSecretFile, []byte(oidctest.ClientSecret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.start()
	awaitHealthy(t, n)
	return n
}

// newBrowser returns a function that sends a request with the cookies of the earlier answers, and follows redirects.
func newBrowser(t *testing.T) func(method, address string) (status int, path, body string) {
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	browser := http.Client{Jar: jar}
	return func(method, address string) (status int, path, body string) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, address, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := browser.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, resp.Request.URL.RequestURI(), string(b)
	}
}
