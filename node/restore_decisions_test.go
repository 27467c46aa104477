package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/offline"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

func (n *testNode) newToken(label string) api.TokenResponse {
	n.t.Helper()
	token, err := n.tokenRegistry.CreateToken(n.t.Context(), api.TokenRequest{Label: label, Role: catalog.RolePusher})
	if err != nil {
		n.t.Fatal(err)
	}
	return token
}

func (n *testNode) acceptsToken(token api.TokenResponse) bool {
	found, err := n.tokenRegistry.Token(access.Hash(token.Secret))
	return err == nil && !found.Hash.IsZero()
}

func (n *testNode) commitAll(commands ...raftfsm.Command) {
	n.t.Helper()
	for _, cmd := range commands {
		if _, err := n.leader.Propose(n.t.Context(), cmd); err != nil {
			n.t.Fatal(err)
		}
	}
}

// restoreWithBlobs returns a stopped node with a backup file and the blobs of n.
func (n *testNode) restoreWithBlobs(file string) (*testNode, api.RestoreResult) {
	n.t.Helper()
	fresh := newTestNode(n.t, "restored")
	fresh.cfg.firstLevel = n.cfg.firstLevel
	r, err := offline.Restore(n.t.Context(), api.RestoreRequest{Source: file, DataDir: fresh.cfg.DataDir, Blobs: []string{n.cfg.DataDir}}, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	return fresh, r
}

func idsOfNames(names []catalog.PackageName) (ids []catalog.PackageID) {
	for _, name := range names {
		ids = append(ids, name.ID)
	}
	return ids
}

func TestPurgeAfterRestore(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "n1")
		n.cfg.firstLevel = raftfsm.PreviousFeature
		n.start()
		awaitHealthy(t, n)
		secret, shared, uploaded := breakpad(1, 200<<10), breakpad(2, 200), breakpad(3, 200)
		id, other := n.pushBuild("1", nil, secret, shared), n.pushBuild("2", nil, shared)
		file := filepath.Join(t.TempDir(), "symkeep.bak")
		n.saveBackup(file)
		n.halt()

		fresh, _ := n.restoreWithBlobs(file)
		fresh.start()
		awaitHealthyBut(t, fresh)
		fresh.fillCaches(secret)
		time.Sleep(time.Minute) // a node that has just started scans its caches anyway
		fresh.commitAll(raftfsm.DeletePackage{Package: fresh.pushBuild("3", nil, uploaded)})
		fresh.pass(schema.KeepTrashed * time.Millisecond / 4)
		plan, err := fresh.c.PlanPackages(t.Context(), api.PlanRequest{Change: api.ChangePurge, Packages: []catalog.PackageID{id}})
		if err != nil || plan.Frozen != 0 || plan.SharedFiles != 1 || !slices.Equal(idsOfNames(plan.Remaining[0].Packages), []catalog.PackageID{other}) {
			t.Fatalf("plan = %+v, %v, want no delay, and one file that stays in %s", plan, err, other)
		}
		if err := fresh.c.Purge(t.Context(), id, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		isSecret := func(path string) bool {
			return strings.Contains(path, secret.digest().String()) || strings.HasPrefix(path, "indexes/")
		}
		eventually(t, time.Minute, func() bool { return !slices.ContainsFunc(fresh.copies(), isSecret) }, func() string { return fmt.Sprint("copies: ", fresh.copies()) })
		if fresh.fsm.FrozenFor() == 0 || !fresh.blobs.Has(uploaded.digest()) {
			t.Errorf("frozen for %d ms, the deleted package has its blob: %t; want both", fresh.fsm.FrozenFor(), fresh.blobs.Has(uploaded.digest()))
		}
		fresh.serves(shared)
		fresh.pushBuild("4", nil, secret)
		time.Sleep(time.Minute)
		fresh.serves(secret)
	})
}

// TestRepairKeepsRevocations rebuilds a single server's catalog from an old copy of its Raft log.
func TestRepairKeepsRevocations(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		leaked, stays := n.newToken("leaked"), n.newToken("stays")
		n.stay()
		n.halt()
		logFile := filepath.Join(n.raftDir(), "raft.db")
		oldLog, err := os.ReadFile(logFile)
		if err != nil {
			t.Fatal(err)
		}
		n.start()
		awaitHealthy(t, n)
		if _, err := n.c.RevokeTokens(t.Context(), api.RevokeRequest{Tokens: []string{leaked.ID}}); err != nil {
			t.Fatal(err)
		}
		n.halt()
		n.damage("fsm.db", false)
		if err := errors.Join(os.WriteFile(logFile, oldLog, 0o600), os.RemoveAll(filepath.Join(n.raftDir(), "snapshots"))); err != nil {
			t.Fatal(err)
		}
		r, err := offline.Fsck(t.Context(), offline.FsckConfig{DataDir: n.cfg.DataDir, Repair: true})
		if err != nil || !r.OK || strings.Contains(r.Problems[0].Outcome, "nothing") {
			t.Fatalf("Fsck = %+v, %v, want a repair that doesn't claim to have lost nothing", r, err)
		}
		n.start()
		if n.acceptsToken(leaked) {
			t.Error("the revoked token works right after the start")
		}
		awaitHealthy(t, n)
		list, err := n.tokenRegistry.ListTokens(t.Context())
		if err != nil || len(list.Tokens) != 1 || n.acceptsToken(leaked) || !n.acceptsToken(stays) {
			t.Errorf("tokens = %+v, %v, want only the one that was not revoked", list.Tokens, err)
		}
	})
}

func TestPurgeNamesOnlyReadablePackages(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, f := startCluster(t, 1)[0], breakpad(1, 200)
		purged, twin := n.pushBuild("1", nil, f), n.pushBuild("2", nil, f)
		n.finish(n.openAs(api.OpenRequest{IdempotencyKey: "hidden", Product: "hidden", Version: "1"}, f), f)
		ctx := access.WithCaller(t.Context(), access.Caller{Token: catalog.Token{Grant: catalog.Grant{Role: catalog.RolePusher, Products: []string{"app"}}}})
		ctx = access.WithScope(ctx, catalog.Scope{Products: []string{"app"}})
		plan, err := n.packageTable.PlanPackages(ctx, api.PlanRequest{Change: api.ChangePurge, Packages: []catalog.PackageID{purged}})
		if err != nil || len(plan.Remaining) != 1 || !plan.Remaining[0].More || !slices.Equal(idsOfNames(plan.Remaining[0].Packages), []catalog.PackageID{twin}) {
			t.Errorf("remaining files = %+v, %v, want one in %s and in a package without a name", plan.Remaining, err, twin)
		}
	})
}
