package offline

import (
	"context"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/raftfsm"
)

// maxMissingInARow ends the walk along the chain. If so many catalogs in a row are missing, the older ones have expired too.
const maxMissingInARow = 10

// A history is what a restore knows about the backups of a bucket.
type history struct {
	newest           catalog.ChainLink // zero if the bucket has no chain
	unlinked         []string          // keys of catalogs that are newer than the end of the chain, newest first
	readableUnlinked string            // the first of them that is intact
	objection        repo.Objection
	oldest           string // of the backups that are too new for the request
}

// readHistory fills r.history with the end of the backup chain, any objection, and the newer catalogs that no link refers to.
func (r *restore) readHistory(ctx context.Context) (err error) {
	r.report("searching the backup location for backups")
	h := &r.history
	chain, err := repo.ReadChain(ctx, r.bucket)
	r.result.Unreadable = chain.Unreadable
	if err != nil || chain.Newest.Number == 0 {
		return err
	}
	h.newest, h.objection = chain.Newest, chain.Objection
	listed, err := repo.SearchCatalogs(ctx, r.bucket, h.newest.Key)
	for _, o := range slices.Backward(listed) {
		if o.Key > h.newest.Key {
			h.unlinked = append(h.unlinked, o.Key)
		}
	}
	return err
}

// wantsNewest reports whether the request leaves the choice of the backup to the restore.
func (r *restore) wantsNewest() bool { return r.cfg.Before.IsZero() && r.cfg.Object == "" }

// backups yields the backups that the request allows, newest first: along the chain, and then by their names.
func (r *restore) backups(ctx context.Context) iter.Seq2[catalog.ChainLink, error] {
	return func(yield func(catalog.ChainLink, error) bool) {
		if r.cfg.Object != "" {
			yield(catalog.ChainLink{Key: r.cfg.Object}, nil)
			return
		}
		seen := map[string]bool{}
		offer := func(l catalog.ChainLink, exists bool) bool {
			seen[l.Key] = true
			if r.cfg.Before.IsZero() || repo.SavedAt(l).Before(r.cfg.Before) {
				return yield(l, nil)
			}
			if exists {
				r.history.oldest = l.Key
			}
			return true
		}
		link := r.history.newest
		for missing := 0; link.Key != "" && missing < maxMissingInARow; {
			_, err := r.bucket.Stat(ctx, link.Key)
			if errors.Is(err, bucket.ErrMissing) {
				missing++
			} else {
				missing = 0
			}
			if !offer(link, missing == 0) {
				return
			}
			link, err = repo.Predecessor(ctx, r.bucket, link)
			if err != nil {
				yield(catalog.ChainLink{}, err)
				return
			}
		}
		listed, err := repo.SearchCatalogs(ctx, r.bucket, "")
		if err != nil {
			yield(catalog.ChainLink{}, err)
			return
		}
		for _, o := range slices.Backward(listed) {
			if !seen[o.Key] && !offer(catalog.ChainLink{Key: o.Key}, true) {
				return
			}
		}
	}
}

// preferUnlinked returns a newer backup instead of the end of the chain if the cluster was lost before it could add the link.
func (r *restore) preferUnlinked(ctx context.Context, l catalog.ChainLink) (catalog.ChainLink, error) {
	if err := os.MkdirAll(r.tmp(), 0o700); err != nil {
		return l, err
	}
	if !l.Is(r.history.newest) || !r.wantsNewest() {
		return l, nil
	}
	for _, key := range r.history.unlinked {
		r.report("reading %s", key)
		err := savedcatalog.Open(ctx, r.bucket, key, r.tmp(), func(fsm *raftfsm.FSM) error {
			if fsm.Bucket().Chain.Newest.Is(l) {
				l = catalog.ChainLink{Key: key, State: fsm.Info().Hash}
			}
			return nil
		})
		if !savedcatalog.IsLost(err) {
			r.history.readableUnlinked = key
			return l, err
		}
		r.skip(key, err)
	}
	return l, nil
}

// tmp returns the path of the directory for temporary files.
func (r *restore) tmp() string { return filepath.Join(r.cfg.DataDir, "tmp") }

// reportOtherBackups adds to the result what other clusters have left in the bucket: an objection, kept backups, and backups with
// packages that the restored catalog does not contain. It skips this if the user selected a specific backup. It always sets the
// time of the last full verification.
func (r *restore) reportOtherBackups(ctx context.Context, fsm *raftfsm.FSM) error {
	h := r.history
	r.result.Proven = fsm.Bucket().Proven
	if !r.wantsNewest() {
		return nil
	}
	r.result.Objector = h.objection.From
	r.result.Kept = slices.DeleteFunc(slices.Clone(h.newest.Kept), func(k catalog.KeptBackup) bool { return k.Key == r.result.Object })
	for _, key := range slices.Compact([]string{h.readableUnlinked, h.objection.Backup}) {
		alreadyRead := key == r.result.Object || slices.Contains(r.skippedKeys, key)
		if key == "" || alreadyRead || (catalog.Chain{Kept: h.newest.Kept}).Keeps(key) {
			continue
		}
		if _, err := r.bucket.Stat(ctx, key); errors.Is(err, bucket.ErrMissing) { // the last backup of an old clone has usually expired
			continue
		}
		r.report("comparing with %s", key)
		switch other, err := savedcatalog.Compare(ctx, r.bucket, key, r.tmp(), fsm); {
		case other.Unreadable, errors.Is(err, bucket.ErrArchived):
			r.result.UnknownContents = append(r.result.UnknownContents, key)
		case err != nil:
			return err
		case other.Count > 0:
			r.result.Others = append(r.result.Others, other.OtherBackup)
		}
	}
	return nil
}
