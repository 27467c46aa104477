package blobs_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/machinetest"
	"symkeep/raftfsm"
)

func TestRepairBlob(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, lost, other := machinetest.WithBucket(t), machinetest.NewFile(1, 300), machinetest.NewFile(2, 300)
		m.Push("first", lost, other)
		m.KeepLocal(time.Second)
		m.AwaitCopies(lost, 0)
		m.AwaitCopies(other, 0)
		packed := m.Read(m.Row(lost).ObjectKey())
		m.Objects.Delete(t.Context(), m.Row(lost).ObjectKey())
		m.BackUp()
		repair := func(d catalog.Digest, file string) error {
			return m.Blobs.Repair(t.Context(), d, strings.NewReader(file), int64(len(file)))
		}
		wantError(t, "truncated file", repair(lost.Digest, packed[:len(packed)-1]), catalog.ErrInvalid)
		wantError(t, "another blob", repair(lost.Digest, m.Read(m.Row(other).ObjectKey())), catalog.ErrInvalid)
		wantError(t, "unknown digest", repair(catalog.Digest{1}, packed), catalog.ErrNotFound)
		wantError(t, "compressed differently", repair(other.Digest, packAs(m, "renamed", other)), catalog.ErrConflict)
		wantError(t, "not compressed", repair(lost.Digest, string(lost.Data)), catalog.ErrInvalid)
		wantError(t, "empty file", repair(lost.Digest, ""), catalog.ErrInvalid)
		wantError(t, "oversized file", m.Blobs.Repair(t.Context(), lost.Digest, iotest.ErrReader(io.ErrNoProgress), 1<<20), catalog.ErrInvalid)
		if m.Store.Has(lost.Digest) || m.Store.Has(other.Digest) {
			t.Error("a rejected file was stored")
		}
		m.Check(repair(other.Digest, m.Read(m.Row(other).ObjectKey()))) // the same form does no harm
		m.Serves(other)
		if err := repair(lost.Digest, packed); err != nil {
			t.Fatal(err)
		}
		m.Serves(lost)
		m.BackUp()
		m.Restores(1, false)
	})
}

// The node has not noticed the damage yet, so it still lists a replica in the form that the repair brings.
func TestRepairReplacesDamagedReplica(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.Start(t), machinetest.NewFile(1, 300)
		m.Push("first", f)
		packed, err := os.ReadFile(m.Store.Path(f.Digest))
		m.Check(err)
		m.Check(os.WriteFile(m.Store.Path(f.Digest), make([]byte, len(packed)), 0o600))
		m.Check(m.Blobs.Repair(t.Context(), f.Digest, bytes.NewReader(packed), int64(len(packed))))
		if _, err := m.Store.Verify(t.Context(), f.Digest); err != nil {
			t.Fatalf("replica after the repair: %v", err)
		}
		m.Serves(f)
	})
}

// Nothing has the catalog's packed form any more, so the repair may introduce another one.
func TestRepairAcceptsOtherFormOfLostBlob(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.Start(t), machinetest.NewFile(1, 300)
		m.Push("first", f)
		m.Check(m.Store.Remove(f.Digest))
		m.Commit(raftfsm.DropHolders{Node: m.ID.Node, Digests: []catalog.Digest{f.Digest}})
		packed := packAs(m, "renamed", f)
		m.Check(m.Blobs.Repair(t.Context(), f.Digest, strings.NewReader(packed), int64(len(packed))))
		if row := m.Row(f); len(row.Holders) != 1 {
			t.Errorf("blob = %+v, want the new replica recorded", row)
		}
		m.Serves(f)
	})
}

// A repair must neither bring a purged file back nor replace the upload of a push.
func TestRepairNeedsStoredPackage(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, purged, unsent := machinetest.Start(t), machinetest.NewFile(1, 300), machinetest.NewFile(2, 300)
		m.Open("open", nil, unsent)
		m.Purge(m.Push("purged", purged))
		m.Commit(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
		for _, f := range []machinetest.File{purged, unsent} {
			packed := packAs(m, f.Name, f)
			wantError(t, f.Name, m.Blobs.Repair(t.Context(), f.Digest, strings.NewReader(packed), int64(len(packed))), catalog.ErrNotFound)
		}
	})
}

// packAs compresses a file under another name.
func packAs(m *machinetest.Machine, name string, f machinetest.File) string {
	m.T.Helper()
	file, err := os.Create(filepath.Join(m.T.TempDir(), "blob"))
	m.Check(err)
	defer file.Close()
	f.Name = name
	m.Pack(file, f)
	packed, err := os.ReadFile(file.Name())
	m.Check(err)
	return string(packed)
}
