package share_test

import (
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/share"
)

// packLarge stores a blob in the form of files over 2 GiB.
func (n *node) packLarge() catalog.Digest {
	share.CountAllAsLarge(n.t)
	raw, rawErr := os.ReadFile("../../store/cab/testdata/golden/v1.raw")
	packed, err := os.ReadFile("../../store/cab/testdata/golden/v1.gz")
	d := catalog.Digest(sha256.Sum256(raw))
	if err := errors.Join(rawErr, err, os.WriteFile(n.Path(d), packed, 0o644)); err != nil {
		n.t.Fatal(err)
	}
	return d
}

func TestLargeFile(t *testing.T) {
	n := newNode(t)
	k, large := pdb("Game.pdb", 1), n.packLarge()
	plain := "game.pdb/" + k.StoreID() + "/game.pdb"
	want := func(files ...string) {
		t.Helper()
		if st := n.sync(); st.Failed+st.Foreign != 0 {
			t.Errorf("stats = %+v, want no failure and nothing foreign", st)
		}
		n.wantTree(files...)
	}
	n.publish(packageAt(1), n.pack("stripped", "game.pdb"), k)
	want(at(k))
	n.publish(packageAt(2), large, k)
	want(plain)
	if got, err := os.ReadFile(filepath.Join(n.dir, plain)); sha256.Sum256(got) != large {
		t.Errorf("%s has other bytes than the blob: %v", plain, err)
	}
	n.become(packageAt(2), catalog.StatePurged)
	want(at(k))
	n.become(packageAt(1), catalog.StatePurged)
	n.publish(packageAt(3), large, k)
	want(plain)
	os.Remove(n.Path(large)) // the file stays although other nodes store the blob
	want(plain)
	n.become(packageAt(3), catalog.StatePurged)
	want()
}

func TestReportsGaps(t *testing.T) {
	n := newNode(t)
	var excess atomic.Int64
	var report atomic.Pointer[string]
	deps := n.deps()
	deps.Excess, deps.Incomplete = excess.Load, func(text string) { report.Store(&text) }
	large := n.packLarge()
	s, err := share.Open(n.config(), deps)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	defer n.start(s)()
	await := func(want string) {
		t.Helper()
		n.await(s, func(share.Stats) bool {
			got := report.Load()
			return got != nil && strings.Contains(*got, want) && (*got == "") == (want == "")
		})
	}
	await("")
	for i, tt := range []struct {
		name, reason string
		blob         catalog.Digest
	}{
		{"aux.pdb", "the name is not valid on Windows", n.pack("x", "x")},
		{"lost.pdb", "fetch:", catalog.Digest{1}},
		{"game.pdb", "not enough disk space", large},
	} {
		id, k := packageAt(i+1), pdb(tt.name, i)
		n.publish(id, tt.blob, k)
		s.Changed(id)
		await("is missing " + tt.name + "/" + k.StoreID() + " (" + tt.reason)
		if tt.blob == large {
			excess.Store(-1 << 30)
		} else {
			n.become(id, catalog.StatePurged)
			s.Changed(id)
		}
		await("")
	}
	n.wantTree("game.pdb/" + pdb("", 2).StoreID() + "/game.pdb")
}
