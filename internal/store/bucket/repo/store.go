package repo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/cab"
)

// OwnerValid is how long a node relies on the owner that it has read.
const OwnerValid = time.Second

// ErrNotOwner says that this cluster must not change the bucket.
var ErrNotOwner = errmsg.New(nil, remedy.Say("if this cluster should write there, run `symkeep bucket take-over`"), "this cluster does not own the backup location")

// ErrNoOwner says that the bucket has lost its owner, and so perhaps everything else.
var ErrNoOwner = errmsg.New(ErrNotOwner, remedy.Say("check the storage server's disk and the lifecycle rules, then run `symkeep bucket take-over` if this cluster should write there"),
	"the object %q is missing or unreadable", catalog.OwnerKey)

// ErrOtherOwner says that the bucket names another cluster as its owner. It wraps ErrNotOwner.
var ErrOtherOwner = fmt.Errorf("%w", ErrNotOwner)

// errOtherHead is usually temporary, because the local catalog may be behind. If it is not, the node soon finds that it is displaced.
var errOtherHead = fmt.Errorf("the object %q does not point to this cluster's newest backup", HeadKey)

// A Store is one open bucket. Call CheckOwner before each change.
type Store struct {
	*bucket.Bucket
	Number uint64 // see catalog.Bucket

	url     string
	catalog Catalog

	// Astray is set while this node's directory is not the one that the leader sees. CheckOwner then fails.
	Astray atomic.Bool

	ownerCheck, deleteCheck *cachedCheck
	room                    room
}

// A cachedCheck shares the result of a check between callers for OwnerValid.
type cachedCheck struct {
	running chan struct{} // guards the following fields, also during the requests
	at      time.Time
	err     error
}

func newCachedCheck() *cachedCheck { return &cachedCheck{running: make(chan struct{}, 1)} }

