package bucketbackup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// This file keeps backups and deletions going in a full directory. Its reserve normally has room for the next catalog, unless a quota
// applies, or another program or an older version has filled the disk.

const (
	recordRoom = 16 << 10                  // bytes for a link, its copy, the purge list and an objection
	maxRounds  = 3                         // of making room for one backup, because another program may take all that is freed
	vainPause  = time.Hour                 // after such rounds, so that retries don't give away all older backups
	holdTime   = 2 * catalog.ObjectionTime // lets a deletion finish
)

// A noRoomError is the failure to store a catalog of this size.
type noRoomError struct {
	error
	size int64
}

// Unwrap returns the cause, which wraps bucket.ErrFull.
func (e noRoomError) Unwrap() error { return e.error }

// putCatalog uploads the catalog of a run. In a directory, it makes sure that its link will fit too, because a link can't be taken back.
func (s *Service) putCatalog(ctx context.Context, store *repo.Store, run catalog.BucketRun, file io.ReaderAt) error {
	if err := s.Link.AdmitCatalog(ctx, store, run.Bytes); err != nil {
		return err
	}
	err := store.PutPaced(ctx, run.Key, file, run.Bytes, s.Link.Pace)
	if err == nil && store.URL().IsDirectory() {
		if err = store.CheckRoom(ctx, recordRoom); errors.Is(err, bucket.ErrFull) {
			err = cmp.Or(store.Delete(ctx, run.Key), err)
		}
	}
	if errors.Is(err, bucket.ErrFull) {
		return noRoomError{err, run.Bytes}
	}
	return err
}

// backUpMakingRoom is backUp, but deletes what a full directory can do without, and tries again.
func (s *Service) backUpMakingRoom(ctx context.Context, store *repo.Store, deletions *deleter) error {
	err := s.backUp(ctx, store, deletions)
	if !errors.Is(err, bucket.ErrFull) {
		return err
	}
	if !store.Space().IsExhausted() { // the reserve doesn't stop the uploads, which would take the room again
		store.HoldUploads(holdTime)
	}
	defer func() {
		if !deletions.isWaiting(s.Catalog.Bucket()) {
			store.HoldUploads(0)
		}
	}()
	rounds := maxRounds
	if last := s.madeRoomInVain.Load(); last != nil && time.Since(*last) < vainPause {
		rounds = 0
	}
	for range rounds {
		unsaved, _ := errors.AsType[noRoomError](err)
		freed, roomErr := s.makeRoom(ctx, store, unsaved.size+recordRoom)
		if roomErr != nil {
			return roomErr
		}
		if freed == 0 {
			break
		}
		if err = s.backUp(ctx, store, deletions); !errors.Is(err, bucket.ErrFull) {
			s.madeRoomInVain.Store(nil)
			return err
		}
		s.madeRoomInVain.Store(new(time.Now()))
	}
	return cmp.Or(s.announceDeletion(ctx, store, deletions), err)
}

// makeRoom deletes objects until a directory should have room for that many bytes, and returns how many it has freed.
func (s *Service) makeRoom(ctx context.Context, store *repo.Store, needed int64) (freed int64, err error) {
	if free := store.Space().Free; free < needed {
		needed -= free
	}
	if freed, err = store.DeleteBallast(ctx); err != nil {
		return 0, err
	}
	older, essential, err := s.splitCatalogs(ctx, store)
	if err != nil {
		return freed, err
	}
	for _, o := range older {
		if freed >= needed {
			break
		}
		if err := s.expireEarly(ctx, store, o.Key); err != nil {
			return freed, err
		}
		freed += o.Size
	}
	if freed >= needed {
		return freed, nil
	}
	withdrawn, err := s.withdrawBlobs(ctx, store, essential, needed-freed)
	return freed + withdrawn, err
}

// protectReserve runs after a backup. If the new catalog has used the reserve of a directory, it takes the place of the oldest one.
// If the directory has room, it gets its ballast.
func (s *Service) protectReserve(ctx context.Context, store *repo.Store) error {
	sp, err := s.Link.Measure(ctx, store)
	if err != nil || sp.Size == 0 {
		return err
	}
	if !store.IsFull() {
		_ = store.CreateBallast(ctx) // the backup has succeeded, and the next one tries again
	}
	if !sp.IsExhausted() {
		return nil
	}
	older, _, err := s.splitCatalogs(ctx, store)
	if err != nil || len(older) < 2 { // a restore falls back to the previous catalog if the newest is corrupt
		return err
	}
	if err := s.expireEarly(ctx, store, older[0].Key); !errors.Is(err, repo.ErrNotOwner) { // the status says why nothing is deleted
		return err
	}
	return nil
}

func (s *Service) expireEarly(ctx context.Context, store *repo.Store, key string) error {
	err := store.Remove(ctx, key)
	if err == nil {
		s.Logger.Warn("backup directory is full, deleted its oldest catalog early", "key", key)
	}
	return err
}

