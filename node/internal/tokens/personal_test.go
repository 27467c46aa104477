package tokens

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

const dayMillis = int64(24 * time.Hour / time.Millisecond)

// An office is a cluster whose users are all in the group dev.
type office struct {
	*Registry
	t      *testing.T
	issuer *oidctest.Issuer
}

func newOffice(t *testing.T) office {
	return office{newRegistry(clustertest.New(t)), t, oidctest.New(t)}
}

func (o office) allow(days int64, g catalog.Grant) api.JobRule {
	rule := newRule(o.issuer.URL, g.Role, "groups=dev", g.Products...)
	rule.NoSources, rule.PersonalTokenMillis = g.NoSources, days*dayMillis
	return addRule(o.t, o.Registry, rule)
}

// signIn returns the context of a request from a browser session.
func (o office) signIn(subject, name string) context.Context {
	var claims oidc.Claims
	json.Unmarshal([]byte(`{"aud":"symkeep","groups":["dev"],"sub":"`+subject+`","preferred_username":"`+name+`"}`), &claims)
	rules, _ := o.cfg.Catalog.JobRules()
	grant, _ := oidc.Match(rules, o.issuer.URL, claims)
	session, err := o.createToken(o.t.Context(), catalog.Token{Label: name, Grant: grant, Owner: oidc.OwnerOf(rules, o.issuer.URL, claims)}, jobTokenLife.Milliseconds())
	if err != nil {
		o.t.Fatal(err)
	}
	return o.with(session.Secret)
}

func (o office) with(secret string) context.Context {
	token, err := o.Token(access.Hash(secret))
	if err != nil {
		o.t.Fatal(err)
	}
	return access.WithCaller(o.t.Context(), access.Caller{Token: token})
}

func (o office) create(ctx context.Context, name string, days int64, want error) api.TokenResponse {
	o.t.Helper()
	created, err := o.CreatePersonalToken(ctx, api.PersonalTokenRequest{Name: name, Lifetime: days * dayMillis})
	if !errors.Is(err, want) {
		o.t.Fatalf("creating %q for %d days = %v, want %v", name, days, err, want)
	}
	return created
}

func (o office) wantTokens(labels ...string) {
	o.t.Helper()
	all, _ := o.cfg.Catalog.Tokens()
	if got := labelsOf(slices.DeleteFunc(all, func(t catalog.Token) bool { return !t.Personal })); !slices.Equal(got, labels) {
		o.t.Errorf("personal tokens = %q, want %q", got, labels)
	}
}

func reader(noSources bool, products ...string) catalog.Grant {
	return catalog.Grant{Role: catalog.RoleReader, Products: products, NoSources: noSources}
}

func TestPersonalTokenRights(t *testing.T) {
	o, operator := newOffice(t), catalog.Grant{Role: catalog.RoleOperator}
	for _, tt := range []struct{ allowing, other, want catalog.Grant }{
		{operator, reader(true), reader(false)},
		{reader(true, "a"), operator, reader(true, "a")},
		{reader(false, "a"), reader(true, "b"), reader(true, "a")},
		{catalog.Grant{Role: catalog.RolePushOnly}, reader(false, "a"), reader(true)},
	} {
		allowing, other := o.allow(30, tt.allowing), o.allow(0, tt.other)
		created := o.create(o.signIn("1", "ann"), "laptop", 0, nil)
		got := access.CallerOf(o.with(created.Secret)).Token
		if !reflect.DeepEqual(got.Grant, tt.want) || got.Expires.Sub(got.Created).Milliseconds() != 30*dayMillis {
			t.Errorf("%+v: token = %+v", tt, got)
		}
		removeRule(t, o.Registry, other)
		o.wantTokens("ann: laptop")
		removeRule(t, o.Registry, allowing)
		o.wantTokens()
	}
}

func TestPersonalTokenLimits(t *testing.T) {
	o := newOffice(t)
	o.allow(0, reader(false))
	ann := o.signIn("1", "ann")
	o.create(ann, "not allowed yet", 1, api.ErrRefused)
	o.allow(30, reader(false))
	o.create(ann, "too long", 31, catalog.ErrInvalid)
	o.create(ann, "negative", -1, catalog.ErrInvalid)
	o.create(ann, " ", 1, catalog.ErrInvalid)
	o.create(t.Context(), "anonymous", 1, api.ErrRefused)
	week := o.create(ann, "week", 7, nil)
	o.create(o.with(week.Secret), "renewed without a login", 7, api.ErrRefused)
	job, _ := o.ExchangeToken(t.Context(), api.ExchangeRequest{IDToken: o.issuer.Token(map[string]any{"groups": "dev", "email": "ci@example.org"})})
	o.create(o.with(job.Secret), "CI job", 1, api.ErrRefused)
	for range maxTokensOfPerson - 1 {
		o.create(ann, "month", 30, nil)
	}
	o.create(ann, "too many", 1, catalog.ErrConflict)

	if rule := o.allow(7, reader(false)); !slices.Contains(rule.Warnings, "revoked 19 personal tokens that trust rule "+rule.ID+" no longer allows; their owners have not been notified: ann") {
		t.Errorf("warnings after lowering the limit = %q", rule.Warnings)
	}
	o.wantTokens("ann: week")
	late := raftfsm.PutToken{Token: access.CallerOf(o.with(week.Secret)).Token, Session: access.CallerOf(ann).Token.Hash}
	o.allow(0, reader(false))
	if _, err := o.cfg.Cluster.Propose(ann, late); !errors.Is(err, catalog.ErrConflict) {
		t.Errorf("a creation that races with the change = %v, want ErrConflict", err)
	}
	o.wantTokens()
}

// TestNamesakes expects that two people with the same name cannot see or revoke each other's tokens.
func TestNamesakes(t *testing.T) {
	o := newOffice(t)
	o.allow(30, reader(false))
	ann, namesake := o.signIn("1", "ann"), o.signIn("2", "ann")
	laptop := o.create(ann, "laptop", 0, nil)
	if list, err := o.ListPersonalTokens(namesake); err != nil || len(list.Tokens) != 0 {
		t.Errorf("the namesake's tokens = %+v, %v, want none", list, err)
	}
	if _, err := o.RevokePersonalToken(namesake, api.RevokePersonalTokenRequest{ID: laptop.ID}); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("revoking a namesake's token = %v, want ErrNotFound", err)
	}
	o.wantTokens("ann: laptop")
}

func TestRevokePersonalTokens(t *testing.T) {
	o := newOffice(t)
	o.allow(30, reader(false))
	ann, renamed, bob := o.signIn("1", "ann"), o.signIn("1", "anna"), o.signIn("2", "bob")
	first := o.create(ann, "a", 0, nil)
	o.create(renamed, "b", 0, nil)
	o.create(bob, "c", 0, nil)
	if list, err := o.ListPersonalTokens(bob); err != nil || len(list.Tokens) != 1 {
		t.Errorf("Bob's tokens = %+v, %v, want one", list, err)
	}
	if _, err := o.RevokePersonalToken(bob, api.RevokePersonalTokenRequest{ID: first.ID}); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("revoking another person's token = %v, want ErrNotFound", err)
	}
	if got, err := o.RevokeTokens(t.Context(), api.RevokeRequest{Owner: "Anna"}); err != nil || len(got.Revoked) != 4 {
		t.Errorf("RevokeTokens = %+v, %v, want two sessions and two personal tokens", got, err)
	}
	o.create(ann, "request that was already authorized", 0, catalog.ErrConflict)
	o.wantTokens("bob: c")
}
