package tokens

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

func createToken(t *testing.T, r *Registry, req api.TokenRequest) api.TokenResponse {
	t.Helper()
	created, err := r.CreateToken(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	return created
}

func isValid(r *Registry, secret string) bool {
	_, err := r.Token(access.Hash(secret))
	return err == nil
}

func wantError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: error = %v, want %v", what, err, want)
	}
}

const hourMillis = dayMillis / 24

func TestClosingAPINeedsOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		r := newRegistry(c)
		closeAPI := func(when string, want error) {
			t.Helper()
			_, err := r.SetAccess(t.Context(), api.AccessRequest{API: api.AccessToken})
			if wantError(t, when, err, want); c.FSM.Access().API != (want == nil) {
				t.Errorf("%s: access = %+v", when, c.FSM.Access())
			}
		}
		createToken(t, r, api.TokenRequest{Label: "ci", Role: catalog.RolePusher})
		createToken(t, r, api.TokenRequest{Label: "expired", Role: catalog.RoleOperator, Lifetime: 1000})
		time.Sleep(time.Minute)
		closeAPI("without a valid operator token", catalog.ErrConflict)
		createToken(t, r, api.TokenRequest{Label: "admin", Role: catalog.RoleOperator, Lifetime: hourMillis})
		closeAPI("with one", nil)
		time.Sleep(time.Hour)
		closeAPI("while it is closed", nil)
	})
}

func TestChangedAccess(t *testing.T) {
	type settings = catalog.Access
	const open, token = api.AccessOpen, api.AccessToken
	r := newRegistry(clustertest.New(t))
	createToken(t, r, api.TokenRequest{Label: "admin", Role: catalog.RoleOperator})
	for _, tt := range []struct {
		old       settings
		request   api.AccessRequest
		localOnly bool
		want      settings
		err       error
	}{
		{old: settings{API: true, Debuggers: true, Sources: true}, want: settings{API: true, Debuggers: true, Sources: true}},
		{request: api.AccessRequest{API: token, Debuggers: token}, want: settings{API: true, Debuggers: true}},
		{old: settings{API: true}, request: api.AccessRequest{Debuggers: token}, want: settings{API: true, Debuggers: true}},
		{old: settings{API: true}, request: api.AccessRequest{API: open}},
		{old: settings{API: true}, request: api.AccessRequest{Sources: open}, want: settings{API: true, SourcesOpen: true}},
		{old: settings{SourcesOpen: true}, request: api.AccessRequest{Sources: token}, want: settings{Sources: true}},
		{request: api.AccessRequest{Debuggers: token}, err: catalog.ErrConflict},
		{old: settings{API: true, Debuggers: true}, request: api.AccessRequest{API: open}, err: catalog.ErrConflict},
		{request: api.AccessRequest{Debuggers: token}, localOnly: true, want: settings{Debuggers: true}},
		{old: settings{Debuggers: true}, want: settings{Debuggers: true}},
		{request: api.AccessRequest{API: "closed"}, err: catalog.ErrInvalid},
		{request: api.AccessRequest{Debuggers: "closed"}, err: catalog.ErrInvalid},
		{request: api.AccessRequest{Sources: "closed"}, err: catalog.ErrInvalid},
	} {
		r.cfg.LocalOnly = func() bool { return tt.localOnly }
		if got, err := r.ChangedAccess(tt.old, tt.request); !errors.Is(err, tt.err) || err == nil && got != tt.want {
			t.Errorf("%+v: ChangedAccess = %+v, %v", tt, got, err)
		}
	}
}

func TestCreateToken(t *testing.T) {
	r := newRegistry(clustertest.New(t))
	for _, req := range []api.TokenRequest{
		{Label: " ", Role: catalog.RoleReader}, {Label: "x", Role: "root"}, {Label: "x", Role: catalog.RolePusher, Debugger: true},
		{Label: "x", Role: catalog.RoleReader, Lifetime: -1}, {Label: "x", Role: catalog.RoleReader, Lifetime: 1 << 62},
	} {
		_, err := r.CreateToken(t.Context(), req)
		wantError(t, fmt.Sprintf("%+v", req), err, catalog.ErrInvalid)
	}
	for kind, req := range map[access.Kind]api.TokenRequest{
		access.API:      {Label: "a", Role: catalog.RoleReader},
		access.Debugger: {Label: "b", Role: catalog.RoleReader, Debugger: true, Products: []string{"app"}, NoSources: true, Lifetime: dayMillis},
	} {
		secret := createToken(t, r, req).Secret
		row, err := r.Token(access.Hash(secret))
		hasLimits := row.Debugger == req.Debugger && row.NoSources == req.NoSources && slices.Equal(row.Products, req.Products)
		if err != nil || !strings.HasPrefix(secret, string(kind)) || !hasLimits || row.Expired(time.Now().Add(25*time.Hour)) != (req.Lifetime > 0) {
			t.Errorf("%+v: token = %+v, %v", req, row, err)
		}
	}
}

func TestRevokeAllOrNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry(clustertest.New(t))
		create := func(label string, lifetime int64) api.TokenResponse {
			return createToken(t, r, api.TokenRequest{Label: label, Role: catalog.RoleOperator, Lifetime: lifetime})
		}
		admin, first, second, renewed := create("admin", 0), create("ci", 0), create("ci", 0), create("nightly", 0)
		outdated, lapsed := create("nightly", 1000), create("lapsed", 1000)
		time.Sleep(time.Minute)
		for _, tt := range []struct {
			request api.RevokeRequest
			want    error
		}{
			{api.RevokeRequest{}, catalog.ErrInvalid},
			{api.RevokeRequest{Tokens: slices.Repeat([]string{"admin"}, tokensAtOnce+1)}, catalog.ErrInvalid},
			{api.RevokeRequest{Tokens: []string{"admin"}, Owner: "ann"}, catalog.ErrInvalid},
			{api.RevokeRequest{Tokens: []string{"admin", "ci"}}, catalog.ErrConflict},
			{api.RevokeRequest{Tokens: []string{"admin", "nobody"}}, catalog.ErrNotFound},
		} {
			_, err := r.RevokeTokens(t.Context(), tt.request)
			wantError(t, fmt.Sprintf("%.40v", tt.request), err, tt.want)
		}
		got, err := r.RevokeTokens(t.Context(), api.RevokeRequest{Tokens: []string{strings.ToUpper(first.ID), "nightly", "lapsed"}})
		if err != nil || got.Operators != 2 {
			t.Errorf("RevokeTokens = %+v, %v, want two operators left", got, err)
		}
		for secret, stays := range map[string]bool{admin.Secret: true, second.Secret: true, outdated.Secret: true, first.Secret: false, renewed.Secret: false, lapsed.Secret: false} {
			_, err := r.Token(access.Hash(secret))
			if _, isRevoked := errors.AsType[*catalog.RevokedError](err); isRevoked == stays {
				t.Errorf("Token = %v, want it to stay: %t", err, stays)
			}
		}
	})
}

func TestChangesReachAllMembers(t *testing.T) {
	c := clustertest.New(t)
	r := newRegistry(c)
	var awaited uint64
	r.cfg.AwaitAll = func(_ context.Context, index uint64) { awaited = index }
	want := func(what string, err error) {
		t.Helper()
		if err != nil || awaited != c.FSM.AppliedIndex() {
			t.Errorf("%s = %v after waiting for index %d, want %d", what, err, awaited, c.FSM.AppliedIndex())
		}
	}
	_, err := r.CreateToken(t.Context(), api.TokenRequest{Label: "admin", Role: catalog.RoleOperator})
	want("CreateToken", err)
	_, err = r.SetAccess(t.Context(), api.AccessRequest{API: api.AccessToken})
	want("SetAccess", err)
	_, err = r.RevokeTokens(t.Context(), api.RevokeRequest{Tokens: []string{"admin"}})
	want("RevokeTokens", err)
}

func TestTokensWithoutLeader(t *testing.T) {
	c := clustertest.New(t)
	r := newRegistry(c)
	known := createToken(t, r, api.TokenRequest{Label: "admin", Role: catalog.RoleOperator})
	b := Browsers{Tokens: r, Cluster: c.FSM.ClusterID}
	cookie, _ := b.BeginSession(known.Secret, time.Time{})
	newCookie, _ := b.BeginSession(access.NewSecret(access.API), time.Time{})
	c.Err = catalog.ErrUnavailable
	if !isValid(r, known.Secret) {
		t.Error("a known token needs a leader")
	}
	wantSession(t, b, "a known token's session", cookie, nil)
	wantSession(t, b, "the session of a token that may be new", newCookie, catalog.ErrUnavailable)
	_, err := r.Token(catalog.Digest{1})
	wantError(t, "a token that may be new", err, catalog.ErrUnavailable)
	_, err = r.ListTokens(t.Context())
	wantError(t, "a list that may be outdated", err, catalog.ErrUnavailable)

	r.cfg.Joined = func() error { return catalog.ErrUnavailable }
	row, err := r.Token(access.Hash(known.Secret))
	if session := wantSession(t, b, "a session without a cluster", cookie, nil); err != nil || !row.Hash.IsZero() || session.Secret != "" {
		t.Errorf("without a cluster: token = %+v, %v, session = %+v, want the zero values", row, err, session)
	}
}

