package repo

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"sync/atomic"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/sys/sleep"
)

// Every deletion waits for a new backup, so a directory must keep room for one. FORMAT.md describes the reserve.

const (
	reservedCatalogs = 3 // the next one, and two that can't be replaced yet

	// Each of these margins is a share of the disk, up to a number of bytes.
	slackShare, maxSlack       = 0.02, 1 << 30  // for links, other programs, and the uploads of other nodes
	pushRoomShare, maxPushRoom = 0.12, 16 << 30 // that pushes still have on a data disk when the backup stops
	ballastShare, maxBallast   = 0.005, 1 << 20 // enough for the records that a deletion needs
	warningShare               = 0.15           // above the reserve
	minWarningLimit            = 16 << 30       // the warning margin is limited to this, or to the size of a larger backup

	raftShare = 0.03 // of a data disk, which even catalogs leave free

	ballastKey = ".symkeep-ballast"
	admitPoll  = 200 * time.Millisecond
)

// Space describes the file system of a backup directory, in bytes. Size is 0 if it is unknown, and for S3 and Azure.
type Space struct {
	Size, Free int64
	Reserve    int64 // blobs leave this much free
	Low        bool  // the free space is close to the reserve
}

// IsExhausted reports whether only the reserve is left.
func (sp Space) IsExhausted() bool { return sp.Size > 0 && sp.Free <= sp.Reserve }

// room is what a Store knows about its free space.
type room struct {
	measured  atomic.Pointer[Space]
	uploading atomic.Int64              // bytes of this node's running uploads
	heldUntil atomic.Pointer[time.Time] // see HoldUploads
}

// Space returns the last result of Link.Measure. It sends no request.
func (s *Store) Space() Space {
	if sp := s.room.measured.Load(); sp != nil {
		return *sp
	}
	return Space{}
}

// HoldUploads makes Link.Admit refuse all blobs for some time, which replaces any earlier period. It protects room that the free
// space doesn't reveal, such as the rest of a quota.
func (s *Store) HoldUploads(d time.Duration) { s.room.heldUntil.Store(new(time.Now().Add(d))) }

// IsFull reports whether Link.Admit is known to refuse all blobs.
func (s *Store) IsFull() bool { return s.holdsUploads() || s.Space().IsExhausted() }

func (s *Store) holdsUploads() bool {
	until := s.room.heldUntil.Load()
	return until != nil && time.Now().Before(*until)
}

// Measure asks the file system of a directory for its free space.
func (l *Link) Measure(ctx context.Context, s *Store) (Space, error) {
	used, avail, err := s.Usage(ctx)
	if err != nil {
		return Space{}, err
	}
	sp := Space{Size: used + avail, Free: avail}
	if sp.Size > 0 {
		l.setLimits(&sp, s.Space().Low)
	}
	s.room.measured.Store(&sp)
	return sp, nil
}

// setLimits fills in Reserve and Low.
func (l *Link) setLimits(sp *Space, wasLow bool) {
	share := func(part float64) int64 { return int64(part * float64(sp.Size)) }
	b := l.Catalog.Bucket()
	slack := min(share(slackShare), maxSlack)
	sp.Reserve = reservedCatalogs*max(b.Upload.Bytes, l.CatalogSize()) + slack
	if b.SameDisk {
		sp.Reserve = max(sp.Reserve, share(1-l.PushLimit)+min(share(pushRoomShare), maxPushRoom))
	}
	threshold := sp.Reserve + min(share(warningShare), max(minWarningLimit, b.Bytes))
	if wasLow { // so that the alarm doesn't come and go with each catalog
		threshold += slack
	}
	sp.Low = sp.Free < threshold
}

// Admit returns an error that wraps bucket.ErrFull if a blob of this size would use the reserve of a directory. If that depends on
// this node's running uploads, it waits for them. Call done after the upload.
func (l *Link) Admit(ctx context.Context, s *Store, size int64) (done func(), err error) {
	done = func() { s.room.uploading.Add(-size) }
	for {
		uploading := s.room.uploading.Add(size) // before the measurement, so that an upload that ends meanwhile still counts
		sp, err := l.Measure(ctx, s)
		usable := sp.Free - sp.Reserve
		switch {
		case err != nil:
		case s.holdsUploads(), sp.Size > 0 && size > usable:
			err = l.errFull(s)
		case sp.Size == 0 || uploading <= usable:
			return done, nil
		}
		done()
		if err != nil {
			return nil, err
		}
		if !sleep.For(ctx, admitPoll) {
			return nil, ctx.Err()
		}
	}
}

// AdmitCatalog returns an error if a catalog of this size would take the room that the Raft log needs on a data disk. The error doesn't
// wrap bucket.ErrFull, because older backups should not be deleted for the node's own data.
func (l *Link) AdmitCatalog(ctx context.Context, s *Store, size int64) error {
	if !l.Catalog.Bucket().SameDisk {
		return nil
	}
	sp, err := l.Measure(ctx, s)
	if err == nil && sp.Size > 0 && float64(sp.Free-size) < raftShare*float64(sp.Size) {
		return errmsg.Errorf(bucket.ErrRefused, "%v", l.errFull(s))
	}
	return err
}

func (l *Link) errFull(s *Store) error {
	if l.Catalog.Bucket().SameDisk {
		return errmsg.New(bucket.ErrFull, remedy.Say("move the backup to another disk, or remove old builds with `symkeep package purge`"),
			"%s is on the same disk as a node's data, and the remaining space is kept for pushes", s.URL())
	}
	return errmsg.New(bucket.ErrFull, remedy.Say(bucket.FullAdvice), "%s is full, so new files are not backed up", s.URL())
}

// CreateBallast writes the ballast of a directory, unless it exists. Other programs can't take that room, unlike the reserve.
func (s *Store) CreateBallast(ctx context.Context) error {
	if _, err := s.Stat(ctx, ballastKey); !errors.Is(err, bucket.ErrMissing) {
		return err
	}
	data := make([]byte, min(int64(ballastShare*float64(s.Space().Size)), maxBallast))
	rand.Read(data) // a file system may compress zeros
	return s.Put(ctx, ballastKey, bytes.NewReader(data), int64(len(data)))
}

// DeleteBallast returns the number of bytes that it has freed.
func (s *Store) DeleteBallast(ctx context.Context) (int64, error) {
	o, err := s.Stat(ctx, ballastKey)
	if errors.Is(err, bucket.ErrMissing) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return o.Size, s.Remove(ctx, ballastKey)
}
