package raftfsm

import (
	"context"
	"log/slog"
	"runtime/debug"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm/internal/postings"
)

const (
	indexStepRows = 50_000 // per transaction; commands wait for at most one step
	indexPoll     = 5 * time.Second
	indexRetry    = time.Minute

	// Open and Restore index a catalog up to this size right away, which takes a few seconds at most.
	smallCatalogBytes = 160 << 20
)

// MaintainIndex builds this node's lookup index whenever it is missing, until ctx ends. That happens after an upgrade, and after
// a snapshot from an older version. Until the index is complete, queries return the same results, but take longer for files that are
// in many packages.
func (f *FSM) MaintainIndex(ctx context.Context, log *slog.Logger) {
	for pause := time.Duration(0); sleep.For(ctx, pause); {
		pause = indexPoll
		if missing, _ := f.needsIndex(); !missing {
			continue
		}
		log.Info("building the lookup index in the background")
		started := time.Now()
		err := f.buildIndex(ctx)
		switch {
		case err == nil:
			log.Info("lookup index built", "took", time.Since(started).Round(time.Millisecond))
		case ctx.Err() == nil:
			log.Warn("could not build the lookup index", "err", err)
			pause = indexRetry
		}
	}
}

// buildIndex leaves half of the time to commands.
func (f *FSM) buildIndex(ctx context.Context) error {
	for {
		started := time.Now()
		complete, err := f.indexStep(indexStepRows)
		if complete || err != nil {
			return err
		}
		f.ForgetPages()
		if !sleep.For(ctx, time.Since(started)) {
			return ctx.Err()
		}
	}
}

// indexIfSmall ignores errors, because the catalog works without the index, and MaintainIndex tries again.
func (f *FSM) indexIfSmall() {
	missing, size := f.needsIndex()
	for missing && size <= smallCatalogBytes {
		complete, err := f.indexStep(4 * indexStepRows)
		missing = !complete && err == nil
	}
}

func (f *FSM) needsIndex() (missing bool, catalogBytes int64) {
	_ = f.view(func(tx *bolt.Tx) error { // a closed or unreadable catalog cannot be indexed
		missing, catalogBytes = postings.Open(tx) == nil, tx.Size()
		return nil
	})
	return missing, catalogBytes
}

func (f *FSM) indexStep(rows int) (complete bool, err error) {
	f.swap.RLock()
	defer f.swap.RUnlock()
	if f.db == nil {
		return false, ErrClosed
	}
	defer f.contents.doubt(debug.SetPanicOnFault(true), &err)
	err = f.update(func(_ *bolt.Tx, index *postings.Writer) error {
		complete = index.Build(rows)
		return nil
	})
	return complete && err == nil, err
}

// update runs fn in a write transaction. The caller holds a read lock on swap.
func (f *FSM) update(fn func(*bolt.Tx, *postings.Writer) error) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	f.lookups.BeginWrite()
	defer f.lookups.EndWrite()
	return f.db.Update(func(tx *bolt.Tx) error {
		limitFreelistWrites(f.db.DB)
		index, err := postings.Begin(tx)
		if err != nil {
			return err
		}
		if err := fn(tx, index); err != nil {
			return err
		}
		return index.Finish()
	})
}
