package tokens

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/clustertest"
)

// withSignIn returns an office whose members of each group may read the product with that name. The group "both" reads app and tool.
func withSignIn(t *testing.T) office {
	o := newOffice(t)
	secret := filepath.Join(t.TempDir(), "secret")
	err := os.WriteFile(secret, []byte(oidctest.ClientSecret), 0o600)
	if err == nil {
		o.cfg.SignIn, err = oidc.NewSignIn(oidc.SignInConfig{Issuer: o.issuer.URL, ClientID: oidctest.Client, SecretFile: secret})
	}
	if err != nil {
		t.Fatal(err)
	}
	for group, products := range map[string][]string{"app": {"app"}, "tool": {"tool"}, "both": {"app", "tool"}} {
		rule := newRule(o.issuer.URL, catalog.RoleReader, "groups="+group, products...)
		rule.Audience, rule.PersonalTokenMillis = oidctest.Client, dayMillis
		addRule(t, o.Registry, rule)
	}
	return o
}

func member(subject string, groups ...string) oidctest.Provider {
	return oidctest.Provider{IDToken: map[string]any{"sub": subject, "groups": append([]string{}, groups...)}, UserInfo: map[string]any{"sub": subject}}
}

// logIn goes through single sign-on as a browser does, and returns the session's secret.
func (o office) logIn(p oidctest.Provider) (secret string, err error) {
	o.t.Helper()
	o.issuer.ActAs(p)
	ctx, callback := o.t.Context(), "http://127.0.0.1/callback"
	address, attempt, err := o.cfg.SignIn.Begin(ctx, callback, oidc.Attempt{})
	if err != nil {
		o.t.Fatal(err)
	}
	browser := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := browser.Get(address)
	if err != nil {
		o.t.Fatal(err)
	}
	defer resp.Body.Close()
	back, err := resp.Location()
	if err != nil {
		o.t.Fatal(err)
	}
	err = o.cfg.SignIn.Finish(ctx, callback, back.Query().Get("state"), back.Query().Get("code"), attempt, func(idToken string) error {
		session, err := o.ExchangeToken(ctx, api.ExchangeRequest{IDToken: idToken})
		secret = session.Secret
		return err
	})
	return secret, err
}

func (o office) session(p oidctest.Provider) string {
	o.t.Helper()
	secret, err := o.logIn(p)
	if err != nil {
		o.t.Fatal(err)
	}
	return secret
}

func TestLoginReviewsEarlierTokens(t *testing.T) {
	o := withSignIn(t)
	admin := createToken(t, o.Registry, api.TokenRequest{Label: "admin", Role: catalog.RoleOperator}).Secret
	otherSession := o.session(member("bystander", "app"))
	otherToken := o.create(o.with(otherSession), "laptop", 1, nil).Secret
	for _, tt := range []struct {
		groups                   []string
		later                    oidctest.Provider
		admitted, token, session bool
	}{
		{[]string{"app"}, member("joins", "app", "tool"), true, true, true},
		{[]string{"app"}, member("leaves"), false, false, false},
		{[]string{"app"}, member("moves", "tool"), true, false, false},
		{[]string{"app", "tool"}, member("leaves one", "app"), true, false, false},
		{[]string{"app"}, member("promoted", "both"), true, true, false},
		{[]string{"app"}, oidctest.Provider{IDToken: map[string]any{"sub": "userinfo fails"}}, false, true, true},
	} {
		subject := tt.later.IDToken["sub"].(string)
		session := o.session(member(subject, tt.groups...))
		token := o.create(o.with(session), "laptop", 1, nil).Secret
		_, err := o.logIn(tt.later)
		if errors.Is(err, api.ErrRefused) == tt.admitted || isValid(o.Registry, token) != tt.token || isValid(o.Registry, session) != tt.session {
			t.Errorf("%s: login = %v, the token works: %t, the session: %t", subject, err, isValid(o.Registry, token), isValid(o.Registry, session))
		}
		if row, err := o.Token(access.Hash(token)); subject == "promoted" {
			removeRule(t, o.Registry, api.JobRule{ID: row.Owner.Rules[0]})
			if _, stillAdmitted := o.logIn(member("other", "app")); err != nil || stillAdmitted != nil || isValid(o.Registry, token) {
				t.Error("the token does not depend on the rule that now allows it")
			}
		}
	}
	if !isValid(o.Registry, admin) || !isValid(o.Registry, otherSession) || !isValid(o.Registry, otherToken) {
		t.Error("another person has lost a token")
	}
}

