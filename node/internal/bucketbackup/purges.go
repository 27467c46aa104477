package bucketbackup

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm/view"
)

// A purgeList updates the object catalog.PurgedKey. Without it, a restore would not notice a purge that deleted no object, for example
// because another package has the same files.
type purgeList struct {
	*Service
	uploaded purgeState
}

// A purgeState changes whenever the list in the bucket becomes outdated.
type purgeState struct {
	bucket uint64
	since  int64 // changes with a take-over
	purged int   // the catalog never deletes the row of a purged package
	checks int64 // each comparison causes a new upload
}

func (l *purgeList) state(b catalog.Bucket) purgeState {
	return purgeState{b.Number, b.Since.UnixNano(), l.Catalog.Counts().Packages[catalog.StatePurged], l.purgeListChecks.Load()}
}

func (l *purgeList) due(b catalog.Bucket) bool { return b.Writable() && l.state(b) != l.uploaded }

// upload lists the packages that were purged since the oldest catalog in the bucket.
func (l *purgeList) upload(ctx context.Context, store *repo.Store) error {
	if err := l.Cluster.ConfirmApplied(ctx); err != nil { // a deposed leader must not replace a longer list
		return err
	}
	began, state := time.Now(), l.state(l.Catalog.Bucket())
	oldest := l.Catalog.ClusterTime() - catalog.ClusterTime(keepCatalogs.Milliseconds())
	var list bytes.Buffer
	for p, err := range l.Catalog.EachPackage(ctx, view.PackageFilter{State: catalog.StatePurged}, "") {
		if err != nil {
			return err
		}
		if p.Terminal >= oldest {
			fmt.Fprintln(&list, p.ID)
		}
	}
	scanned := time.Since(began)
	if err := store.CheckOwner(ctx); err != nil {
		return err
	}
	if err := store.Put(ctx, catalog.PurgedKey, bytes.NewReader(list.Bytes()), int64(list.Len())); err != nil {
		return err
	}
	l.uploaded = state
	sleep.For(ctx, 10*scanned) // the scan reads the rows of all packages, and purges come in series
	return nil
}
