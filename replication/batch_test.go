package replication_test

import (
	"errors"
	"os"
	"testing"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
)

func (n *testNode) stageBatch(name string) (digests []catalog.Digest) {
	for i := range 4 {
		digests = append(digests, n.stage(name, raw(i, 100)).Digest)
	}
	return digests
}

// replicateAll expects that two or more members have each blob in the form of its receipt.
func (n *testNode) replicateAll(t *testing.T, digests []catalog.Digest) {
	t.Helper()
	receipts, err := n.r.ReplicateAll(bg, digests, 2)
	if err != nil || len(receipts) != len(digests) {
		t.Fatalf("ReplicateAll = %+v, %v", receipts, err)
	}
	for _, rc := range receipts {
		if len(rc.Holders) < 2 {
			t.Errorf("blob %s: holders %v, want at least two", rc.Digest, rc.Holders)
		}
		for _, h := range rc.Holders {
			if e, err := n.peer(h).store.Verify(bg, rc.Digest); err != nil || e.Packed != rc.Packed {
				t.Errorf("blob %s on %s: %+v, %v, want %+v", rc.Digest, h, e.Packed, err, rc.Packed)
			}
		}
	}
}

func TestReplicateAll(t *testing.T) {
	t.Parallel()
	_, ns := trio(t, 3)
	ns[2].stopped.Store(true)
	ns[0].replicateAll(t, ns[0].stageBatch("a"))
	if got := ns[0].gets.Load(); got > 0 {
		t.Errorf("%d blobs were pulled, want none", got)
	}
}

// TestReplicateAllWithOtherForms expects that a member's copy with other packed bytes is not counted.
func TestReplicateAllWithOtherForms(t *testing.T) {
	t.Parallel()
	_, ns := trio(t, 3)
	ns[1].stageBatch("b")
	ns[2].stageBatch("b")
	ns[0].replicateAll(t, ns[0].stageBatch("a"))
}

func TestReplicateAllWithoutPeers(t *testing.T) {
	t.Parallel()
	_, ns := trio(t, 3)
	ns[1].off.Store(true)
	ns[2].off.Store(true)
	if _, err := ns[0].r.ReplicateAll(bg, ns[0].stageBatch("a"), 2); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("ReplicateAll = %v, want ErrUnavailable", err)
	}
}

func TestCorruptBatch(t *testing.T) {
	t.Parallel()
	_, ns := trio(t, 3)
	var blobs []upload.BatchBlob
	for _, d := range ns[0].stageBatch("a") {
		packed, err := os.ReadFile(ns[0].store.Path(d))
		if err != nil {
			t.Fatal(err)
		}
		blobs = append(blobs, upload.BatchBlob{Digest: d, Content: packed})
	}
	blobs[1].Content[len(blobs[1].Content)-1] ^= 1
	blobs[2].Content = blobs[3].Content
	for _, wrong := range blobs[1:3] {
		_, err := ns[1].r.StoreBatch(bg, wrong.Append(blobs[0].Append(nil)))
		stored := ns[1].store.Has(blobs[0].Digest) || ns[1].store.Has(wrong.Digest)
		if !errors.Is(err, cab.ErrCorrupt) || stored || len(ns[1].tmp()) > 0 {
			t.Errorf("StoreBatch = %v, stored %t, tmp %q, want ErrCorrupt and no file", err, stored, ns[1].tmp())
		}
	}
}
