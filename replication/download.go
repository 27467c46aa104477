package replication

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
)

// Download is Materialize for a copy that no push or request waits for. It fails with catalog.ErrFull instead of filling the disk beyond
// the no-rebalance level. It calls progress repeatedly while the transfer advances.
func (r *Replicator) Download(ctx context.Context, d catalog.Digest, progress func()) (path string, release func(), err error) {
	row, err := r.stored(d)
	if err != nil {
		return "", nil, err
	}
	if r.repairsSoon(row) {
		return r.awaitRepair(ctx, d, progress)
	}
	urgent := make(chan struct{})
	close(urgent) // so that it takes none of the slots that repair has for large blobs
	report := func(_ context.Context, n int64) (int64, error) {
		progress()
		return n, nil
	}
	t := transfer{want: Wanted{d, row.RawSize, row.Packed}, sources: r.sources(row), why: balancing, gate: report, urgent: urgent}
	st, _, err := r.download(ctx, t)
	if err != nil {
		return "", nil, err
	}
	return st.Path(), st.Abort, nil
}

// awaitRepair shares the transfer of a blob that this node must store anyway. Such a transfer fails if it stalls, so the wait counts as
// progress.
func (r *Replicator) awaitRepair(ctx context.Context, d catalog.Digest, progress func()) (path string, release func(), err error) {
	waiting, stop := context.WithCancel(ctx)
	var reporter errgroup.Group
	reporter.Go(func() error {
		for sleep.For(waiting, time.Second) {
			progress()
		}
		return nil
	})
	path, release, err = r.Materialize(ctx, d)
	stop()
	_ = reporter.Wait()
	return path, release, err
}
