package replication

import (
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/repo"
)

// pushedBlobs is a catalog that only knows whether a push is in progress.
type pushedBlobs struct {
	repo.Catalog
	inPush bool
}

func (c pushedBlobs) InPush(catalog.Digest) (bool, error) { return c.inPush, nil }

// TestPushedBlobIsNotPulledFromBucket expects that a node leaves a blob to a running push, which may compress it differently.
func TestPushedBlobIsNotPulledFromBucket(t *testing.T) {
	layout := catalog.Layout{Replicas: 1, Nodes: []catalog.LayoutNode{{ID: "a", Slot: "a", Weight: 1}}}
	v := view{self: "a", placement: NewPlacement(layout), quorum: 1}
	row := catalog.Blob{Digest: catalog.Digest{1}, Refs: 1, InBucket: true, Packed: catalog.Packed{Size: 1}}
	for inPush, want := range map[bool]action{false: pull, true: leave} {
		r := &Replicator{cfg: Config{Bucket: &repo.Link{Catalog: pushedBlobs{inPush: inPush}}}}
		if got := r.decide(v, row.Digest, &row, nil); got != want {
			t.Errorf("during a push: %t: action = %v, want %v", inPush, got, want)
		}
	}
}
