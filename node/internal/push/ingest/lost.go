package ingest

import (
	"context"
	"io"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/members"
	"symkeep/raftfsm"
)

// replicaCheckTimeout is how long a member may take to look for one page of blobs.
const replicaCheckTimeout = 20 * time.Second

// CheckReplicas checks for one page of blobs that their replicas still exist, and removes the missing ones from the catalog.
func (g *Ingester) CheckReplicas(ctx context.Context, r api.ReplicaCheckRequest) (out api.ReplicaCheck, err error) {
	if err := g.cluster.ConfirmApplied(ctx); err != nil {
		return out, err
	}
	blobs, err := g.fsm.Blobs(r.After, filesPerRead)
	if err != nil || len(blobs) == 0 {
		return out, err
	}
	out.Next = blobs[len(blobs)-1].Digest
	blobs = slices.DeleteFunc(blobs, func(b catalog.Blob) bool { return b.Refs == 0 || b.Retired })
	unconfirmed, err := g.withoutReplica(ctx, blobs)
	for _, b := range unconfirmed {
		switch {
		case b.InBucket:
			out.OnlyInBucket++
		case len(b.Holders) > 0:
			out.Unchecked++
		}
	}
	return out, err
}

// FindLostBlobs returns the blobs of a good package that are neither on a responding node nor in the bucket.
func (g *Ingester) FindLostBlobs(ctx context.Context, id catalog.PackageID) (api.LostBlobs, error) {
	out := api.LostBlobs{Lost: []catalog.Digest{}}
	if err := g.requireGood(ctx, id); err != nil {
		return out, err
	}
	seen := map[catalog.Digest]bool{}
	for after := -1; ; {
		files, err := g.fsm.Files(id, after, filesPerRead)
		if err != nil || len(files) == 0 {
			return out, err
		}
		var blobs []catalog.Blob
		for _, f := range files {
			b, err := g.fsm.Blob(f.SHA256)
			if err != nil {
				return out, err
			}
			if !b.InBucket && !seen[b.Digest] {
				blobs = append(blobs, b)
			}
			after, seen[b.Digest] = f.No, true
		}
		lost, err := g.withoutReplica(ctx, blobs)
		if err != nil {
			return out, err
		}
		for _, b := range lost {
			out.Lost = append(out.Lost, b.Digest)
		}
	}
}

// RestoreBlob verifies and replicates the contents of a file that a good package has lost. It never replaces an existing replica.
func (g *Ingester) RestoreBlob(ctx context.Context, id catalog.PackageID, d catalog.Digest, contents io.Reader) error {
	if err := g.refuses(); err != nil {
		return err
	}
	if err := g.requireGood(ctx, id); err != nil {
		return err
	}
	f, err := g.fsm.FileWith(id, d)
	if err != nil {
		return err
	}
	if _, held := g.heldReceipt(d); held {
		return nil
	}
	receipt, err := g.storeBlob(ctx, upload.Blob{Package: id, Digest: d, Size: f.Size, Length: f.Size, Anew: true}, f, contents)
	if err != nil {
		return err
	}
	return cluster.PutReceipts(ctx, g.cluster.ProposeForAgent, []catalog.Receipt{receipt})
}

func (g *Ingester) requireGood(ctx context.Context, id catalog.PackageID) error {
	if err := g.cluster.ConfirmApplied(ctx); err != nil {
		return err
	}
	p, err := g.fsm.Package(id)
	if err == nil && p.State != catalog.StateGood {
		return errmsg.Errorf(catalog.ErrConflict, "package %s is %s; only the files of good packages can be restored", id, p.State)
	}
	return err
}

// withoutReplica asks the members for their replicas, and removes those that no longer exist from the catalog. It returns the blobs
// for which no replica was confirmed, with only those holders that did not respond.
func (g *Ingester) withoutReplica(ctx context.Context, blobs []catalog.Blob) (unconfirmed []catalog.Blob, err error) {
	held := map[catalog.NodeID][]catalog.Digest{}
	for _, b := range blobs {
		for _, id := range b.Holders {
			held[id] = append(held[id], b.Digest)
		}
	}
	holders := slices.DeleteFunc(slices.Clone(g.fsm.Members()), func(m catalog.Member) bool { return len(held[m.ID]) == 0 })
	ask := func(ctx context.Context, m catalog.Member) ([]*catalog.Packed, error) {
		return g.replicasOn(ctx, m.ID, held[m.ID])
	}
	responded, confirmed := map[catalog.NodeID]bool{}, map[catalog.Digest]bool{}
	for response := range members.Ask(ctx, holders, ask) {
		id := response.Member.ID
		if response.Err != nil || len(response.Value) != len(held[id]) {
			continue
		}
		responded[id] = true
		gone := raftfsm.DropHolders{Node: id}
		for i, d := range held[id] {
			if response.Value[i] != nil {
				confirmed[d] = true
			} else {
				gone.Digests = append(gone.Digests, d)
			}
		}
		if len(gone.Digests) == 0 {
			continue
		}
		if _, err := g.cluster.Propose(ctx, gone); err != nil {
			return nil, err
		}
	}
	for _, b := range blobs {
		if !confirmed[b.Digest] {
			b.Holders = slices.DeleteFunc(b.Holders, func(id catalog.NodeID) bool { return responded[id] })
			unconfirmed = append(unconfirmed, b)
		}
	}
	return unconfirmed, ctx.Err()
}

// replicasOn returns a member's replica of each blob, or nil where it has none.
func (g *Ingester) replicasOn(ctx context.Context, id catalog.NodeID, digests []catalog.Digest) ([]*catalog.Packed, error) {
	if id == g.self {
		return g.repl.Have(digests)
	}
	if !g.cluster.Alive(id) {
		return nil, catalog.ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, replicaCheckTimeout)
	defer cancel()
	return g.peers.Have(ctx, g.cluster.PeerAddr(id), digests)
}
