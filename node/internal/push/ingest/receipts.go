package ingest

import (
	"context"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster"
)

const (
	receiptQueue = 4096                   // receipts that wait to be recorded
	receiptPause = 100 * time.Millisecond // between two proposals, because every voter syncs each of them twice
)

// queueReceipt queues the receipt of an uploaded blob, so that the catalog soon lists the copies. Then no other agent has to
// upload the blob, and the blob is deleted if its package is never committed. If the queue is full, the receipt is dropped,
// because a commit asks for all copies anyway.
func (g *Ingester) queueReceipt(r catalog.Receipt) {
	if len(r.Holders) == 0 {
		return
	}
	select {
	case g.receipts <- r:
	default:
	}
}

// runReceipts records the queued receipts in batches.
func (g *Ingester) runReceipts(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case r := <-g.receipts:
			batch := g.waitingReceipts(r)
			if err := cluster.PutReceipts(ctx, g.cluster.Propose, batch); err != nil && ctx.Err() == nil {
				g.log.Warn("cannot record replicas now, will retry at commit", "blobs", len(batch), "err", err)
			}
			sleep.For(ctx, receiptPause)
		}
	}
}

// waitingReceipts returns a batch with first and the receipts that are queued now. It fits into one command.
func (g *Ingester) waitingReceipts(first catalog.Receipt) []catalog.Receipt {
	batch := []catalog.Receipt{first}
	for len(batch) < cluster.MaxReceipts {
		select {
		case r := <-g.receipts:
			batch = append(batch, r)
		default:
			return batch
		}
	}
	return batch
}
