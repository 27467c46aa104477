package replication

import (
	"context"
	"fmt"
	"io"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket/repo"
)

// theBucket stands for the bucket in a list of sources.
const theBucket catalog.NodeID = "bucket"

// maxOpening bounds the requests that wait for the first bytes of an object.
const maxOpening = 64

// withBucket adds the bucket to the sources of a blob, if it has the blob. It comes last, unless no member should have the blob.
func withBucket(row catalog.Blob, sources []catalog.NodeID) []catalog.NodeID {
	switch {
	case row.Cold:
		return slices.Concat([]catalog.NodeID{theBucket}, sources)
	case row.InBucket:
		return slices.Concat(sources, []catalog.NodeID{theBucket})
	}
	return sources
}

// needsBucket reports whether a transfer will come from the bucket, because no running member has the blob.
func (r *Replicator) needsBucket(t transfer) bool {
	if !slices.Contains(t.sources, theBucket) {
		return false
	}
	row, err := r.stored(t.want.Digest)
	return err == nil && !slices.ContainsFunc(row.Holders, r.cfg.Alive)
}

// replacedByPush reports whether a push has stored another packed form here while this form came from the bucket.
func (r *Replicator) replacedByPush(w Wanted) bool {
	row, local, err := r.look(w.Digest)
	if err != nil || row == nil || local == nil || local.Packed == w.Packed {
		return false
	}
	return row.Packed != w.Packed || len(row.Holders) == 0 && r.inPush(w.Digest)
}

func (r *Replicator) trustObject(d catalog.Digest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.doubts, doubt{d, theBucket})
}

func (r *Replicator) doubtsObject(d catalog.Digest) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, ok := r.doubts[doubt{d, theBucket}]
	return ok
}

// noteRead records the result of a read from the bucket.
func (r *Replicator) noteRead(row catalog.Blob, err error) {
	switch {
	case !repo.IsBad(err):
		r.cfg.Bucket.Note(repo.Read, err)
	case row.InBucket:
		r.distrust(row.Digest, theBucket)
	}
}

// transferObject is transfer for the bucket. It needs one request, because each one has a high latency.
func (r *Replicator) transferObject(ctx context.Context, st *blobstore.Staging, t transfer, offset int64) (got int64, err error) {
	row, err := r.stored(t.want.Digest)
	if err != nil {
		return 0, err
	}
	if row.Packed != t.want.Packed {
		return 0, errOtherCopy
	}
	body := r.objectSource(row).Stream(ctx, offset)
	defer body.Close()
	for pause := r.pacing(t); err == nil && offset+got < row.Packed.Size; {
		n := min(piece, row.Packed.Size-offset-got)
		if t.gate != nil {
			if n, err = t.gate(ctx, n); err != nil {
				break
			}
		}
		n, err = io.CopyN(io.NewOffsetWriter(st, offset+got), body, n)
		if got += n; t.why != awaited {
			r.pulled.Add(n)
		}
		pause(int(n))
	}
	return got, err
}

// identifyObject is identify for the bucket. It remembers the header of a large cabinet. An answer from the disk cache needs no more
// than that, so a cold file that is in use causes no requests.
func (b *remoteBlob) identifyObject(ctx context.Context) error {
	r := b.r
	if head := r.memory.get(b.row); head != nil && r.cfg.Bucket.Cached(b.row) {
		b.head = head
		return nil
	}
	select {
	case r.opening <- struct{}{}:
		defer func() { <-r.opening }()
	case <-ctx.Done():
		return fmt.Errorf("%d other requests are already waiting for the backup location", maxOpening)
	}
	err := b.identify(ctx, r.cfg.Stall)
	if err == nil && b.Size() > maxRemembered && b.row.Packed.Container == catalog.ContainerCab {
		r.memory.add(b.row, b.head)
	}
	return err
}
