package raftfsm_test

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// TestTokens follows tokens from their first command to the last.
func TestTokens(t *testing.T) {
	w := newCluster(t)
	if all, err := w.fsm.Tokens(); len(all) > 0 || err != nil {
		t.Errorf("Tokens below the level = %v, %v", all, err)
	}
	if _, err := w.fsm.Token(dig(1)); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("Token below the level = %v", err)
	}
	w.ok(raftfsm.RaiseFeature{Level: levelAccess})
	w.ok(raftfsm.PutToken{Token: token(1)})
	w.ok(raftfsm.PutToken{Token: token(1)}) // repeated, because the answer was lost
	w.ok(raftfsm.PutToken{Token: token(2)})

	stronger := token(1)
	stronger.Role, stronger.Products = catalog.RoleOperator, nil
	w.refuse(raftfsm.PutToken{Token: stronger}, catalog.ErrConflict)
	for name, edit := range map[string]func(*catalog.Token){
		"no hash":              func(tk *catalog.Token) { tk.Hash = catalog.Digest{} },
		"unknown role":         func(tk *catalog.Token) { tk.Role = "root" },
		"limited operator":     func(tk *catalog.Token) { tk.Role = catalog.RoleOperator },
		"debugger that pushes": func(tk *catalog.Token) { tk.Debugger = true },
		"empty product":        func(tk *catalog.Token) { tk.Products = []string{""} },
		"control character":    func(tk *catalog.Token) { tk.Label = "a\x00" },
	} {
		bad := token(3)
		edit(&bad)
		if r := w.refuse(raftfsm.PutToken{Token: bad}, catalog.ErrInvalid); r.Index == 0 {
			t.Errorf("%s: %+v", name, r)
		}
	}

	later := at.Add(time.Hour)
	w.ok(raftfsm.MarkTokensUsed{Used: map[catalog.Digest]time.Time{dig(1): later, dig(9): later}})
	w.ok(raftfsm.MarkTokensUsed{Used: map[catalog.Digest]time.Time{dig(1): at}})
	if got, err := w.fsm.Token(dig(1)); err != nil || !got.Used.Equal(later) || !got.MayChange("app") || got.MayChange("other") {
		t.Errorf("Token = %+v, %v, want one of a pusher of app, used at %v", got, err, later)
	}
	w.ok(raftfsm.RevokeTokens{Hashes: []catalog.Digest{dig(1), dig(9)}})
	if _, err := w.fsm.Token(dig(1)); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("revoked token = %v, want an ErrNotFound", err)
	}
	if all, err := w.fsm.Tokens(); len(all) != 1 || err != nil || all[0].Hash != dig(2) {
		t.Errorf("Tokens = %v, %v, want the second", all, err)
	}
	w.check()
}

// TestJobRules stores, replaces and removes rules for CI jobs.
func TestJobRules(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: levelAccess})
	w.ok(raftfsm.PutJobRule{ID: "a", Rule: jobRule})
	other := jobRule
	other.Claims = map[string]string{"project_id": "7"}
	w.ok(raftfsm.PutJobRule{ID: "a", Rule: other})
	if rules, err := w.fsm.JobRules(); err != nil || len(rules) != 1 || rules["a"].Claims["project_id"] != "7" {
		t.Errorf("JobRules = %v, %v", rules, err)
	}
	for name, edit := range map[string]func(*catalog.JobRule){
		"no claim":           func(r *catalog.JobRule) { r.Claims = nil },
		"empty claim":        func(r *catalog.JobRule) { r.Claims = map[string]string{"sub": ""} },
		"issuer with a user": func(r *catalog.JobRule) { r.Issuer = "https://a:b@ci.example.org" },
		"issuer is a file":   func(r *catalog.JobRule) { r.Issuer = "file:///etc/passwd" },
		"no audience":        func(r *catalog.JobRule) { r.Audience = "" },
	} {
		bad := jobRule
		edit(&bad)
		if r := w.refuse(raftfsm.PutJobRule{ID: "b", Rule: bad}, catalog.ErrInvalid); r.Index == 0 {
			t.Errorf("%s: %+v", name, r)
		}
	}
	w.ok(raftfsm.RemoveJobRule{ID: "a"})
	w.refuse(raftfsm.RemoveJobRule{ID: "a"}, catalog.ErrNotFound)
	w.check()
}

