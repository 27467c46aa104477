package deletion

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

const (
	eraseEvery  = 5 * time.Second // at most, because a scan of all caches is expensive
	eraseAnyway = time.Hour       // for files that could not be removed earlier
)

// A Cache stores data that was made from blobs.
type Cache interface {
	Erase(func(catalog.Digest) bool)
}

// An UpstreamCache stores the files of upstreams.
type UpstreamCache interface {
	Erase()
	Supplied() func(catalog.Digest) bool
}

// An Eraser removes the data that this node has made from retired blobs, because a purged file may contain a secret. Replication
// removes the blobs themselves, and the shares follow their packages. The catalog never forgets that a blob is retired, so a scan also
// finds blobs that were retired while this node was down. It also removes the data that was made from the files of removed upstreams.
type Eraser struct {
	Catalog   *raftfsm.FSM
	Cluster   cluster.Client
	Upstreams UpstreamCache
	Results   Cache   // made only from pushed files
	Caches    []Cache // made from pushed files and from those of upstreams
	Logger    *slog.Logger

	EraseQuarantined func(selected func(catalog.Digest) bool) error
}

// Run scans the caches after each deletion, until ctx ends.
func (e Eraser) Run(ctx context.Context) error {
	sub := e.Catalog.Subscribe()
	defer sub.Close()
	var last time.Time
	for due := 0; sleep.For(ctx, eraseEvery); {
		events, overflow := sub.Take()
		if overflow || time.Since(last) > eraseAnyway || slices.ContainsFunc(events, e.mayOrphan) {
			due = 2 // a request that runs during the first scan may fill a cache again
		}
		if due > 0 && e.scan(ctx) {
			due, last = due-1, time.Now()
		}
	}
	return nil
}

// scan returns false if it had to leave data alone, because the catalog may be out of date.
func (e Eraser) scan(ctx context.Context) (complete bool) {
	e.Upstreams.Erase()
	e.Results.Erase(e.isErased)
	current, gone := e.Cluster.ConfirmApplied(ctx) == nil, e.isErased
	if current { // otherwise this node may be sending blobs that its catalog does not have yet
		gone = e.orphans()
	}
	for _, cache := range e.Caches {
		cache.Erase(gone)
	}
	if !current { // the quarantine is no cache, and somebody may have pushed the blob again
		return false
	}
	if err := e.EraseQuarantined(e.isErased); err != nil {
		e.Logger.Warn("cannot remove the quarantined replicas of deleted files", "err", err)
	}
	return true
}

// mayOrphan reports whether an event may have removed a blob or an upstream.
func (e Eraser) mayOrphan(event raftfsm.Event) bool {
	mayBePurged := event.Type == raftfsm.BlobIdle && e.Catalog.FrozenFor() > 0 // see catalog.Blob.Purged
	return mayBePurged || event.Type == raftfsm.BlobRetired || event.Type == raftfsm.SettingsChanged
}

// orphans returns a function that selects the blobs that neither the catalog nor an upstream has. It needs no
// record of removed upstreams, so it also works on a node that was down.
func (e Eraser) orphans() func(catalog.Digest) bool {
	supplied := e.Upstreams.Supplied()
	return func(d catalog.Digest) bool {
		b, err := e.Catalog.Blob(d)
		return (err == nil && b.IsErased() || errors.Is(err, catalog.ErrNotFound)) && !supplied(d)
	}
}

func (e Eraser) isErased(d catalog.Digest) bool {
	b, err := e.Catalog.Blob(d)
	return err == nil && b.IsErased()
}
