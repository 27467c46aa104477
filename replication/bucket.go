package replication

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
)

// This file copies blobs to the bucket, and makes old ones cold. The leader deletes the objects of retired ones, after a backup.

const (
	bucketWorkers = 16       // of each lane that waits for the bucket
	uploadShare   = 64 << 10 // bytes per second of a limited rate for each upload, because servers close connections that are too slow
	smallUpload   = 64 << 10 // bytes; larger uploads are limited to bucketWorkers, because of their buffers
	bucketPoll    = time.Second
	bucketPause   = time.Second // of a worker after an error, so that a long queue does not flood a failing bucket
	freshCopy     = time.Minute // a newer copy of a cold blob stays, because a share or a push is about to use it
	justStarted   = 24 * time.Hour
	scanCost      = 50 // the time between two scans is at least this many times as long as a scan
)

// inCharge reports whether this node is the first running one among some members, in an order that depends on the blob.
func (v view) inCharge(d catalog.Digest, among []catalog.NodeID) bool {
	for _, id := range slices.Concat(v.placement.Order(d), among) { // the order has no draining members
		if slices.Contains(among, id) && v.alive(id) {
			return id == v.self
		}
	}
	return false
}

// decideHeld is decide for a blob whose copy is on this node, and stays here.
func (r *Replicator) decideHeld(v view, row catalog.Blob, local blobstore.Entry) action {
	switch {
	case !v.bucket.Writable() || row.Refs == 0 || !v.inCharge(row.Digest, row.Holders):
		return leave
	case !row.InBucket:
		return upload
	case row.AddedAt == 0 && v.now.Sub(local.StoredAt).Milliseconds() < v.bucket.KeepLocalMillis:
		return leave // old versions stored no time in the row, so only the copy has one
	case v.bucket.Evicts() && !v.bucket.AwaitsChain() && v.bucket.IsOld(row.AddedAt, v.clock) && !r.inPush(row.Digest):
		return makeCold
	}
	return leave
}

// decideCold is decide for a cold blob.
func (r *Replicator) decideCold(v view, row catalog.Blob, local *blobstore.Entry) action {
	a := leave
	switch old := v.bucket.IsOld(row.AddedAt, v.clock); {
	case local != nil && (!old || !v.bucket.Evicts()), !old && v.inCharge(row.Digest, r.members()):
		a = makeLocal
	case local != nil && v.now.Sub(local.StoredAt).Abs().Milliseconds() >= min(v.bucket.KeepLocalMillis, freshCopy.Milliseconds()):
		a = evict
	}
	if a != leave && r.inPush(row.Digest) {
		return leave // the push brings copies, and the blob is cold until their receipt
	}
	return a
}

func (r *Replicator) inPush(d catalog.Digest) bool {
	listed, err := r.cfg.Bucket.Catalog.InPush(d)
	return listed || err != nil
}

// actOnBucket is act for the actions of bucketLane.
func (r *Replicator) actOnBucket(ctx context.Context, a action, row catalog.Blob) (*fact, error) {
	t, work, state := r.newTask("", row), repo.Read, catalog.ObjectPresent
	switch a {
	case upload:
		t.Kind, work = peerapi.UploadObject, repo.Upload
	case makeCold:
		t.Kind, state = peerapi.ReadBackObject, catalog.ObjectCold
	case evict:
		t.Kind, state = r.checkBeforeEviction(row.Digest), catalog.ObjectCold
	case verifyObject:
		r.trustObject(row.Digest)
		if t.Kind = peerapi.VerifyObject; row.Cold {
			state = catalog.ObjectCold
		}
	}
	var err error
	if a != makeLocal { // which changes only the catalog
		err = r.runAnywhere(ctx, work, t, row)
	}
	if a == evict && err == nil {
		err = r.remove(ctx, evict, row.Digest)
	}
	if work == repo.Read && repo.IsBad(err) {
		r.log.Warn("object is missing or corrupt in the backup location", "blob", row.Digest, "err", err)
		state, err = catalog.ObjectAbsent, nil
	}
	if err != nil {
		sleep.For(ctx, bucketPause)
		return nil, err
	}
	if state == row.ObjectState() {
		return nil, nil
	}
	return &fact{digest: row.Digest, mark: new(row.Mark(t.Bucket, state))}, nil
}

// runHere runs a task with this node's access to the bucket.
func (r *Replicator) runHere(ctx context.Context, t peerapi.ObjectTask, row catalog.Blob) error {
	s, err := r.cfg.Bucket.Current()
	if err != nil {
		return err
	}
	if s.Number != t.Bucket {
		return repo.ErrNoBucket
	}
	switch t.Kind {
	case peerapi.UploadObject:
		return r.upload(ctx, s, row)
	case peerapi.VerifyObject:
		err := s.Verify(ctx, row)
		if errors.Is(err, bucket.ErrUnreadable) && len(row.Holders) == 0 {
			// No node could replace the object, so keep trying it for debuggers. The next comparison decides whether it is lost.
			return errmsg.Errorf(bucket.ErrUnavailable, "%v", err)
		}
		return err
	case peerapi.ReadBackObject:
		return r.readBack(ctx, s, row)
	case peerapi.ProbeObject:
		return s.CheckLasts(ctx, row)
	}
	return errmsg.New(nil, remedy.Say("upgrade this node"), "unknown bucket task %q", t.Kind)
}

