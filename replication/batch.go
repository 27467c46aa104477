package replication

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	blob "symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
)

// ReplicateAll is Replicate for the small blobs of one batch. It first sends each owner its blobs in one request, which the owner stores
// with one round of syncs. Replicate then handles every blob that still has too few holders, for example because an owner is down or
// runs an older version. There is one receipt for each digest, also after an error.
func (r *Replicator) ReplicateAll(ctx context.Context, digests []catalog.Digest, want int) ([]catalog.Receipt, error) {
	receipts := make([]catalog.Receipt, len(digests))
	for i, d := range digests {
		var err error
		if receipts[i], err = r.localReceipt(d); err != nil {
			return receipts, err
		}
	}
	r.sendToOwners(ctx, receipts, want)
	var g errgroup.Group
	g.SetLimit(r.cfg.Workers)
	for i, rc := range receipts {
		if len(rc.Holders) < want {
			g.Go(func() (err error) {
				receipts[i], err = r.Replicate(ctx, rc.Digest, want)
				return err
			})
		}
	}
	return receipts, g.Wait()
}

// A delivery is the part of a batch that one member gets.
type delivery struct {
	body     []byte
	receipts []*catalog.Receipt
}

// sendToOwners sends blobs to their owners, and adds those that confirm them to the receipts. Once every blob has want holders, it
// waits only briefly for the other owners.
func (r *Replicator) sendToOwners(ctx context.Context, receipts []catalog.Receipt, want int) {
	deliveries := r.planDeliveries(receipts, want)
	ctx, cancel := context.WithTimeout(ctx, askFor)
	defer cancel()
	isShort := func(rc catalog.Receipt) bool { return len(rc.Holders) < want }
	var mu sync.Mutex // guards the holders in receipts
	var requests sync.WaitGroup
	for node, d := range deliveries {
		requests.Go(func() {
			have, err := r.cfg.Peers.StoreBatch(ctx, r.cfg.PeerAddr(node), d.body)
			if err != nil || len(have) != len(d.receipts) {
				r.log.Debug("member did not confirm a batch of blobs", "peer", node, "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for i, rc := range d.receipts {
				if have[i] != nil && *have[i] == rc.Packed {
					rc.Holders = append(rc.Holders, node)
					slices.Sort(rc.Holders)
				}
			}
			if !slices.ContainsFunc(receipts, isShort) {
				time.AfterFunc(stragglerWait, cancel)
			}
		})
	}
	requests.Wait()
}

// planDeliveries reads the blobs for their working owners. All owners get a blob, because that is much cheaper than pulling it later.
// If an operator has limited repair, only as many get it as the push needs.
func (r *Replicator) planDeliveries(receipts []catalog.Receipt, want int) map[catalog.NodeID]*delivery {
	settings, placement := r.cfg.Catalog.Settings(), r.Placement()
	repairIsLimited := settings.RepairPaused || settings.RepairRate > 0
	deliveries := map[catalog.NodeID]*delivery{}
	total := 0
	for i, rc := range receipts {
		owners, _ := r.splitWorking(r.byReach(placement.Owners(rc.Digest)))
		if repairIsLimited {
			owners = owners[:min(len(owners), want-1)]
		}
		total += blob.BatchHeaderBytes + int(rc.Packed.Size)
		if len(owners) == 0 || total > peerapi.MaxBatchBytes {
			continue
		}
		packed, err := os.ReadFile(r.store.Path(rc.Digest))
		if err != nil {
			continue // Replicate reports it
		}
		for _, node := range owners {
			if deliveries[node] == nil {
				deliveries[node] = &delivery{}
			}
			d := deliveries[node]
			d.body = blob.BatchBlob{Digest: rc.Digest, Content: packed}.Append(d.body)
			d.receipts = append(d.receipts, &receipts[i])
		}
	}
	return deliveries
}

// StoreBatch verifies and stores the packed files that another node's ReplicateAll has sent, and then responds like Have. It never
// replaces a copy, and leaves conflicts between packed forms to Accept.
func (r *Replicator) StoreBatch(ctx context.Context, body []byte) ([]*catalog.Packed, error) {
	blobs, err := blob.ParseBatch(body)
	if err != nil {
		return nil, err
	}
	var digests []catalog.Digest
	var staged []blobstore.Staged
	for _, b := range blobs {
		digests = append(digests, b.Digest)
		info, err := cab.Verify(ctx, bytes.NewReader(b.Content), int64(len(b.Content)))
		if err != nil {
			return nil, fmt.Errorf("blob %s: %w", b.Digest, err)
		}
		if got := catalog.Digest(info.RawSHA256); got != b.Digest {
			return nil, fmt.Errorf("blob %s: received the wrong blob %s: %w", b.Digest, got, cab.ErrCorrupt)
		}
		row, err := r.cfg.Catalog.Blob(b.Digest)
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return nil, err
		}
		isOtherForm := settled(row) && row.Packed.SHA256 != info.PackedSHA256
		if isOtherForm || r.store.Has(b.Digest) {
			continue
		}
		st, err := r.store.CreateFor(blobstore.ForIngest, info.PackedSize)
		if err != nil {
			return nil, err
		}
		defer st.Abort()
		if _, err := st.Write(b.Content); err != nil {
			return nil, err
		}
		staged = append(staged, blobstore.Staged{Staging: st, Info: info})
	}
	if err := r.store.CommitAll(staged); err != nil {
		return nil, err
	}
	return r.Have(digests)
}