// run returns the cached result, or calls check if that has expired or is errOtherHead. Only one check runs at a time, and its result
// is not cached if ctx was canceled.
func (c *cachedCheck) run(ctx context.Context, check func(context.Context) error) error {
	select {
	case c.running <- struct{}{}:
		defer func() { <-c.running }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if time.Since(c.at) < OwnerValid && !errors.Is(c.err, errOtherHead) {
		return c.err
	}
	err := check(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	c.at, c.err = time.Now(), err
	return err
}

// Owner reads the id of the cluster that owns the bucket. It is empty if the bucket has no owner.
func (s *Store) Owner(ctx context.Context) (catalog.ClusterID, error) {
	body, _, err := s.Get(ctx, catalog.OwnerKey, 0)
	if errors.Is(err, bucket.ErrMissing) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer body.Close()
	id, err := io.ReadAll(io.LimitReader(body, 64))
	return catalog.ClusterID(strings.TrimSpace(string(id))), err
}

// Claim makes this cluster the owner.
func (s *Store) Claim(ctx context.Context) error {
	id := strings.NewReader(string(s.catalog.ClusterID()) + "\n")
	return s.Put(ctx, catalog.OwnerKey, id, id.Size())
}

// IsCurrent reports whether the catalog still names this bucket. The number stays if the cluster moves to a copy.
func (s *Store) IsCurrent() bool {
	state := s.catalog.Bucket()
	named, err := bucket.Parse(state.URL)
	return err == nil && state.Number == s.Number && named.SamePlace(s.URL())
}

// CheckID returns nil if the bucket names this cluster as its owner. A copy of the cluster has the same id.
func (s *Store) CheckID(ctx context.Context) error {
	owner, err := s.Owner(ctx)
	switch {
	case isUnreadable(err):
		return ErrNoOwner
	case err != nil:
		return err
	case owner == s.catalog.ClusterID():
		return nil
	case isCorruptID(string(owner), string(s.catalog.ClusterID())):
		return ErrNoOwner
	}
	return errmsg.Errorf(ErrOtherOwner, "the backup location belongs to cluster %q", owner)
}

// isCorruptID reports whether found is binary garbage, or the ID own after truncation or with one changed byte. Cluster IDs are
// random, so another cluster's ID is never that similar.
func isCorruptID(found, own string) bool {
	changed := 0
	for i, c := range []byte(found) {
		if c < ' ' || c > '~' {
			return true
		}
		if i >= len(own) || c != own[i] {
			changed++
		}
	}
	return changed <= 1
}

// CheckOwner returns nil if this cluster may change the bucket now: it has the id of the owner, and descends from the newest backup.
func (s *Store) CheckOwner(ctx context.Context) error {
	switch state := s.catalog.Bucket(); {
	case !s.IsCurrent():
		return ErrNoBucket
	case !state.Writable():
		return ErrNotBackingUp
	case s.Astray.Load():
		return OtherDirectory(s.URL())
	}
	return s.ownerCheck.run(ctx, s.checkOwnerAndHead)
}

// checkOwnerAndHead accepts the link before the newest too, because the catalog gets each link before the bucket does.
// Its errors never satisfy IsBad, because callers would blame the blob that they are working on.
func (s *Store) checkOwnerAndHead(ctx context.Context) error {
	if err := s.CheckID(ctx); err != nil {
		return err
	}
	head, err := readLink(ctx, s.Bucket, HeadKey)
	if isUnreadable(err) {
		return errOtherHead
	}
	if err != nil && !errors.Is(err, bucket.ErrMissing) {
		return err
	}
	own := s.catalog.Bucket().Chain.Newest
	if !head.Is(own) && head.Number+1 != own.Number {
		return errOtherHead
	}
	return nil
}

// Remove deletes an object, but only if this cluster can confirm that it owns the bucket and that no other cluster objects.
func (s *Store) Remove(ctx context.Context, key string) error {
	if err := s.CheckOwner(ctx); err != nil {
		return err
	}
	if objector := s.catalog.Bucket().Chain.Objector; objector != "" {
		return Objected(objector)
	}
	if err := s.deleteCheck.run(ctx, s.checkChainAllowsDeletion); err != nil {
		return err
	}
	return s.Delete(ctx, key)
}

// checkChainAllowsDeletion reads the backup chain from the bucket. It returns an error if a record is unreadable, or if another
// cluster has objected to deletions or taken over the chain.
func (s *Store) checkChainAllowsDeletion(ctx context.Context) error {
	chain, err := ReadChain(ctx, s.Bucket)
	switch {
	case err != nil:
		return err
	case len(chain.Unreadable) > 0:
		return DeletionsPaused(chain.Unreadable[0])
	case chain.Objection.From != "":
		return Objected(chain.Objection.From)
	case chain.Displaces(s.catalog.Bucket().Chain.Newest):
		return errOtherHead
	}
	return nil
}

// Erase deletes the objects of all retired generations of a blob.
func (s *Store) Erase(ctx context.Context, row catalog.Blob) error {
	return s.List(ctx, catalog.ObjectPrefix(row.Digest), func(o bucket.Object) error {
		if b, ok := catalog.ParseObjectKey(o.Key); ok && IsRetired(b, row) {
			return s.Remove(ctx, o.Key)
		}
		return nil
	})
}

// IsRetired reports whether a row has retired the generation of an object. That is never undone, so the row may be outdated.
func IsRetired(object, row catalog.Blob) bool {
	return object.Digest == row.Digest && (object.Gen < row.Gen || object.Gen == row.Gen && row.Retired)
}

// Stream returns the bytes of a blob's object from an offset on, unverified. The caller closes the body.
func (s *Store) Stream(ctx context.Context, row catalog.Blob, offset int64) (io.ReadCloser, error) {
	body, size, err := s.Get(ctx, row.ObjectKey(), offset)
	if err == nil && size != row.Packed.Size {
		body.Close()
		return nil, wrongSize(row, size)
	}
	return body, err
}

// StatBlob requests one byte of the object of a blob. See IsBad for its errors.
func StatBlob(ctx context.Context, b *bucket.Bucket, row catalog.Blob) (bucket.Object, error) {
	o, err := b.Stat(ctx, row.ObjectKey())
	if err == nil && o.Size != row.Packed.Size {
		err = wrongSize(row, o.Size)
	}
	return o, err
}

func wrongSize(row catalog.Blob, size int64) error {
	return fmt.Errorf("object %s: %d bytes, expected %d: %w", row.ObjectKey(), size, row.Packed.Size, bucket.ErrDamaged)
}

// CheckLasts returns nil if the object of a blob exists, and neither another owner nor a lifecycle rule will delete it.
func (s *Store) CheckLasts(ctx context.Context, row catalog.Blob) error {
	if err := s.CheckOwner(ctx); err != nil {
		return err
	}
	o, err := StatBlob(ctx, s.Bucket, row)
	if err == nil && o.Expires != "" {
		return Expiring(o.Expires)
	}
	return err
}

// Verify reads the whole object of a blob. See IsBad for its errors.
func (s *Store) Verify(ctx context.Context, row catalog.Blob) error {
	r := s.Reader(ctx, row.ObjectKey(), row.Packed.Size)
	defer r.Close()
	err := VerifyForm(ctx, r, row)
	if errors.Is(err, bucket.ErrMissing) {
		owner, ownerErr := s.Owner(ctx)
		if owner == "" && !isUnreadable(ownerErr) { // the server may have started without its disk
			return cmp.Or(ownerErr, ErrNoOwner)
		}
	}
	return err
}

// VerifyForm returns nil if r has the packed form of a row.
func VerifyForm(ctx context.Context, r io.ReaderAt, row catalog.Blob) error {
	info, err := cab.Verify(ctx, r, row.Packed.Size)
	if err == nil && (info.RawSHA256 != row.Digest || info.PackedSHA256 != row.Packed.SHA256) {
		return fmt.Errorf("blob %s: the compressed file has hash %x, expected %s: %w", row.Digest, info.PackedSHA256, row.Packed.SHA256, cab.ErrCorrupt)
	}
	return err
}

// IsBad reports whether an error proves that an object is missing or damaged.
func IsBad(err error) bool {
	return errors.Is(err, bucket.ErrMissing) || errors.Is(err, bucket.ErrDamaged) || errors.Is(err, cab.ErrCorrupt) || errors.Is(err, cab.ErrFormat)
}