// splitCatalogs lists the catalogs of a directory, oldest first. The essential ones are the newest backup, the newest complete one, kept
// backups, and those that no link names yet.
func (s *Service) splitCatalogs(ctx context.Context, store *repo.Store) (older, essential []bucket.Object, err error) {
	b := s.Catalog.Bucket()
	complete := b.Chain.Newest
	for b.Backup.Key == "" && complete.Lacks > 0 { // after a take-over, only the chain tells
		if complete, err = repo.Predecessor(ctx, store.Bucket, complete); err != nil {
			return nil, nil, err
		}
	}
	all, err := repo.ListCatalogs(ctx, store.Bucket, s.Now(), s.Now())
	for _, o := range all {
		if o.Key >= b.Chain.Newest.Key || o.Key == b.Backup.Key || o.Key == complete.Key || b.Chain.Keeps(o.Key) {
			essential = append(essential, o)
		} else {
			older = append(older, o)
		}
	}
	return older, essential, err
}

// withdrawBlobs deletes objects that none of the remaining catalogs lists, until it has freed that many bytes. No restore can use them.
// It takes only retired blobs and those that a node can upload again, and none that a clone may have made cold.
func (s *Service) withdrawBlobs(ctx context.Context, store *repo.Store, remaining []bucket.Object, needed int64) (freed int64, err error) {
	listed := map[catalog.Digest]bool{}
	for _, o := range remaining {
		err := savedcatalog.EachBlob(ctx, store.Bucket, o.Key, func(b backup.Blob) error {
			listed[b.Digest] = true
			return nil
		})
		if err != nil { // the catalog may list any blob
			s.Logger.Warn("cannot make room in the backup directory, because a catalog is unreadable", "key", o.Key, "err", err)
			return 0, ctx.Err()
		}
	}
	for first := 0; first < 256 && freed < needed; first++ {
		objects, err := repo.ListFolder(ctx, store.Bucket, byte(first))
		if err != nil {
			return freed, err
		}
		for _, o := range objects {
			object, isBlob := catalog.ParseObjectKey(o.Key)
			if freed >= needed || !isBlob || listed[object.Digest] {
				continue
			}
			deleted, err := s.withdraw(ctx, store, object)
			if err != nil {
				return freed, err
			}
			if deleted {
				freed += o.Size
			}
		}
	}
	return freed, nil
}

// withdraw deletes an object if it is no cluster's only copy, and reports whether it did.
func (s *Service) withdraw(ctx context.Context, store *repo.Store, object catalog.Blob) (bool, error) {
	row, err := s.Catalog.Blob(object.Digest)
	if errors.Is(err, catalog.ErrNotFound) { // a newer catalog may need it
		return false, nil
	} else if err != nil {
		return false, err
	}
	b := s.Catalog.Bucket()
	isCurrent := row.ObjectKey() == object.ObjectKey()
	isReplaceable := isCurrent && slices.ContainsFunc(row.Holders, s.Cluster.Alive) && !b.IsOld(row.AddedAt, s.Catalog.ClusterTime())
	isUnneeded := repo.IsRetired(object, row) && b.KeepLocalMillis == 0
	if !isReplaceable && !isUnneeded {
		return false, nil
	}
	if err := store.Remove(ctx, object.ObjectKey()); err != nil {
		return false, err
	}
	s.Logger.Warn("backup directory is full, deleted an object that is in no backup", "blob", row.Digest)
	if isReplaceable {
		err = s.Link.Mark(ctx, []catalog.ObjectMark{row.Mark(store.Number, catalog.ObjectAbsent)})
	}
	return true, err
}

// announceDeletion queues the retired blobs for deletion although no catalog fits. A link without a new catalog displaces all clones
// as a backup would, so they get the same time to object.
func (s *Service) announceDeletion(ctx context.Context, store *repo.Store, deletions *deleter) error {
	if err := s.reconcileChain(ctx, store); err != nil {
		return err
	}
	b := s.Catalog.Bucket()
	hasConflict := b.Chain.Objector != "" || s.objectionUnreadable.Load()
	if hasConflict || b.AwaitsChain() || deletions.isWaiting(b) {
		return nil
	}
	v := &bucketScan{Service: s, store: store}
	if err := v.reconcileListing(ctx); err != nil || len(v.retired) == 0 {
		return err
	}
	link := b.Chain.Newest
	link.Number++
	link.TakeOver, link.State, link.Kept = link.Number, s.Catalog.Info().Hash, b.Chain.Kept
	if err := s.appendLink(ctx, store, link, 0); err != nil {
		return err
	}
	deletions.add(store, link, v.retired)
	return nil
}

// useFreedRoom runs after a deletion, and repeats the uploads and the backup that may have failed for lack of space.
func (s *Service) useFreedRoom(ctx context.Context, store *repo.Store) error {
	if !store.URL().IsDirectory() {
		return nil
	}
	store.HoldUploads(0)
	if _, err := s.Link.Measure(ctx, store); err != nil {
		return err
	}
	s.Replicator.Hurry()
	if !s.Link.Fails(repo.Backup) {
		return nil
	}
	_, err := s.Cluster.Propose(ctx, raftfsm.RecordBucketTasks{Number: store.Number, AskBackup: true})
	return err
}
