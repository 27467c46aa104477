package node

import (
	"errors"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/tokens"
)

// A userDirectory is a node with single sign-on, and its provider.
type userDirectory struct {
	t      *testing.T
	n      *testNode
	issuer *oidctest.Issuer
	root   string
}

func newDirectory(t *testing.T) userDirectory {
	issuer := oidctest.NewOn(t, listen(t))
	n := startWithLogin(t, issuer)
	return userDirectory{t, n, issuer, "http://" + n.httpAdvertised}
}

// allow lets the members of a group read products and create personal tokens.
func (d userDirectory) allow(group string, products ...string) api.JobRule {
	rule, err := d.n.tokenRegistry.AddJobRule(d.t.Context(), api.JobRule{
		Issuer: d.issuer.URL, Audience: oidctest.Client, Claims: map[string]string{"groups": group},
		Role: catalog.RoleReader, Products: products, PersonalTokenMillis: (24 * time.Hour).Milliseconds(),
	})
	if err != nil {
		d.t.Fatal(err)
	}
	return rule
}

// logIn returns the cookie of a new browser after a login, or "" if the login is refused.
func (d userDirectory) logIn(p oidctest.Provider) string {
	d.issuer.ActAs(p)
	jar, _ := cookiejar.New(nil)
	resp, err := (&http.Client{Jar: jar}).Get(d.root + "/ui/login/provider?next=/ui/connect")
	if err != nil {
		d.t.Fatal(err)
	}
	resp.Body.Close()
	root, _ := url.Parse(d.root)
	for _, c := range jar.Cookies(root) {
		if c.Name == d.cookieName() {
			return c.Value
		}
	}
	return ""
}

func (d userDirectory) cookieName() string {
	return tokens.Browsers{Cluster: d.n.ClusterID}.SessionCookie()
}

// personalToken logs in and creates a token.
func (d userDirectory) personalToken(p oidctest.Provider) string {
	d.issuer.ActAs(p)
	open := newBrowser(d.t)
	open("GET", d.root+"/ui/login/provider")
	_, _, page := open("POST", d.root+"/ui/connect/tokens?name=laptop&kind=reader")
	secret := regexp.MustCompile(`skt_[0-9A-Za-z]{38}`).FindString(page)
	if secret == "" {
		d.t.Fatalf("no token was created:\n%s", page)
	}
	return secret
}

// send sends a request with a token or a cookie, and returns the status.
func (d userDirectory) send(method, path, secret string) int {
	req, _ := http.NewRequestWithContext(d.t.Context(), method, d.root+path, nil)
	if access.IsSecret(secret) {
		req.Header.Set(api.HeaderToken, secret)
	} else if secret != "" {
		req.AddCookie(&http.Cookie{Name: d.cookieName(), Value: secret})
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		d.t.Fatal(err)
	}
	resp.Body.Close()
	return resp.StatusCode
}

func (d userDirectory) works(secret string) bool {
	return d.send("GET", "/api/v1/whoami", secret) == http.StatusOK
}

// person returns a provider that sends claims, and no userinfo beyond the subject.
func person(subject string, claims map[string]any) oidctest.Provider {
	claims["sub"] = subject
	return oidctest.Provider{IDToken: claims, UserInfo: map[string]any{"sub": subject}}
}

func member(subject string, groups ...string) oidctest.Provider {
	return person(subject, map[string]any{"groups": append([]string{}, groups...)})
}

func TestLogout(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		d := newDirectory(t)
		d.allow("dev")
		ann := member("ann", "dev")
		personal, office, home := d.personalToken(ann), d.logIn(ann), d.logIn(ann)
		for _, secret := range []string{office, office, personal, ""} {
			if status := d.send("POST", "/ui/logout", secret); status != http.StatusSeeOther {
				t.Errorf("logout = %d, want a redirect", status)
			}
		}
		if d.works(office) || !d.works(home) || !d.works(personal) {
			t.Errorf("after a logout, the session works: %t, another browser: %t, a personal token: %t", d.works(office), d.works(home), d.works(personal))
		}
	})
}