// TestOrigin checks that the catalog stores the origin of packages, and which requests need a token.
func TestOrigin(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: levelAccess})
	o := open(1)
	o.Origin = &catalog.Origin{Token: "000000000001", Label: "nightly", User: "ci", Host: "build7"}
	w.ok(o)
	p, err := w.fsm.Package(pkg(1))
	if err != nil || p.Origin == nil || p.Origin.String() != "nightly (token 000000000001), ci@build7" {
		t.Errorf("origin = %+v, %v", p.Origin, err)
	}
	w.ok(raftfsm.ChangeSettings{Access: &catalog.Access{API: true}})
	if got := w.fsm.Settings().Access; got != (catalog.Access{API: true}) {
		t.Errorf("access = %+v", got)
	}
	w.check()
}

// TestNoticeTold checks that a notice stores which recipients already have the mail.
func TestNoticeTold(t *testing.T) {
	w := newCluster(t)
	w.good(1, 1, 5, key("a.pdb", 1))
	list, err := w.fsm.Notices(catalog.NoticePending, 1)
	if err != nil || len(list) != 1 {
		t.Fatalf("Notices = %+v, %v, want one", list, err)
	}
	told := raftfsm.MarkNotice{Seq: list[0].Seq, State: catalog.NoticePending, Attempts: 1, Told: []string{"a@example.com"}}
	w.ok(raftfsm.RaiseFeature{Level: levelAccess})
	w.ok(told)
	if due, err := w.fsm.DueNotices(1, nil); err != nil || len(due) != 1 || len(due[0].Told) != 1 || due[0].Told[0] != "a@example.com" {
		t.Errorf("DueNotices = %+v, %v, want one that a@example.com has", due, err)
	}
	w.check()
}

// TestURL checks that the catalog stores the address of the cluster, and refuses addresses that are dangerous
// in a shell command.
func TestURL(t *testing.T) {
	w := newCluster(t)
	set := func(url string) raftfsm.Command { return raftfsm.ChangeSettings{URL: &url} }
	w.ok(raftfsm.RaiseFeature{Level: levelAccess})
	for _, url := range []string{"https://symbols.example.org", "http://[::1]:8480/symkeep", ""} {
		w.ok(set(url))
		if got := w.fsm.Settings().URL; got != url {
			t.Errorf("address = %q, want %q", got, url)
		}
	}
	for _, url := range []string{"symbols:8480", "ftp://a", "https://", "https://ann:pw@a", "https://a?b", "https://a/$(id)", "https://a;id", "https://a b", "https://a\n"} {
		w.refuse(set(url), catalog.ErrInvalid)
	}
	w.check()
}

var sampleUpdateOwner = raftfsm.UpdateTokenOwner{Hash: dig(1), Owner: catalog.TokenOwner{ID: "1", Name: "ann", Rules: []string{"a"}, OtherNames: []string{"ann@example.org"}}}

// TestRevokedLabels revokes more tokens than the catalog remembers, most of them sessions.
func TestRevokedLabels(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: raftfsm.PreviousFeature})
	w.ok(raftfsm.PutToken{Token: token(1)})
	first := raftfsm.RevokeTokens{Hashes: []catalog.Digest{dig(1)}, KeepLabels: true}
	w.refuse(sampleUpdateOwner, catalog.ErrConflict) // the token has no owner
	w.ok(first)
	const count, perCommand = 5000, 1000
	for start := 2; start < 2+count; start += perCommand {
		revoke := raftfsm.RevokeTokens{KeepLabels: true}
		var entries []*raft.Log
		for n := start; n < start+perCommand; n++ {
			session := token(n)
			session.Owner = &catalog.TokenOwner{ID: "1", Name: "ann"}
			entries = append(entries, w.entry(raftfsm.PutToken{Token: session}))
			revoke.Hashes = append(revoke.Hashes, session.Hash)
		}
		w.fsm.ApplyBatch(entries)
		w.ok(revoke)
	}
	remembered := map[int]bool{}
	for n := 1; n < 2+count; n++ {
		_, err := w.fsm.Token(dig(n))
		if revoked, ok := errors.AsType[*catalog.RevokedError](err); ok && revoked.Label == "nightly" && errors.Is(err, catalog.ErrNotFound) {
			remembered[n] = true
		}
	}
	if len(remembered) != 4500 || !remembered[1] || !remembered[1+count] {
		t.Errorf("%d tokens are remembered, the stored one: %t, the newest session: %t; want 4500 with both", len(remembered), remembered[1], remembered[1+count])
	}
	w.check()
}
