package tokens

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// restartWith returns the Registry of a node that starts with these entries in a rotated audit log, each after a corrupt line.
func restartWith(t *testing.T, c *clustertest.Cluster, entries ...audit.Entry) *Registry {
	t.Helper()
	var lines []byte
	for _, e := range entries {
		line, _ := json.Marshal(e)
		lines = slices.Concat(lines, []byte("{\"revoked_tokens\n\x00\x00"), line, []byte("\n"))
	}
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(path, "n1", slog.New(slog.DiscardHandler))
	if err := errors.Join(err, os.WriteFile(path+".2", lines, 0o600)); err != nil {
		t.Fatal(err)
	}
	cfg := newRegistry(c).cfg
	cfg.Audit = log
	return New(cfg)
}

func TestLostRevocations(t *testing.T) {
	c := clustertest.NewAt(t, raftfsm.PreviousFeature)
	tokens := map[string]api.TokenResponse{}
	for _, label := range []string{"listed", "described (old)", "imitated", "failed"} {
		created, err := newRegistry(c).CreateToken(t.Context(), api.TokenRequest{Label: label, Role: catalog.RolePusher})
		if err != nil {
			t.Fatal(err)
		}
		tokens[label] = created
	}
	describe := func(label string) string { return "revoked the token " + label + " (" + tokens[label].ID + ")" }
	r := restartWith(t, c,
		audit.Entry{Outcome: audit.Done, Revocations: audit.Revocations{RevokedTokens: []string{tokens["listed"].ID}}},
		audit.Entry{Outcome: audit.Done, Action: actionRevoke, Change: "revoked the token x (" + tokens["imitated"].ID + ") (0123456789ab), and " + describe("described (old)")},
		audit.Entry{Outcome: audit.Refused, Action: actionRevoke, Change: describe("failed")},
	)
	c.Err = catalog.ErrUnavailable
	for label, token := range tokens {
		_, err := r.Token(access.Hash(token.Secret))
		if works := label == "imitated" || label == "failed"; (err == nil) != works {
			t.Errorf("without a leader, Token(%s) = %v, want it to work: %t", label, err, works)
		}
	}
	c.Err = nil
	r.awaitRevocations(t.Context())
	if left, err := c.FSM.Tokens(); err != nil || len(left) != 2 {
		t.Errorf("the catalog has the tokens %+v, %v, want two", left, err)
	}
}

func TestLostRuleRemovals(t *testing.T) {
	c := clustertest.NewAt(t, raftfsm.PreviousFeature)
	created := time.Now().UTC()
	rule := catalog.JobRule{Issuer: "https://ci.example", Audience: "symkeep", Claims: map[string]string{"project": "1"}, Grant: catalog.Grant{Role: catalog.RoleReader}, Created: created}
	for _, id := range []string{"removed", "added-again", "newer"} {
		c.Apply(raftfsm.PutJobRule{ID: id, Rule: rule})
	}
	entries := []audit.Entry{
		{Time: created, Outcome: audit.Done, Action: actionRemoveRule, Object: "removed"},
		{Time: created, Outcome: audit.Done, Action: actionRemoveRule, Object: "added-again"},
		{Time: created, Outcome: audit.Done, Action: actionAddRule, Object: "added-again"},
		{Time: created.Add(-time.Minute), Outcome: audit.Done, Action: actionRemoveRule, Object: "newer"},
	}
	wantRules := func(want ...string) {
		t.Helper()
		restartWith(t, c, entries...).awaitRevocations(t.Context())
		rules, err := c.FSM.JobRules()
		if got := slices.Sorted(maps.Keys(rules)); err != nil || !slices.Equal(got, want) {
			t.Errorf("with %d members, the rules are %q, %v, want %q", c.FSM.MemberCount(), got, err, want)
		}
	}
	wantRules("added-again", "newer", "removed")
	c.Apply(raftfsm.RemoveMember{ID: clustertest.Away})
	wantRules("added-again", "newer")
}

// TestRevocationsAreRepeatedWithoutRequest expects that the other members learn of a lost revocation as soon as there is a leader.
func TestRevocationsAreRepeatedWithoutRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		token := createToken(t, newRegistry(c), api.TokenRequest{Label: "leaked", Role: catalog.RoleReader})
		var revocation audit.Entry
		revocation.RevokedTokens = []string{token.ID}
		r, elected := restartWith(t, c, revocation), time.Now().Add(5*time.Second)
		r.cfg.Joined = func() error {
			if time.Now().Before(elected) {
				return catalog.ErrUnavailable
			}
			return nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := r.Run(ctx); err != nil || isValid(newRegistry(c), token.Secret) {
			t.Errorf("Run = %v, want that the catalog has lost the token", err)
		}
	})
}