// TestLostRights creates a token as a member of some groups, and then logs in again with other claims.
func TestLostRights(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		d := newDirectory(t)
		d.allow("app", "app")
		d.allow("tool", "tool")
		both := d.allow("both", "app", "tool")
		bystander := d.personalToken(member("bystander", "app"))
		withoutUserInfo := func(p oidctest.Provider) oidctest.Provider {
			p.UserInfo = nil
			return p
		}
		okta := member("okta", "app")
		okta.Offers, okta.Allows, okta.GroupsScope, okta.TooManyGroups = []string{"groups"}, []string{"groups"}, "groups", true
		tokens := map[string]string{}
		for _, tt := range []struct {
			groups         []string
			later          oidctest.Provider
			token, session bool // still work
		}{
			{[]string{"app"}, member("unchanged", "app"), true, true},
			{[]string{"app"}, member("joins", "app", "tool"), true, true},
			{[]string{"app"}, member("leaves"), false, false},
			{[]string{"app"}, person("no claim", map[string]any{}), false, false},
			{[]string{"app"}, member("moves", "tool"), false, false},
			{[]string{"app", "tool"}, member("leaves one", "app"), false, false},
			{[]string{"app", "both"}, member("leaves a redundant one", "both"), true, false},
			{[]string{"app"}, member("promoted", "both"), true, false},
			{[]string{"app"}, withoutUserInfo(member("leaves during an outage", "tool")), false, false},
			{[]string{"app"}, withoutUserInfo(person("outage", map[string]any{})), true, true},
			{[]string{"app"}, person("entra", map[string]any{"hasgroups": true}), true, true},
			{[]string{"app"}, okta, true, true},
		} {
			subject := tt.later.IDToken["sub"].(string)
			time.Sleep(time.Minute) // for the limit of logins
			token, session := d.personalToken(member(subject, tt.groups...)), d.logIn(member(subject, tt.groups...))
			d.logIn(tt.later)
			if d.works(token) != tt.token || d.works(session) != tt.session {
				t.Errorf("%s: the token works: %t, the earlier session: %t, want %t and %t", subject, d.works(token), d.works(session), tt.token, tt.session)
			}
			tokens[subject] = token
		}
		if _, err := d.n.tokenRegistry.RemoveJobRule(t.Context(), api.RemoveJobRuleRequest{ID: both.ID}); err != nil || d.works(tokens["promoted"]) {
			t.Errorf("RemoveJobRule = %v, want it to revoke the token that now depends on the rule", err)
		}
		if !d.works(bystander) {
			t.Error("another person's token was revoked")
		}
	})
}

// TestRevokeByAnyName revokes tokens after the sessions, which have the same names, are gone.
func TestRevokeByAnyName(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		d := newDirectory(t)
		d.allow("dev")
		type claims = map[string]any
		adfs := claims{"upn": "two@example.org", "unique_name": `CORP\two`}
		for _, tt := range []struct {
			first, later claims // later may be nil
			owner, name  string
		}{
			{adfs, nil, "two@example.org", "two@example.org"},
			{adfs, nil, "two@example.org", `corp\TWO`},
			{claims{"email": "three@example.org", "email_verified": false, "preferred_username": "u3"}, nil, "u3", "three@example.org"},
			{claims{"email": "four@example.org"}, nil, "four@example.org (unverified)", "four@example.org"},
			{claims{"name": "Test User"}, nil, "Test User", "test user"},
			{claims{"preferred_username": "old"}, claims{"preferred_username": "new"}, "new", "old"},
			{claims{}, adfs, "two@example.org", "two@example.org"},
		} {
			tt.first["groups"] = "dev"
			token := d.personalToken(person("q7Lw0c", tt.first))
			if tt.later != nil {
				tt.later["groups"] = "dev"
				d.logIn(person("q7Lw0c", tt.later))
			}
			list, _ := d.n.tokenRegistry.ListTokens(t.Context())
			for _, listed := range list.Tokens {
				if !listed.Personal {
					d.n.tokenRegistry.RevokeTokens(t.Context(), api.RevokeRequest{Tokens: []string{listed.ID}})
				} else if listed.Owner != tt.owner {
					t.Errorf("%v: the owner is %q, want %q", tt.first, listed.Owner, tt.owner)
				}
			}
			if _, err := d.n.tokenRegistry.RevokeTokens(t.Context(), api.RevokeRequest{Owner: "stranger"}); !errors.Is(err, catalog.ErrNotFound) {
				t.Errorf("revoking by another name = %v, want ErrNotFound", err)
			}
			if _, err := d.n.tokenRegistry.RevokeTokens(t.Context(), api.RevokeRequest{Owner: tt.name}); err != nil || d.works(token) {
				t.Fatalf("%v: revoking by %q = %v, want the token to stop working", tt.first, tt.name, err)
			}
		}
	})
}

func TestAuditNamesRevokedToken(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		d := newDirectory(t)
		revoked := func(req api.TokenRequest) api.TokenResponse {
			token, err := d.n.tokenRegistry.CreateToken(t.Context(), req)
			if err == nil {
				_, err = d.n.tokenRegistry.RevokeTokens(t.Context(), api.RevokeRequest{Tokens: []string{token.ID}})
			}
			if err != nil {
				t.Fatal(err)
			}
			return token
		}
		nightly := revoked(api.TokenRequest{Label: "nightly", Role: catalog.RolePusher})
		laptop := revoked(api.TokenRequest{Label: "laptop", Role: catalog.RoleReader, Debugger: true})
		foreign := access.NewSecret(access.API)
		d.send("POST", "/api/v1/packages", nightly.Secret)
		d.send("POST", "/api/v1/packages", foreign)
		for range 3 {
			d.send("GET", "/t/"+laptop.Secret+"/"+breakpad(1, 100).lookup(), "")
		}
		time.Sleep(time.Second)
		entries, err := d.n.reporter.OwnAuditLog(api.AuditQuery{Limit: 10})
		var got []string
		for _, e := range entries {
			if e.Outcome == audit.Refused {
				got = append(got, e.Label+" "+e.Token)
			}
		}
		slices.Sort(got)
		want := []string{" " + catalog.Token{Hash: access.Hash(foreign)}.ID(), "laptop " + laptop.ID, "nightly " + nightly.ID}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("refused tokens in the audit log = %q, %v, want %q", got, err, want)
		}
	})
}
