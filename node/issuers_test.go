package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// testJobs adds a rule for CI jobs on one node, and lets a job log in on another node.
func testJobs(t *testing.T, nodes []*testNode) {
	a, b, ctx := nodes[0], nodes[1], t.Context()
	issuer, stranger := oidctest.NewOn(t, listen(t)), oidctest.NewOn(t, listen(t))
	rule := api.JobRule{Issuer: issuer.URL, Audience: "symkeep", Claims: map[string]string{"repository_id": "42"}, Role: catalog.RolePusher, Products: []string{"lib", "app"}, Label: "acme/app"}
	added, err := a.c.AddJobRule(ctx, rule)
	if err != nil || len(added.ID) != 12 || added.Warning != "" || added.Created.IsZero() {
		t.Fatalf("add a rule = %+v, %v", added, err)
	}
	if again, err := b.c.AddJobRule(ctx, rule); err != nil || again.ID != added.ID {
		t.Errorf("the same rule again = %+v, %v, want id %s", again, err, added.ID)
	}
	if list, err := b.c.JobRules(ctx); err != nil || len(list.Rules) != 1 || list.Rules[0].Label != "acme/app" || !slices.Equal(list.Rules[0].Products, []string{"app", "lib"}) {
		t.Errorf("rules = %+v, %v", list, err)
	}
	for name, change := range map[string]func(r *api.JobRule){
		"ftp":       func(r *api.JobRule) { r.Issuer = "ftp://127.0.0.1" },
		"slash":     func(r *api.JobRule) { r.Issuer += "/" },
		"no claims": func(r *api.JobRule) { r.Claims = nil },
		"no role":   func(r *api.JobRule) { r.Role = "" },
	} {
		r := rule
		change(&r)
		_, err := a.c.AddJobRule(ctx, r)
		wantError(t, "rule with "+name, err, catalog.ErrInvalid)
	}

	exchange := func(token string) (api.ExchangeResponse, error) {
		return b.c.ExchangeToken(ctx, api.ExchangeRequest{IDToken: token})
	}
	got, err := exchange(issuer.Token(nil))
	if err != nil || time.Until(got.Expires).Round(time.Minute) != time.Hour {
		t.Fatalf("exchange = %v, %v, want an hour", got.Expires, err)
	}
	row, err := b.fsm.Token(access.Hash(got.Secret))
	if err != nil || row.Label != "CI job acme/app run 4711" || !slices.Equal(row.Products, []string{"app", "lib"}) || row.Role != catalog.RolePusher {
		t.Errorf("token = %+v, %v", row, err)
	}
	if again, err := exchange(issuer.Token(map[string]any{"jti": "2"})); err != nil || again != got {
		t.Errorf("second exchange of a run: another token, %v", err)
	}
	if other, err := exchange(issuer.Token(map[string]any{"run_id": "4712"})); err != nil || other.Secret == got.Secret {
		t.Errorf("exchange of another run: the same token, %v", err)
	}
	if _, err := a.tokenRegistry.RevokeTokens(ctx, api.RevokeRequest{Tokens: []string{row.ID()}}); err != nil {
		t.Fatal(err)
	}
	eventually(t, 10*time.Second, func() bool { _, err := b.fsm.Token(row.Hash); return err != nil }, func() string { return "a revoked token stays" })
	if anew, err := exchange(issuer.Token(nil)); err != nil || anew.Secret == got.Secret {
		t.Errorf("exchange after the token was revoked: the same token, %v", err)
	}

	for _, tt := range []struct{ name, token, want string }{
		{"aud", issuer.Token(map[string]any{"aud": "https://github.com/acme"}), `aud is "https://github.com/acme"`},
		{"iss", stranger.Token(nil), "trust add"},
		{"exp", issuer.Token(map[string]any{"exp": 1e9}), "expired"},
		{"repository_id", issuer.Token(map[string]any{"repository_id": "43"}), `repository_id is "43"`},
		{"alg none", issuer.Unsigned(nil), "not valid"},
		{"key", stranger.Token(map[string]any{"iss": issuer.URL}), "not valid"},
	} {
		_, err := exchange(tt.token)
		wantError(t, "exchange with wrong "+tt.name, err, api.ErrRefused)
		if err == nil || !strings.Contains(errmsg.Line(err), tt.want) {
			t.Errorf("exchange with wrong %s: %v, want %q", tt.name, err, tt.want)
		}
	}
	_, err = exchange("skt_abc")
	wantError(t, "exchange of something else", err, api.ErrRefused)
	if stranger.Fetched.Load() != 0 {
		t.Error("an issuer that nobody trusts was asked for its keys")
	}

	if removed, err := a.c.RemoveJobRule(ctx, api.RemoveJobRuleRequest{ID: added.ID}); err != nil || removed.Label != "acme/app" {
		t.Errorf("remove = %+v, %v", removed, err)
	}
	_, err = a.c.RemoveJobRule(ctx, api.RemoveJobRuleRequest{ID: added.ID})
	wantError(t, "remove a rule twice", err, catalog.ErrNotFound)
	_, err = exchange(issuer.Token(nil))
	wantError(t, "exchange without a rule", err, api.ErrRefused)

	issuer.Close()
	if r, err := nodes[2].c.AddJobRule(ctx, rule); err != nil || !strings.Contains(r.Warning, issuer.URL) {
		t.Errorf("rule for an issuer that is down = %+v, %v, want a warning", r, err)
	}
	_, err = nodes[2].c.ExchangeToken(ctx, api.ExchangeRequest{IDToken: issuer.Token(nil)})
	wantError(t, "exchange while the issuer is down", err, catalog.ErrUnavailable)
}
