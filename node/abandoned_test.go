package node

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// TestAbandonedPush expects that the files of a package are deleted after its lease has expired, including a file that could
// not be copied to another member. Files that other packages have, too, stay.
func TestAbandonedPush(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		shared, whole, single, half := breakpad(1, 2000), breakpad(2, 2000), breakpad(3, 2000), breakpad(4, 200<<10)
		n.push("kept", shared)
		id := n.open("abandoned", shared, whole, single, half)
		if err := n.upload(id, whole); err != nil {
			t.Fatal(err)
		}
		away := startServer(t, http.NotFoundHandler()) // answers every request with 404, so it cannot store copies
		defer away.Close()
		addr := away.Listener.Addr().String()
		if _, err := n.leader.Propose(t.Context(), raftfsm.PutMember{Member: catalog.Member{
			ID: "22222222-2222-4222-8222-222222222222", Name: "away", PeerAddr: addr, HTTPAddr: addr, GossipAddr: n.gossip.Addr(), Version: "1",
		}}); err != nil {
			t.Fatal(err)
		}
		if err := n.upload(id, single); err == nil {
			t.Fatal("one copy is enough for two members")
		}
		if _, err := n.c.Upload(t.Context(), id, half.digest(), 0, int64(len(half.bytes)), io.LimitReader(bytes.NewReader(half.bytes), 100<<10)); err == nil {
			t.Fatal("half a file is accepted")
		}
		if !n.blobs.Has(whole.digest()) || !n.blobs.Has(single.digest()) {
			t.Fatal("the uploads are not stored")
		}
		for left := catalog.PackageLease.Milliseconds() + 1; left > 0; left -= raftfsm.MaxTick {
			if _, err := n.leader.Propose(t.Context(), raftfsm.Tick{Millis: min(left, raftfsm.MaxTick)}); err != nil {
				t.Fatal(err)
			}
		}
		eventually(t, 30*time.Second, func() bool { return !n.blobs.Has(whole.digest()) && !n.blobs.Has(single.digest()) }, func() string {
			return fmt.Sprintf("after the lease: whole file stored %t, file with one copy %t", n.blobs.Has(whole.digest()), n.blobs.Has(single.digest()))
		})
		if !n.blobs.Has(shared.digest()) {
			t.Error("the file of another package is gone")
		}
	})
}
