package node

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// saveBackup takes a backup file from a running node.
func (n *testNode) saveBackup(path string) {
	n.t.Helper()
	body, size, err := n.c.Backup(n.t.Context())
	if err != nil {
		n.t.Fatal(err)
	}
	defer body.Close()
	b, err := io.ReadAll(body)
	if err != nil || int64(len(b)) != size {
		n.t.Fatalf("backup of %d bytes, %d announced: %v", len(b), size, err)
	}
	if err := os.WriteFile(path, b, 0o600); err != nil {
		n.t.Fatal(err)
	}
}

// TestRestoredNode starts a node with a cluster key from a backup file. Package offline tests the restore itself.
func TestRestoredNode(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, f, ctx := startCluster(t, 1)[0], breakpad(201, 3000), t.Context()
		n.push("first", f)
		n.commitAll(raftfsm.ChangeSettings{Retention: &[]catalog.RetentionRule{{Last: 1}}})
		file := filepath.Join(t.TempDir(), "symkeep.bak")
		n.saveBackup(file)
		n.halt()

		r, _ := n.restoreWithBlobs(file)
		r.cfg.Secure = true // as beyond loopback: the first start founds the cluster
		r.start()
		awaitHealthyBut(t, r)
		if !r.Secure() || !r.settings().Access.API {
			t.Errorf("restored cluster has a key: %t, wants tokens: %t; want both", r.Secure(), r.settings().Access.API)
		}
		if _, err := r.tokenRegistry.SetAccess(ctx, api.AccessRequest{API: api.AccessOpen}); err != nil { // the test sends no tokens
			t.Fatal(err)
		}
		r.serves(f)
		if status, err := r.c.Cluster(ctx); err != nil || !status.RetentionPaused {
			t.Errorf("status = %+v, %v, want retention paused", status, err)
		}
	})
}

// awaitHealthyBut waits until the node leads and holds all it can.
func awaitHealthyBut(t *testing.T, n *testNode) {
	t.Helper()
	leaderOf(t, n)
	eventually(t, 10*time.Second, func() bool {
		m, err := n.fsm.Member(n.id.Node)
		return err == nil && m.Name == n.cfg.Name
	}, func() string { return "the founder is no member" })
}

// spoil changes one bit of a file.
func spoil(t *testing.T, path string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)-40] ^= 8
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestPackedBlob hands out packed bytes, and nothing of a copy that is damaged.
func TestPackedBlob(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		f := breakpad(221, 100_000)
		n.push("p", f)
		read := func() ([]byte, error) {
			body, size, err := n.c.Blob(t.Context(), f.digest())
			if err != nil {
				return nil, err
			}
			defer body.Close()
			b, err := io.ReadAll(body)
			if int64(len(b)) != size {
				t.Errorf("blob of %d bytes, %d announced", len(b), size)
			}
			return b, err
		}
		b, err := read()
		if err != nil {
			t.Fatal(err)
		}
		if info, err := cab.Verify(t.Context(), bytes.NewReader(b), int64(len(b))); err != nil || info.RawSHA256 != f.digest() {
			t.Errorf("packed bytes = %+v, %v", info, err)
		}
		_, _, err = n.c.Blob(t.Context(), catalog.Digest{1})
		wantError(t, "blob that nobody has", err, catalog.ErrNotFound)
		spoil(t, n.blobs.Path(f.digest()))
		if _, err = read(); !errors.Is(err, api.ErrLost) { // which it is once the catalog knows of the damage
			wantError(t, "blob whose only copy is damaged", err, catalog.ErrUnavailable)
		}
		if err := n.c.RepairBlob(t.Context(), f.digest(), bytes.NewReader(b), int64(len(b))); err != nil {
			t.Fatal(err)
		}
		n.serves(f)
		eventually(t, 5*time.Second, func() bool { // the loss may be recorded after the repair
			states, err := n.c.BlobStates(t.Context(), []catalog.Digest{f.digest()})
			return err == nil && len(states[0].Holders) == 1
		}, func() string { return "BlobStates lists no holder" })
		var many []catalog.Digest
		for range api.MaxHave + 1 {
			many = append(many, f.digest())
		}
		_, err = n.c.BlobStates(t.Context(), many)
		wantError(t, "too many digests", err, catalog.ErrInvalid)
	})
}
