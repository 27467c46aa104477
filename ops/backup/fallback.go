package backup

import (
	"context"
	"errors"
	"sync/atomic"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/store/bucket/source"
	backupfile "symkeep/raftfsm/backup"
)

// A fallback is the bucket of the cluster that a backup file is from. A restored cluster reads the blobs that the backup lacks from there.
// It is safe for concurrent use, and nil has no blobs.
type fallback struct {
	bucket *bucket.Bucket
	failed atomic.Pointer[error] // why the bucket cannot be read; then it gets no more requests
}

// openFallback returns nil if url is empty. It sends no request.
func openFallback(url string, req api.RestoreRequest) *fallback {
	if url == "" {
		return nil
	}
	b, err := source.Open(url, req, nil)
	f := &fallback{bucket: b}
	if err != nil {
		f.failed.Store(&err)
	}
	return f
}

// has reads a blob from the bucket, and reports whether it is intact.
func (f *fallback) has(ctx context.Context, b backupfile.Blob) bool {
	if f == nil || f.failed.Load() != nil {
		return false
	}
	row := catalog.Blob{Digest: b.Digest, Gen: b.Gen, Packed: b.Packed}
	object := f.bucket.Reader(ctx, row.ObjectKey(), b.Packed.Size)
	defer object.Close()
	err := repo.VerifyForm(ctx, object, row)
	if isAboutObject := repo.IsBad(err) || errors.Is(err, bucket.ErrArchived); err != nil && !isAboutObject {
		f.failed.Store(&err)
	}
	return err == nil
}

// failure says why the bucket could not be read, or returns "".
func (f *fallback) failure() string {
	if f == nil || f.failed.Load() == nil {
		return ""
	}
	return errmsg.Line(*f.failed.Load())
}

func (f *fallback) close() {
	if f != nil && f.bucket != nil {
		f.bucket.Close()
	}
}
