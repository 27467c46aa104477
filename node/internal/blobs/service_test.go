package blobs_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/blobs"
	"symkeep/node/nodetest/machinetest"
	"symkeep/raftfsm/backup"
)

// wantError expects an error of a kind.
func wantError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: error = %v, want one that wraps %q", what, err, want)
	}
}

func TestBlobStates(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		cold, purged, stored, unsent := machinetest.NewFile(1, 300), machinetest.NewFile(2, 300), machinetest.NewFile(3, 300), machinetest.NewFile(4, 300)
		m.Push("cold", cold)
		id := m.Push("purged", purged)
		m.KeepLocal(time.Second)
		m.AwaitCopies(cold, 0)
		m.AwaitCopies(purged, 0)
		m.Link.Cut.Store(true)
		m.Purge(id)
		m.Await("a retired blob", func() bool { return m.Row(purged).Retired })
		m.Push("stored", stored)
		m.Open("open", nil, unsent)

		got, err := m.Blobs.BlobStates(t.Context(), []catalog.Digest{cold.Digest, stored.Digest, purged.Digest, unsent.Digest, {1}})
		want := []api.BlobState{
			{Packed: m.Row(cold).Packed, InBucket: true, Cold: true},
			{Packed: m.Row(stored).Packed, Holders: []catalog.NodeID{m.ID.Node}},
			{}, {}, {},
		}
		if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("BlobStates = %+v, %v, want %+v", got, err, want)
		}
	})
}

// Without a leader, the catalog may lack acknowledged pushes, and a backup of it would look complete.
func TestBackupNeedsLeader(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.Start(t), machinetest.NewFile(1, 300)
		m.Push("first", f)
		file, err := m.Blobs.OpenBackup(t.Context())
		m.Check(err)
		var content bytes.Buffer
		_, err = file.WriteTo(&content)
		file.Close()
		m.Check(err)
		if info, err := backup.Verify(&content, nil); err != nil || info.Blobs != 1 {
			t.Errorf("the backup has %+v, %v, want one blob", info, err)
		}

		m.Leader.SetReady(0)
		if file, err = m.Blobs.OpenBackup(t.Context()); err == nil {
			file.Close()
		}
		wantError(t, "OpenBackup", err, catalog.ErrUnavailable)
		_, err = m.Blobs.BlobStates(t.Context(), []catalog.Digest{f.Digest})
		wantError(t, "BlobStates", err, catalog.ErrUnavailable)
	})
}

func TestCopiesForOtherMembers(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithBucket(t), machinetest.NewFile(1, 300)
		m.Push("first", f)
		m.BackUp()
		have, err := m.Blobs.HaveCopies(t.Context(), []catalog.Digest{f.Digest, {1}})
		if err != nil || have[0] == nil || *have[0] != m.Row(f).Packed || have[1] != nil {
			t.Errorf("HaveCopies = %v, %v, want only the first", have, err)
		}
		own, err := m.Blobs.OpenCopy(t.Context(), f.Digest)
		m.Check(err)
		m.Check(own.Close())
		_, err = m.Blobs.OpenCopy(t.Context(), catalog.Digest{1})
		wantError(t, "OpenCopy of an unknown blob", err, catalog.ErrNotFound)
		_, err = m.Blobs.OpenBlob(t.Context(), catalog.Digest{1})
		wantError(t, "OpenBlob of an unknown blob", err, catalog.ErrNotFound)

		path := m.Store.Path(f.Digest)
		intact, err := os.ReadFile(path)
		m.Check(err)
		for _, fault := range []func(){func() { m.Spoil(path) }, func() { m.Check(os.Remove(path)) }} {
			time.Sleep(time.Minute)
			fault()
			m.Blobs.Verify(f.Digest)
			m.Await("a replica from the bucket", func() bool {
				replica, _ := os.ReadFile(path)
				return bytes.Equal(replica, intact)
			})
		}
	})
}

func TestMemberIsMarkedSynced(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.Start(t)
		m.Await("the end of the first pass", func() bool { return m.FSM.Members()[0].Synced })
	})
}

func TestServingOutlastsRequest(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.Start(t)
		var requested atomic.Bool
		go m.Blobs.RunPriority(t.Context(), func() bool { return requested.Swap(false) })
		for _, step := range []struct {
			request bool
			wait    time.Duration
			serving bool
		}{{false, time.Second, false}, {true, blobs.ServingFor - time.Second, true}, {false, 2 * time.Second, false}} {
			requested.Store(step.request)
			time.Sleep(step.wait)
			if got := m.Blobs.Serving(); got != step.serving {
				t.Errorf("after the step %+v, Serving = %t", step, got)
			}
		}
	})
}