// TestJoiningNodeRefusesRequests expects that a node doesn't take its empty catalog for that of an open cluster.
func TestJoiningNodeRefusesRequests(t *testing.T) {
	c := clustertest.New(t)
	c.Apply(raftfsm.ChangeSettings{Access: &catalog.Access{API: true}})
	var excluded error
	joined := catalog.ErrUnavailable
	g := &Gate{Registry: newRegistry(c), Self: "new", Excluded: func() error { return excluded }}
	g.cfg.Joined = func() error { return joined }
	want := func(when string, want error) {
		t.Helper()
		a, err := g.Access()
		if wantError(t, when, err, want); err == nil && !a.API {
			t.Errorf("%s: access = %+v, want that of the catalog", when, a)
		}
	}
	want("without a cluster", nil)
	joined = nil
	want("before its row has arrived", catalog.ErrUnavailable)
	excluded = api.ErrWrongServer
	want("when the members refuse it", api.ErrWrongServer)
	before := g.Version()
	c.Apply(raftfsm.PutMember{Member: catalog.Member{ID: "new", Name: "new", PeerAddr: "z:1", HTTPAddr: "z:2", GossipAddr: "z:3"}})
	want("as a member", nil)
	c.Apply(raftfsm.RemoveMember{ID: "new"})
	want("after it has left", nil)
	if g.Version() == before {
		t.Error("the version has not changed, so revoked tokens stay cached")
	}
}

func TestTokenScope(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		r := newRegistry(c)
		createToken(t, r, api.TokenRequest{Label: "ci", Role: catalog.RolePushOnly, Products: []string{"app"}, Lifetime: hourMillis})
		for _, closed := range []bool{false, true} {
			c.Apply(raftfsm.ChangeSettings{Access: &catalog.Access{Sources: closed}})
			if scope, err := r.TokenScope(t.Context(), "ci"); err != nil || scope.NoSources != closed || !scope.Products.Excludes("tool") {
				t.Errorf("closed sources: %t: scope = %+v, %v", closed, scope, err)
			}
		}
		time.Sleep(2 * time.Hour)
		for name, want := range map[string]error{"ci": catalog.ErrConflict, "nobody": catalog.ErrInvalid} {
			_, err := r.TokenScope(t.Context(), name)
			wantError(t, name, err, want)
		}
	})
}

func TestLocksOut(t *testing.T) {
	type rules = map[string]catalog.JobRule
	operator, other := catalog.JobRule{Grant: catalog.Grant{Role: catalog.RoleOperator}}, catalog.JobRule{Grant: reader(false)}
	old, now := rules{"a": operator, "b": operator, "c": other}, time.Now()
	oldLogin := func(label string, life time.Duration) catalog.Token {
		return catalog.Token{Label: label, Created: now, Expires: now.Add(life)}
	}
	for i, tt := range []struct {
		token catalog.Token
		next  rules
		want  bool
	}{
		{catalog.Token{LoginRules: []string{"a"}}, rules{"b": operator}, true},
		{catalog.Token{LoginRules: []string{"a", "c"}}, rules{"c": other}, true},
		{catalog.Token{LoginRules: []string{"a", "b"}}, rules{"b": operator}, false},
		{catalog.Token{LoginRules: []string{"c"}}, nil, false},
		{oldLogin(jobLabel, time.Hour), rules{"b": operator}, true},
		{oldLogin(catalog.LoginLabel, time.Hour), rules{"b": operator}, true},
		{oldLogin(jobLabel, time.Hour), old, false},
		{oldLogin(jobLabel, 2*time.Hour), nil, false},
		{oldLogin("admin", time.Hour), nil, false},
		{catalog.Token{Label: jobLabel}, nil, false},
	} {
		if got := LocksOut(tt.token, old, tt.next); got != tt.want {
			t.Errorf("case %d: LocksOut = %t, want %t", i, got, tt.want)
		}
	}
}
