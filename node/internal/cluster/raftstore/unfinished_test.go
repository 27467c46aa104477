package raftstore

import (
	"io"
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"
)

func beginSnapshot(store *Store, index uint64) (raft.SnapshotSink, error) {
	_, transport := raft.NewInmemTransport("")
	return store.Snapshots.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 0, transport)
}

// TestTwoSnapshotsAtOnce cancels the snapshot of a follower while it receives one from the leader.
func TestTwoSnapshotsAtOnce(t *testing.T) {
	store, err := Open(t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	own, err := beginSnapshot(store, 1)
	if err != nil {
		t.Fatal(err)
	}
	received, err := beginSnapshot(store, 2)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(received, "catalog"); err != nil {
		t.Fatal(err)
	}
	if err := own.Cancel(); err != nil {
		t.Fatal(err)
	}
	if err := received.Close(); err != nil {
		t.Fatal(err)
	}
	_, r, err := store.Snapshots.Open(received.ID())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || string(got) != "catalog" {
		t.Errorf("the received snapshot has %q, %v", got, err)
	}
}