func TestEachBrowserHasItsOwnSession(t *testing.T) {
	o := withSignIn(t)
	desk, home := o.session(member("ann", "app")), o.session(member("ann", "app"))
	personal := o.create(o.with(desk), "laptop", 1, nil).Secret
	_, err := o.EndSession(o.with(personal))
	wantError(t, "a logout without a session", err, api.ErrNoSession)
	_, err = o.EndSession(o.with(desk))
	if err != nil || isValid(o.Registry, desk) || !isValid(o.Registry, home) || !isValid(o.Registry, personal) {
		t.Errorf("EndSession = %v, want it to end exactly one session", err)
	}
}

// TestIDTokenAloneIsNoSession expects that only the browser's login may create personal tokens.
func TestIDTokenAloneIsNoSession(t *testing.T) {
	o := withSignIn(t)
	token, err := exchange(t, o.Registry, o.issuer.Token(map[string]any{"aud": oidctest.Client, "preferred_username": "ann", "groups": []string{"app"}}))
	if err != nil || token.Owner != nil || !strings.HasPrefix(token.Label, catalog.LoginLabel) {
		t.Errorf("token = %+v, %v, want a login without an owner", token, err)
	}
}

func TestGateAddsWhatRulesAllow(t *testing.T) {
	o := newOffice(t)
	addRule(t, o.Registry, newRule(o.issuer.URL, catalog.RolePusher, "repository_id=42", "app"))
	reads := addRule(t, o.Registry, newRule(o.issuer.URL, catalog.RoleReader, "repository_id=42", "tool"))
	token, err := exchange(t, o.Registry, o.issuer.Token(nil))
	if err != nil {
		t.Fatal(err)
	}
	g := &Gate{Registry: o.Registry}
	for _, hasRule := range []bool{true, false} {
		if !hasRule {
			removeRule(t, o.Registry, reads)
		}
		if got, err := g.Token(token.Hash); err != nil || got.Scope().Products.Excludes("tool") == hasRule || got.MayChange("tool") {
			t.Errorf("with the reader rule: %t: token = %+v, %v", hasRule, got, err)
		}
	}
}

func TestLoginsShareOnlyEqualTokens(t *testing.T) {
	r, grant := newRegistry(clustertest.New(t)), reader(false)
	secretOf := func(issuer string, who holder, grant catalog.Grant) string {
		token, err := r.jobToken(t.Context(), issuer, who, grant)
		if err != nil {
			t.Fatal(err)
		}
		return token.Secret
	}
	ann := holder{label: "ann", subject: "1"}
	first := secretOf("a", ann, grant)
	for what, secret := range map[string]string{
		"issuer": secretOf("b", ann, grant), "subject": secretOf("a", holder{label: "ann", subject: "2"}, grant),
		"label": secretOf("a", holder{label: "bob", subject: "1"}, grant), "grant": secretOf("a", ann, reader(true)),
	} {
		if secret == first {
			t.Errorf("a login with another %s gets the same token", what)
		}
	}
}

func TestForgedLoginsAreRefused(t *testing.T) {
	o := newOffice(t)
	addRule(t, o.Registry, newRule(o.issuer.URL, catalog.RolePusher, "repository_id=42"))
	for what, idToken := range map[string]string{
		"no JWT": "a.b.c", "no signature": o.issuer.Unsigned(nil), "another issuer": oidctest.New(t).Token(nil),
		"another repository": o.issuer.Token(map[string]any{"repository_id": "43"}),
	} {
		_, err := exchange(t, o.Registry, idToken)
		wantError(t, what, err, api.ErrRefused)
	}
	if all, err := o.cfg.Catalog.Tokens(); err != nil || len(all) > 0 {
		t.Errorf("tokens = %+v, %v, want none", all, err)
	}
}

func TestLogoutsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, token := newBrowsers(t)
		row, _ := b.Tokens.Token(access.Hash(token.Secret))
		for i := range logoutsPerMinute + 1 {
			_, err := b.Tokens.EndSession(access.WithCaller(t.Context(), access.Caller{Token: row, Session: catalog.Digest{1, byte(i)}}))
			if errors.Is(err, catalog.ErrUnavailable) != (i == logoutsPerMinute) {
				t.Fatalf("logout %d = %v", i+1, err)
			}
		}
	})
}

func TestJobsOfOneRunShareToken(t *testing.T) {
	o := newOffice(t)
	rule := addRule(t, o.Registry, newRule(o.issuer.URL, catalog.RolePusher, "repository_id=42", "app"))
	logIn := func(run string) catalog.Token {
		token, err := exchange(t, o.Registry, o.issuer.Token(map[string]any{"run_id": run}))
		if err != nil || !strings.HasPrefix(token.Label, jobLabel) || !IsForJob(token) || token.MayChange("tool") {
			t.Fatalf("token = %+v, %v, want a short-lived one of a job, for one product", token, err)
		}
		return token
	}
	first := logIn("1")
	if logIn("1").Hash != first.Hash || logIn("2").Hash == first.Hash {
		t.Error("want one token for each run")
	}
	removeRule(t, o.Registry, rule)
	_, err := exchange(t, o.Registry, o.issuer.Token(map[string]any{"run_id": "1"}))
	wantError(t, "a login without the rule", err, api.ErrRefused)
}

// TestIssuerIsDown expects an error after which a job tries again.
func TestIssuerIsDown(t *testing.T) {
	o := newOffice(t)
	o.issuer.Close()
	addRule(t, o.Registry, newRule(o.issuer.URL, catalog.RolePusher, "repository_id=42"))
	if _, err := exchange(t, o.Registry, o.issuer.Token(nil)); !errors.Is(err, catalog.ErrUnavailable) || errors.Is(err, api.ErrRefused) {
		t.Errorf("error = %v, want only ErrUnavailable", err)
	}
}

func TestRevokeOwnTokensAndOwners(t *testing.T) {
	o := newOffice(t)
	o.allow(1, reader(false))
	admin := createToken(t, o.Registry, api.TokenRequest{Label: "ann", Role: catalog.RoleOperator})
	ann := o.signIn("1", "ann")
	laptop, desk := o.create(ann, "laptop", 1, nil), o.create(ann, "desk", 1, nil)
	_, err := o.RevokePersonalToken(ann, api.RevokePersonalTokenRequest{ID: laptop.ID})
	if err != nil || isValid(o.Registry, laptop.Secret) || !isValid(o.Registry, desk.Secret) {
		t.Errorf("RevokePersonalToken = %v, want it to revoke exactly one token", err)
	}
	_, err = o.RevokeTokens(t.Context(), api.RevokeRequest{Owner: "bob"})
	wantError(t, "an unknown owner", err, catalog.ErrNotFound)
	_, err = o.RevokeTokens(t.Context(), api.RevokeRequest{Owner: "ann"})
	if err != nil || isValid(o.Registry, desk.Secret) || !isValid(o.Registry, admin.Secret) {
		t.Errorf("RevokeTokens = %v, want it to revoke only the tokens that ann owns", err)
	}
}

func TestJobTokensOverTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry(clustertest.New(t))
		logIn := func(label string) api.TokenResponse {
			who := holder{label: label, login: audit.Login{Rules: []string{"0123456789ab"}}}
			token, err := r.jobToken(t.Context(), "issuer", who, catalog.Grant{Role: catalog.RoleOperator})
			if err != nil {
				t.Fatal(err)
			}
			return token
		}
		first := logIn("run")
		if row, err := r.Token(access.Hash(first.Secret)); err != nil || len(row.LoginRules) != 1 {
			t.Errorf("token = %+v, %v, want an operator's login to name its rule", row, err)
		}
		for i := range jobTokensMinute - 1 {
			logIn(fmt.Sprint(i))
		}
		time.Sleep(jobTokenLife - jobTokenReuse + time.Minute)
		if logIn("run").Secret == first.Secret {
			t.Error("a job gets a token that expires soon")
		}
	})
}