// openForUpload opens this node's copy. If this node uploads for a peer and is no holder, it downloads a temporary copy.
func (r *Replicator) openForUpload(ctx context.Context, row catalog.Blob) (_ io.ReaderAt, release func(), _ error) {
	if slices.Contains(row.Holders, r.cfg.Self) {
		f, _, err := r.store.OpenBlob(row.Digest)
		return f, func() { f.Close() }, err
	}
	st, _, err := r.download(ctx, transfer{want: Wanted{row.Digest, row.RawSize, row.Packed}, sources: r.byReach(row.Holders), why: balancing})
	return st, st.Abort, err
}

// upload verifies a copy, and sends it to the bucket.
func (r *Replicator) upload(ctx context.Context, s *repo.Store, row catalog.Blob) error {
	if err := s.CheckOwner(ctx); err != nil {
		return err
	}
	if row.Packed.Size > smallUpload {
		select {
		case r.largeUploads <- struct{}{}:
			defer func() { <-r.largeUploads }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	done, err := r.cfg.Bucket.Admit(ctx, s, row.Packed.Size)
	if err != nil {
		return err
	}
	defer done()
	f, release, err := r.openForUpload(ctx, row)
	if err != nil {
		return err
	}
	defer release()
	if err := repo.VerifyForm(ctx, pacedReaderAt{f, r.pace.after}, row); err != nil {
		if isDamage(err) {
			r.Suspect(row.Digest, err)
		}
		return err
	}
	if err := s.PutPaced(ctx, row.ObjectKey(), f, row.Packed.Size, r.cfg.Bucket.Pace); err != nil {
		return err
	}
	if !s.IsCurrent() {
		return repo.ErrNoBucket
	}
	return nil
}

// readBack verifies an object that is about to become the only copy.
func (r *Replicator) readBack(ctx context.Context, s *repo.Store, row catalog.Blob) error {
	if err := s.CheckLasts(ctx, row); err != nil {
		return err
	}
	if row.Packed.Size >= largeFrom { // each reader takes megabytes
		select {
		case r.largeFetches <- struct{}{}:
			defer func() { <-r.largeFetches }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	object := s.Reader(ctx, row.ObjectKey(), row.Packed.Size)
	defer object.Close()
	return repo.VerifyForm(ctx, pacedReaderAt{object, r.pace.after}, row)
}

// checkBeforeEviction returns the task that proves that the object of a cold blob is still there. A node that has just started has all
// of the object read, because the blob may have become cold weeks ago.
func (r *Replicator) checkBeforeEviction(d catalog.Digest) peerapi.ObjectTaskKind {
	if e, err := r.store.Stat(d); err == nil && e.StoredAt.Before(r.started) && r.cfg.Now().Sub(r.started) < justStarted {
		return peerapi.ReadBackObject
	}
	return peerapi.ProbeObject
}

// bucketLoop finds the work for the bucket that no change of a row announces: blobs become old, settings change, and the member in
// charge of a blob dies.
func (r *Replicator) bucketLoop(ctx context.Context) error {
	var seen catalog.Bucket
	var wereAway []catalog.NodeID
	var scanned time.Time
	var took time.Duration
	for sleep.For(ctx, bucketPoll) {
		b := r.cfg.Bucket.State()
		if b.URL == "" {
			continue
		}
		away := slices.DeleteFunc(r.members(), r.cfg.Alive)
		newSettings := b.Number != seen.Number || b.BucketSettings != seen.BucketSettings
		newBackup := b.BackupAsked != seen.BackupAsked || b.AwaitsChain() != seen.AwaitsChain() // the first backup allows cold files
		changed := newSettings || newBackup || !slices.Equal(away, wereAway)
		every := time.Minute
		if b.KeepLocalMillis > 0 {
			every = min(every, time.Duration(b.KeepLocalMillis)*time.Millisecond/4)
		}
		if !changed && time.Since(scanned) < max(every, scanCost*took) {
			continue
		}
		seen, wereAway, scanned = b, away, time.Now()
		if err := r.scanForBucket(ctx); err != nil && ctx.Err() == nil {
			r.log.Warn("could not scan for blobs to upload to the backup location", "err", err)
		}
		if took = time.Since(scanned); changed {
			r.Hurry()
		}
	}
	return nil
}

// scanForBucket queues the blobs that are not where the settings of the bucket want them. It sends no request.
func (r *Replicator) scanForBucket(ctx context.Context) error {
	oldest := r.cfg.Catalog.ClusterTime()
	for after := (catalog.Digest{}); ctx.Err() == nil; {
		rows, err := r.cfg.Catalog.Blobs(after, passPage)
		if err != nil || len(rows) == 0 {
			r.oldestWaiting.Store(int64(oldest))
			return err
		}
		var items []item
		v := r.view()
		for _, row := range rows {
			if after = row.Digest; !row.InBucket && (row.Refs == 0 || row.Packed.Size == 0) {
				continue
			}
			if !row.InBucket {
				oldest = min(oldest, row.AddedAt)
			} else if !row.Cold && !v.bucket.IsOld(row.AddedAt, v.clock) && len(row.Holders) > 0 {
				continue
			}
			local, err := r.stat(row.Digest)
			if err != nil {
				return err
			}
			if i, ok := r.itemFor(v, row.Digest, &row, local); ok {
				items = append(items, i)
			}
		}
		if err := r.queue.offer(r.cfg.Now(), items); err != nil {
			return err
		}
		signal(r.wake)
	}
	return ctx.Err()
}

// OldestWaiting returns a time before which no blob was pushed that the bucket lacked at the last scan.
func (r *Replicator) OldestWaiting() catalog.ClusterTime {
	return catalog.ClusterTime(r.oldestWaiting.Load())
}
