package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// maxBacklog limits how many digests a Backlog keeps in memory. A larger catalog is read in several batches.
const maxBacklog = 1 << 18

// A Backlog tracks the replicas that must exist before a starting node lets another node stop: those assigned to this node, and the
// second replica of any blob that has only one. It reads each catalog row once, so later pushes can't delay it forever. It is not safe
// for concurrent use.
type Backlog struct {
	r *Replicator

	// The scan starts again when one of these changes.
	layout uint64
	alive  []catalog.NodeID

	dead []catalog.NodeID // the members that have been down for longer than the repair delay

	after   catalog.Digest // the last row that was read
	scanned bool           // there are no more rows
	pending []catalog.Digest
}

// NewBacklog returns a Backlog, which reads the catalog on first use.
func (r *Replicator) NewBacklog() *Backlog { return &Backlog{r: r} }

// Check returns nil if the replicas exist, and otherwise an error that says what is missing. The caller must have confirmed that its
// catalog is up to date.
func (b *Backlog) Check(ctx context.Context) error {
	if !b.r.reconciled.Load() {
		return errors.New("this node is still checking which files are on its disk")
	}
	v := b.r.view()
	alive := slices.DeleteFunc(b.r.members(), func(id catalog.NodeID) bool { return !v.alive(id) })
	v.alive = func(id catalog.NodeID) bool { return slices.Contains(alive, id) }
	if layout := v.placement.layout.Version; layout != b.layout || !slices.Equal(alive, b.alive) {
		*b = Backlog{r: b.r, layout: layout, alive: alive}
	}
	b.dead = b.r.cfg.Down()
	for {
		if err := b.checkPending(v); err != nil || b.scanned {
			return err
		}
		if err := b.scan(ctx, v); err != nil {
			return err
		}
	}
}

// scan reads the next batch of rows.
func (b *Backlog) scan(ctx context.Context, v view) error {
	for !b.scanned && len(b.pending) < maxBacklog && ctx.Err() == nil {
		rows, err := b.r.cfg.Catalog.Blobs(b.after, passPage)
		if err != nil {
			return err
		}
		for _, row := range rows {
			if b.awaitedOn(v, row) != "" {
				b.pending = append(b.pending, row.Digest)
			}
			b.after = row.Digest
		}
		b.scanned = len(rows) == 0
	}
	return ctx.Err()
}

// checkPending drops the blobs that have been replicated, up to the first one that has not.
func (b *Backlog) checkPending(v view) error {
	for ; len(b.pending) > 0; b.pending = b.pending[1:] {
		row, err := b.r.cfg.Catalog.Blob(b.pending[0])
		if errors.Is(err, catalog.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		if node := b.awaitedOn(v, row); node != "" {
			return b.describe(row.Digest, node)
		}
	}
	return nil
}

// awaitedOn returns the member that still has to fetch a blob or to come back with it, or "" if there is nothing to wait for.
func (b *Backlog) awaitedOn(v view, row catalog.Blob) catalog.NodeID {
	if row.Refs == 0 || row.Retired || row.Cold {
		return ""
	}
	replicas := 0
	for _, id := range row.Holders {
		if v.alive(id) {
			replicas++
		}
	}
	keepers := v.placement.keepers(row.Digest, v.down)
	if replicas == 0 {
		return b.expectedHolder(v, row, keepers)
	}
	if slices.Contains(keepers, v.self) {
		stored := slices.Contains(row.Holders, v.self) && b.r.store.Has(row.Digest)
		if !stored {
			return v.self
		}
	}
	if replicas >= v.quorum || row.InBucket {
		return ""
	}
	for _, id := range keepers {
		if v.alive(id) && !slices.Contains(row.Holders, id) {
			return id
		}
	}
	return ""
}

// expectedHolder returns a member that has just gone down with the only replica of a blob that this node needs, or "". If that member was
// merely cut off, it returns as ready, and an orchestrator could replace its disk before this node has fetched the blob.
func (b *Backlog) expectedHolder(v view, row catalog.Blob, keepers []catalog.NodeID) catalog.NodeID {
	if row.InBucket || !slices.Contains(keepers, v.self) {
		return ""
	}
	for _, id := range row.Holders {
		if v.members[id] && !slices.Contains(b.dead, id) {
			return id
		}
	}
	return ""
}

// describe says what a member still has to fetch, and why that may take long. Anyone can read the text, so it names no blob.
func (b *Backlog) describe(d catalog.Digest, node catalog.NodeID) error {
	if !slices.Contains(b.alive, node) {
		return fmt.Errorf("some blobs are stored only on a node that is down; waiting until it returns, is removed, or has been down for %s", b.r.cfg.Catalog.Settings().RepairAfter())
	}
	queued := b.r.queue.size()
	text := "waiting for this node's replicas to be recorded in the catalog"
	switch {
	case node != b.r.cfg.Self:
		text = "some blobs have only one replica, waiting for other nodes to fetch them"
	case queued.missing > 0:
		text = fmt.Sprintf("this node still has to fetch %d blobs (%d bytes)", queued.missing, queued.bytes)
	}
	b.r.mu.Lock()
	_, failing := b.r.failing[d]
	b.r.mu.Unlock()
	switch settings := b.r.cfg.Catalog.Settings(); {
	case settings.RepairPaused:
		return errmsg.New(nil, remedy.Say("run `symkeep cluster repl resume`"), "%s, but repair is paused", text)
	case failing:
		return errmsg.New(nil, remedy.Say("see `symkeep cluster repl status`"), "%s, and the last attempt failed", text)
	case settings.RepairRate > 0:
		return errmsg.New(nil, remedy.Say("see `symkeep cluster repl set-rate`"), "%s, and repair is limited to %d bytes per second", text, settings.RepairRate)
	}
	return errors.New(text)
}
