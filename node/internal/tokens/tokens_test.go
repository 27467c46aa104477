package tokens

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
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

// newRegistry returns the Registry of a node that leads.
func newRegistry(c *clustertest.Cluster) *Registry {
	return New(Config{
		Catalog: c.FSM, Cluster: c, Logger: slog.New(slog.DiscardHandler),
		Joined: func() error { return nil }, Leads: func() bool { return true }, AwaitAll: func(context.Context, uint64) {},
	})
}

// TestUsed expects that every node shows when a token was used on another node, after that node has stored the use.
func TestUsed(t *testing.T) {
	c := clustertest.New(t)
	a, b := newRegistry(c), newRegistry(c)
	created, err := a.CreateToken(t.Context(), api.TokenRequest{Label: "ci", Role: catalog.RolePusher})
	if err != nil {
		t.Fatal(err)
	}
	used := func(r *Registry) time.Time {
		t.Helper()
		list, err := r.ListTokens(t.Context())
		if err != nil || len(list.Tokens) != 1 {
			t.Fatalf("ListTokens = %+v, %v, want one", list, err)
		}
		return list.Tokens[0].Used
	}
	if _, err := a.Token(access.Hash(created.Secret)); err != nil {
		t.Fatal(err)
	}
	if used(a).IsZero() || !used(b).IsZero() {
		t.Errorf("used at %v, on the other node %v, want only this one to know", used(a), used(b))
	}
	if err := a.storeUses(t.Context()); err != nil || used(b).IsZero() || len(a.uses.all()) > 0 {
		t.Errorf("storeUses = %v, used on the other node at %v, %d uses left, want it known there and none left", err, used(b), len(a.uses.all()))
	}
}

// TestExpiredTokens expects that expired tokens are listed for a while, so that people can see why a build is refused.
func TestExpiredTokens(t *testing.T) {
	c := clustertest.New(t)
	r := newRegistry(c)
	ctx, now := t.Context(), time.Now().UTC()
	const day = 24 * time.Hour
	for label, at := range map[string][2]time.Duration{ // how long ago the token was created, and has expired
		"old": {100 * day, 31 * day}, "recent": {100 * day, 29 * day}, "old job": {3 * time.Hour, 2 * time.Hour}, "recent job": {90 * time.Minute, 30 * time.Minute},
	} {
		tok := catalog.Token{Hash: access.Hash(label), Label: label, Grant: catalog.Grant{Role: catalog.RoleOperator}, Created: now.Add(-at[0]), Expires: now.Add(-at[1])}
		c.Apply(raftfsm.PutToken{Token: tok})
	}
	if err := r.removeExpired(ctx); err != nil {
		t.Fatal(err)
	}
	left, err := c.FSM.Tokens()
	if labels := labelsOf(left); err != nil || !slices.Equal(labels, []string{"recent", "recent job"}) {
		t.Errorf("tokens after the upkeep = %q, %v", labels, err)
	}
	list, err := r.ListTokens(ctx)
	if err != nil || len(list.Tokens) != 1 || !list.Tokens[0].Expired {
		t.Errorf("list = %+v, %v, want the expired token that is not of a job", list, err)
	}
	if _, err := r.SetAccess(ctx, api.AccessRequest{API: api.AccessToken}); !errors.Is(err, catalog.ErrConflict) {
		t.Errorf("close the API with an expired token = %v, want ErrConflict", err)
	}
}

// TestOnlyLeaderRemovesExpiredTokens also expects that every node stores the uses of tokens.
func TestOnlyLeaderRemovesExpiredTokens(t *testing.T) {
	for leads, want := range map[bool][]string{false: {"expired", "valid"}, true: {"valid"}} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t)
			r := newRegistry(c)
			r.cfg.Leads = func() bool { return leads }
			createToken(t, r, api.TokenRequest{Label: "expired", Role: catalog.RoleReader, Lifetime: (24 * time.Hour).Milliseconds()})
			valid := access.Hash(createToken(t, r, api.TokenRequest{Label: "valid", Role: catalog.RoleReader}).Secret)
			time.Sleep(2 * tokenKept)
			if _, err := r.Token(valid); err != nil {
				t.Fatal(err)
			}

			ctx, cancel := context.WithTimeout(t.Context(), upkeepEvery+time.Minute)
			defer cancel()
			if err := r.Run(ctx); err != nil {
				t.Fatal(err)
			}
			left, err := c.FSM.Tokens()
			if labels := labelsOf(left); err != nil || !slices.Equal(labels, want) {
				t.Errorf("leader: %t: tokens after the upkeep = %q, %v, want %q", leads, labels, err, want)
			}
			if stored, err := c.FSM.Token(valid); err != nil || stored.Used.IsZero() {
				t.Errorf("leader: %t: the catalog has no use of the valid token: %v", leads, err)
			}
		})
	}
}

func labelsOf(tokens []catalog.Token) (labels []string) {
	for _, t := range tokens {
		labels = append(labels, t.Label)
	}
	slices.Sort(labels)
	return labels
}

// TestUses expects that a use is not lost while earlier uses are being stored, and that the number of stored uses is
// limited.
func TestUses(t *testing.T) {
	var u uses
	now := time.Now()
	u.record(catalog.Digest{1}, now)
	u.record(catalog.Digest{2}, now)
	stored := u.all()
	u.record(catalog.Digest{2}, now.Add(time.Second))
	u.removeStored(stored)
	if !u.last(catalog.Digest{1}).IsZero() || !u.last(catalog.Digest{2}).Equal(now.Add(time.Second)) {
		t.Errorf("uses after they were stored = %v", u.all())
	}
	for i := range raftfsm.MaxTokens + 10 {
		u.record(catalog.Digest{3, byte(i), byte(i >> 8), byte(i >> 16)}, now)
	}
	if k := len(u.all()); k != raftfsm.MaxTokens {
		t.Errorf("%d uses are held, want %d", k, raftfsm.MaxTokens)
	}
}

func TestJobTokens(t *testing.T) {
	var j jobTokens
	for i := range jobTokensMinute {
		if err := j.countNew(); err != nil {
			t.Fatal(err)
		}
		j.add(fmt.Sprint(i), api.TokenResponse{Token: api.Token{Expires: time.Now().Add(jobTokenReuse - time.Second)}})
	}
	if err := j.countNew(); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("one token too many = %v, want ErrUnavailable", err)
	}
	if _, found := j.find("0"); found || len(j.tokens) != 1 {
		t.Errorf("%d tokens kept, want only the last of those that expire soon", len(j.tokens))
	}
	for job, want := range map[string]string{
		"": "CI job", "acme/app run 7": "CI job acme/app run 7", "a\x00b c": "CI job", "a \n b": "CI job a b", "a " + strings.Repeat("x", 200): "CI job a",
	} {
		if got := shorten("CI job", job); got != want {
			t.Errorf("shorten(%q) = %q, want %q", job, got, want)
		}
	}
}

// TestSecretPrefix checks the prefix by which a node decides whether a secret may appear in a URL or over plain HTTP.
func TestSecretPrefix(t *testing.T) {
	r := newRegistry(clustertest.New(t))
	for debugger, prefix := range map[bool]string{false: string(access.API), true: string(access.Debugger)} {
		created, err := r.CreateToken(t.Context(), api.TokenRequest{Label: fmt.Sprint("debugger ", debugger), Role: catalog.RoleReader, Debugger: debugger})
		if err != nil || !strings.HasPrefix(created.Secret, prefix) {
			t.Errorf("CreateToken = %+v, %v, want a secret that starts with %s", created, err, prefix)
		}
	}
}
