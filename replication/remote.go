package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/bucket/download"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/watchdog"
)

// firstPatience is how long a member may send nothing before a read turns to another holder. An open blob doubles this time with
// each change, because then the link or this node may be slow, and not the member.
const firstPatience = 500 * time.Millisecond

// A remoteBlob reads the copy of another member, or the object in the bucket. It keeps only the frame of the packed file in memory,
// so every other read is a request, unless the Replicator remembers the blob. Callers should read large parts, and several at once.
type remoteBlob struct {
	r      *Replicator
	row    catalog.Blob
	ctx    context.Context // of the open blob; ends with Close
	cancel context.CancelFunc
	object func() *download.Object // joins it at the first call

	head, tail []byte // the first and last bytes; they don't change after Open has returned

	mu       sync.Mutex
	sources  []catalog.NodeID // the one that answered last comes first
	patience time.Duration
}

func (r *Replicator) newRemote(ctx context.Context, row catalog.Blob, sources []catalog.NodeID) *remoteBlob {
	b := &remoteBlob{r: r, row: row, sources: sources, patience: firstPatience}
	b.ctx, b.cancel = context.WithCancel(context.WithoutCancel(ctx))
	b.object = sync.OnceValue(func() *download.Object { return r.shared.Join(b.ctx, r.objectSource(row)) })
	return b
}

// identify reads the frame of the copy, and checks that it is the established form. ctx ends it.
func (b *remoteBlob) identify(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	stop := context.AfterFunc(ctx, b.cancel)
	defer stop()
	if err := b.fetchFrame(); err != nil {
		return err
	}
	rd, err := cab.Open(b, b.Size())
	if err != nil {
		return err
	}
	if got := catalog.Digest(rd.Info().PackedSHA256); got != b.row.Packed.SHA256 {
		return errOtherCopy
	}
	if !stop() {
		return ctx.Err()
	}
	return nil
}

// fetchFrame fetches the bytes that cab.Open reads, or all bytes of a small blob.
func (b *remoteBlob) fetchFrame() error {
	n := min(cab.MaxFrame(b.row.RawSize), b.Size())
	if b.Size() <= maxRemembered {
		n = b.Size()
	}
	head := make([]byte, n)
	if err := b.fetch(head, 0); err != nil {
		return err
	}
	b.head = head
	if n == b.Size() || b.row.Packed.Container == catalog.ContainerCab {
		return nil
	}
	tail := make([]byte, n)
	if err := b.fetch(tail, b.Size()-n); err != nil {
		return err
	}
	b.tail = tail
	return nil
}

// Size implements Blob.
func (b *remoteBlob) Size() int64 { return b.row.Packed.Size }

// File implements Blob.
func (b *remoteBlob) File() *os.File { return nil }

// Close implements Blob. Reads under way fail.
func (b *remoteBlob) Close() error {
	b.cancel()
	return nil
}

// Sequential reports whether the bytes come from the bucket, which sends them as one stream.
func (b *remoteBlob) Sequential() bool { return b.currentSource() == theBucket }

// Distrust says that what was read last did not decode: Open asks other members first from
// then on.
func (b *remoteBlob) Distrust() { b.r.distrust(b.row.Digest, b.currentSource()) }

func (b *remoteBlob) currentSource() catalog.NodeID {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.sources) == 0 { // the blob exists only in this node's memory
		return ""
	}
	return b.sources[0]
}

// ReadAt implements io.ReaderAt. Its errors wrap catalog.ErrUnavailable.
func (b *remoteBlob) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, fmt.Errorf("blob %s: read at %d: negative offset", b.row.Digest, off)
	}
	if off >= b.Size() {
		return 0, io.EOF
	}
	n := min(int64(len(p)), b.Size()-off)
	tailStart := b.Size() - int64(len(b.tail))
	switch whole := b.r.remembered(b.row); {
	case whole != nil:
		copy(p, whole[off:])
	case off+n <= int64(len(b.head)):
		copy(p, b.head[off:])
	case off >= tailStart:
		copy(p, b.tail[off-tailStart:])
	case n > 0:
		if err := b.fetch(p[:n], off); err != nil {
			return 0, err
		}
	}
	if n < int64(len(p)) {
		return int(n), io.EOF
	}
	return int(n), nil
}

// fetch fills p from the first source that works. While another holder is available, it gives up on a silent member early, and
// returns to it only after all other sources have failed.
func (b *remoteBlob) fetch(p []byte, off int64) error {
	b.mu.Lock()
	queue, patience := slices.Clone(b.sources), b.patience
	b.mu.Unlock()
	firstRound := len(queue)
	var tried []error
	for i := 0; i < len(queue) && b.ctx.Err() == nil; i++ {
		src := queue[i]
		toBegin, toContinue := b.r.toBegin(), b.r.cfg.Stall
		impatient := i < firstRound && patience < toBegin && slices.ContainsFunc(queue[i+1:firstRound], b.isGoodHolder)
		if impatient {
			toBegin, toContinue = patience, patience
		}
		var err error
		if src == theBucket {
			err = b.object().Fill(b.ctx, p, off)
		} else {
			err = b.fetchFromMember(src, p, off, toBegin, toContinue)
		}
		if err == nil {
			if i > 0 {
				b.prefer(src)
			}
			return nil
		}
		tried = append(tried, fmt.Errorf("from %s: %w", src, err))
		if errors.Is(err, watchdog.ErrStalled) {
			b.r.noteSilent(src)
			if impatient {
				queue = append(queue, src)
			}
		}
	}
	tried = append(tried, b.ctx.Err())
	return errmsg.Errorf(catalog.ErrUnavailable, "blob %s: offset %d: %v", b.row.Digest, off, errors.Join(tried...))
}

// isGoodHolder reports whether a source is a member that is likely to send correct bytes now.
func (b *remoteBlob) isGoodHolder(src catalog.NodeID) bool {
	if src == theBucket || !b.r.cfg.Works(src) {
		return false
	}
	b.r.mu.Lock()
	defer b.r.mu.Unlock()
	return !b.r.doubted(b.row.Digest, src)
}

// prefer makes later reads ask src first.
func (b *remoteBlob) prefer(src catalog.NodeID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.sources[0] != src {
		b.sources = append([]catalog.NodeID{src}, without(b.sources, src)...)
		b.patience = min(2*b.patience, b.r.toBegin())
	}
}

// fetchFromMember fills p from one member's copy. The limits apply to the response header, and to each pause after it.
func (b *remoteBlob) fetchFromMember(src catalog.NodeID, p []byte, off int64, toBegin, toContinue time.Duration) error {
	ctx, dog := watchdog.Start(b.ctx, toBegin)
	defer dog.Stop()
	body, total, err := b.r.cfg.Peers.Blob(ctx, b.r.cfg.PeerAddr(src), b.row.Digest, off, int64(len(p)))
	if err != nil {
		return dog.Explain(err)
	}
	defer body.Close()
	if total != b.Size() {
		return errOtherCopy
	}
	_, err = io.ReadFull(dog.Reader(body, toContinue, nil), p)
	return err
}
