package bucket

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	minPartSize   = 16 << 20
	maxParts      = 10_000
	parallelParts = 4
	abortTimeout  = 3 * time.Second
)

// An upload sends one object in parts, which are numbered from 1.
type upload interface {
	putPart(ctx context.Context, number int, p part) (id string, err error)
	complete(ctx context.Context, ids []string) error
	abort(ctx context.Context)
}

// A part is the body of one request. It is read once for the checksum and once for each attempt, so it needs no buffer.
type part struct {
	source       io.ReaderAt
	offset, size int64
	md5          string // in base64
}

func newPart(source io.ReaderAt, offset, size int64) (part, error) {
	p := part{source: source, offset: offset, size: size}
	sum := md5.New()
	if n, err := io.CopyN(sum, p.reader(), size); err != nil {
		return p, fmt.Errorf("read the file to upload at byte %d: %w", offset+n, err)
	}
	p.md5 = base64.StdEncoding.EncodeToString(sum.Sum(nil))
	return p, nil
}

func (p part) reader() io.Reader { return io.NewSectionReader(p.source, p.offset, p.size) }

// Put stores the first size bytes of r, which it reads concurrently. A server verifies their MD5, and a directory syncs them.
// If Put fails, the object may still have been stored, and on some servers an older object with this key is gone.
func (b *Bucket) Put(ctx context.Context, key string, r io.ReaderAt, size int64) error {
	remote, isRemote := b.service.(remoteService)
	if !isRemote {
		_, err := b.putWhole(ctx, key, part{source: r, size: size})
		return err
	}
	if size > minPartSize {
		return b.putInParts(ctx, remote, key, r, size)
	}
	p, err := newPart(r, 0, size)
	if err == nil {
		_, err = b.putWhole(ctx, key, p)
	}
	return err
}

// PutPaced is Put with a limit for the rate. It calls pace before it sends each piece of at most 16 KiB, also in retries, and
// concurrently for the parts of a large object. Time in pace is no stall. An error of pace ends the upload. A nil pace sets no limit.
func (b *Bucket) PutPaced(ctx context.Context, key string, r io.ReaderAt, size int64, pace func(ctx context.Context, bytes int) error) error {
	if pace == nil {
		return b.Put(ctx, key, r, size)
	}
	upload, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	paced := context.WithValue(upload, paceKey{}, paceFunc(func(request context.Context, bytes int) error {
		err := pace(request, bytes)
		if err != nil && request.Err() == nil { // if only this request has ended, it may be retried
			cancel(err)
		}
		return err
	}))
	err := b.Put(paced, key, r, size)
	if cause := context.Cause(upload); err != nil && cause != nil && ctx.Err() == nil {
		return fmt.Errorf("write %q in the bucket: %w", key, cause)
	}
	return err
}

func (b *Bucket) putWhole(ctx context.Context, key string, p part) (versioned bool, err error) {
	err = b.write(ctx, key, func() (err error) {
		versioned, err = b.service.put(ctx, b.url.prefix+key, p)
		return err
	})
	return versioned, err
}

func (b *Bucket) putInParts(ctx context.Context, remote remoteService, key string, r io.ReaderAt, size int64) error {
	var up upload
	err := b.write(ctx, key, func() (err error) {
		up, err = remote.beginUpload(ctx, b.url.prefix+key)
		return err
	})
	if err != nil {
		return err
	}
	ids, err := b.sendParts(ctx, key, up, r, size)
	if err == nil {
		err = b.write(ctx, key, func() error { return up.complete(ctx, ids) })
	}
	if err != nil { // unfinished uploads cost money
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		up.abort(ctx)
	}
	return err
}

// sendParts gives all parts but the last the same size, which Cloudflare R2 requires.
func (b *Bucket) sendParts(ctx context.Context, key string, up upload, r io.ReaderAt, size int64) (ids []string, err error) {
	partSize := max(minPartSize, size/maxParts+1)
	ids = make([]string, (size+partSize-1)/partSize)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelParts)
	for i := range ids {
		group.Go(func() error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			offset := int64(i) * partSize
			p, err := newPart(r, offset, min(partSize, size-offset))
			if err != nil {
				return err
			}
			return b.write(ctx, key, func() (err error) {
				ids[i], err = up.putPart(ctx, i+1, p)
				return err
			})
		})
	}
	return ids, group.Wait()
}

func (b *Bucket) write(ctx context.Context, key string, request func() error) error {
	return b.explain(ctx, "write", key, retry(ctx, request))
}
