package node

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/upgrade"
	"symkeep/raftfsm"
)

// The tests with the data and the executable of real releases are in e2e.

// startLegacyNode founds a cluster whose leader stops short of the raise, so that its catalog stays a legacy one.
func startLegacyNode(t *testing.T) *testNode {
	n := newTestNode(t, "old")
	n.cfg.firstLevel = raftfsm.PreviousFeature - 1
	n.start()
	leaderOf(t, n)
	return n
}

func TestLegacyCatalogOnlyRunsRaft(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startLegacyNode(t)
		const missingKey = "/app.pdb/0123456789ABCDEF0123456789ABCDEF1/app.pdb"
		time.Sleep(time.Minute)
		for path, want := range map[string]int{
			"/livez":               http.StatusOK,
			"/readyz":              http.StatusServiceUnavailable,
			"/readyz?for=ingest":   http.StatusServiceUnavailable,
			"/readyz?for=rollout":  http.StatusServiceUnavailable,
			"/api/v1/packages":     http.StatusServiceUnavailable,
			"/api/v1/packages/01J": http.StatusServiceUnavailable,
			missingKey:             0, // a reset
		} {
			status, body := n.get(path)
			explains := status != http.StatusServiceUnavailable || strings.Contains(string(body), "from feature level 19")
			if status != want || !explains {
				t.Errorf("GET %s = %d %q, want %d and the reason", path, status, body, want)
			}
		}
		wantError(t, "a worker's command", n.leader.ProposeHere(raftfsm.Sweep{Limit: 1}), catalog.ErrUnavailable)
		if n.reporter.RolloutProbe().Passed() {
			t.Error("the rollout probe has run")
		}

		n.halt()
		n.cfg.firstLevel = 0
		n.start()
		awaitHealthy(t, n)
		if level := n.fsm.FeatureLevel(); level != raftfsm.MaxFeature {
			t.Errorf("feature level = %d, want %d", level, raftfsm.MaxFeature)
		}
		if status, _ := n.get(missingKey); status != http.StatusNotFound {
			t.Errorf("a missing key after the raise = %d, want 404", status)
		}
		if log := n.log.tail(1 << 20); !strings.Contains(log, "cannot be undone") {
			t.Error("the log doesn't say that the upgrade cannot be undone")
		}
	})
}

func TestJoiningLegacyClusterIsRefused(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		old, joiner := startLegacyNode(t), newTestNode(t, "new")
		joiner.cfg.Join = []string{old.gossip.Addr()}
		joiner.start()
		if err := joiner.ends(time.Minute); !errors.Is(err, upgrade.ErrMixing) || !strings.Contains(errmsg.Line(err), "at level 19; stop all nodes") {
			t.Errorf("Run = %v, want the refusal to mix, with its remedy", err)
		}
		if members, cluster := old.fsm.MemberCount(), joiner.ClusterID(); members != 1 || cluster != "" {
			t.Errorf("the cluster has %d members, and the new node is in cluster %q, want that it has not joined", members, cluster)
		}
	})
}

func TestRaiseNeedsDiskSpace(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startLegacyNode(t)
		n.halt()
		before := digestsOfFiles(t, n.cfg.DataDir)

		disk := new(filledDisk)
		disk.fill(95)
		cramped := n.cfg
		cramped.fs, cramped.firstLevel = disk, 0
		cramped.Secure = true // a start would create a key
		_, err := New(cramped)
		if !errors.Is(err, catalog.ErrFull) || !strings.Contains(errmsg.Line(err), "free or add disk space") {
			t.Fatalf("New = %v, want ErrFull with the remedy", err)
		}
		if after := digestsOfFiles(t, n.cfg.DataDir); !maps.Equal(before, after) {
			t.Errorf("the data directory has changed:\n%x\n%x", before, after)
		}

		n.cfg.firstLevel = 0
		n.start()
		awaitHealthy(t, n)
		n.halt()
		n.cfg.fs = disk
		n.start() // after the raise, a node with a full disk has to start
	})
}

func digestsOfFiles(t *testing.T, dir string) map[string]catalog.Digest {
	t.Helper()
	digests := map[string]catalog.Digest{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && entry.Type().IsRegular() {
			content, err = os.ReadFile(path)
		}
		digests[path] = sha256.Sum256(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return digests
}
