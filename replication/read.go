package replication

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/download"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/lru"
	"symkeep/internal/sys/watchdog"
)

const (
	readBlock  = download.BlockSize // bytes asked of a peer at a time
	readBlocks = 8                  // kept per open blob

	// identifyFor is the patience with one member's first bytes, so that a debugger
	// who waits some seconds sees the next member tried.
	identifyFor = 3 * time.Second

	doubtFor  = 10 * time.Minute // the member may have mended it since
	maxDoubts = 1000
)

// A Blob is one open copy of a packed blob. ReadAt may be called concurrently.
type Blob interface {
	io.ReaderAt
	io.Closer
	// Size is that of the packed bytes.
	Size() int64
	// File is the local file the Blob reads, nil for a remote one. Closing it
	// instead of the Blob releases everything.
	File() *os.File
}

// Open returns the packed bytes of a blob in the established form: this node's
// copy, else one streamed from a member or the bucket, or remembered if it is small.
// ctx bounds the call only. The error wraps catalog.ErrNotFound if the cluster has no
// such blob, api.ErrLost if every member that held it was removed, and
// catalog.ErrUnavailable if nobody who may hold it gave it: worth a retry.
func (r *Replicator) Open(ctx context.Context, d catalog.Digest) (Blob, error) {
	row, err := r.stored(d)
	if errors.Is(err, catalog.ErrNotFound) && !row.Retired {
		if said, ok := r.heldNow(ctx, d); ok {
			row, err = said, nil
		}
	}
	if err != nil {
		return nil, err
	}
	if !r.isSuspect(d) {
		f, e, err := r.store.OpenBlob(d)
		if err == nil && e.Packed == row.Packed {
			return &localBlob{f, e.Packed.Size}, nil
		}
		if err == nil {
			f.Close()
		} else if !errors.Is(err, catalog.ErrNotFound) {
			r.log.Warn("could not read local replica, trying other nodes", "blob", d, "err", err)
		}
		r.Notify(d)
	}
	if data := r.memory.get(row); int64(len(data)) == row.Packed.Size {
		return keptBlob{bytes.NewReader(data)}, nil
	}
	b, err := r.openRemote(ctx, row)
	if err == nil || len(row.Holders) > 0 {
		return b, err
	}
	if said, ok := r.heldNow(ctx, d); ok { // a copy may not be recorded yet
		return r.openRemote(ctx, said)
	}
	if !row.InBucket {
		err = fmt.Errorf("blob %s: %w", d, api.ErrLost)
	}
	return nil, err
}

// heldNow returns what members say they hold of a blob that this node's catalog does not
// have: those who name it to a node that is behind have it.
func (r *Replicator) heldNow(ctx context.Context, d catalog.Digest) (row catalog.Blob, ok bool) {
	copies := r.survey(ctx, []catalog.Digest{d}).copies[0]
	if len(copies) == 0 {
		return row, false
	}
	form := preferred(copies, r.quorum())
	return catalog.Blob{Digest: d, Packed: form, Holders: copies[form]}, true
}

// stored returns the row of a blob that the cluster holds.
func (r *Replicator) stored(d catalog.Digest) (catalog.Blob, error) {
	row, err := r.cfg.Catalog.Blob(d)
	if err != nil {
		return row, err
	}
	if row.Retired || row.Packed.Size == 0 {
		return row, fmt.Errorf("blob %s: deleted or not yet committed: %w", d, catalog.ErrNotFound)
	}
	return row, nil
}

type localBlob struct {
	f    *os.File
	size int64
}

// ReadAt implements io.ReaderAt.
func (b *localBlob) ReadAt(p []byte, off int64) (int, error) { return b.f.ReadAt(p, off) }

// Close implements Blob.
func (b *localBlob) Close() error { return b.f.Close() }

// Size implements Blob.
func (b *localBlob) Size() int64 { return b.size }

// File implements Blob.
func (b *localBlob) File() *os.File { return b.f }

// remoteBlob reads a copy of other members, block by block.
type remoteBlob struct {
	r      *Replicator
	row    catalog.Blob
	ctx    context.Context // of the open blob; ends with Close
	cancel context.CancelFunc
	object func() *download.Object // joins it at the first call
	head   []byte                  // the first bytes, if they are known without a request

	mu      sync.Mutex
	sources []catalog.NodeID // the one that answered last comes first
	blocks  lru.Map[int64, *block]
}

// block is a part of the packed bytes; data and err are set before done is closed.
type block struct {
	no   int64
	done chan struct{}
	data []byte
	err  error
}

// openRemote finds a member whose copy opens and is the established form.
func (r *Replicator) openRemote(ctx context.Context, row catalog.Blob) (Blob, error) {
	sources := r.byReach(row.Holders)
	if row.Gen > 0 && r.cfg.Bucket.State().URL != "" { // whatever the row says: the blob may become cold while it is open
		sources = append(sources, theBucket)
	}
	sources = r.byTrust(row.Digest, sources)
	var tried []error
	for _, src := range sources {
		if src != theBucket && r.silentLately(src) {
			tried = append(tried, fmt.Errorf("member %s: unreachable", src))
			continue
		}
		b := r.newRemote(ctx, row, []catalog.NodeID{src})
		var err error
		if src == theBucket {
			err = b.identifyObject(ctx)
		} else {
			_, err = b.identify(ctx, identifyFor)
		}
		if err == nil && row.Packed.Size <= readBlock {
			err = b.remember(ctx)
		}
		bad := isDamage(err) || errors.Is(err, errOtherCopy)
		if bad {
			r.shared.Forget(row.Digest)
		}
		if src == theBucket && (bad && row.InBucket || err == nil && !row.InBucket) {
			r.distrust(row.Digest, theBucket)
		}
		if err == nil {
			b.sources = append([]catalog.NodeID{src}, without(sources, src)...)
			return b, nil
		}
		b.Close()
		tried = append(tried, fmt.Errorf("from %s: %w", src, err))
		if ctx.Err() != nil {
			break
		}
		r.noteSilent(src)
	}
	return nil, fmt.Errorf("blob %s: could not be read from any replica: %v: %w", row.Digest, errors.Join(tried...), catalog.ErrUnavailable)
}

// silentFor is how long a member that gossip reports away is not asked again, after it gave nothing. Many
// blobs may have no other holder, and each would wait for it.
const silentFor = 3 * time.Second

func (r *Replicator) silentLately(node catalog.NodeID) bool {
	if r.cfg.Alive(node) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	at, ok := r.silent[node]
	return ok && time.Since(at) < silentFor
}

// noteSilent notes that a member gave nothing.
func (r *Replicator) noteSilent(node catalog.NodeID) {
	if r.cfg.Alive(node) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.silent[node] = time.Now()
}

// A doubt is about a copy of another member, which gave damaged bytes.
type doubt struct {
	blob   catalog.Digest
	member catalog.NodeID
}

// byTrust puts those behind the others whose copy was found damaged lately, the last one
// last.
func (r *Replicator) byTrust(d catalog.Digest, nodes []catalog.NodeID) []catalog.NodeID {
	r.mu.Lock()
	defer r.mu.Unlock()
	var good, bad []catalog.NodeID
	for _, n := range nodes {
		if at, ok := r.doubts[doubt{d, n}]; ok && r.cfg.Now().Sub(at) < doubtFor {
			bad = append(bad, n)
		} else {
			good = append(good, n)
		}
	}
	slices.SortStableFunc(bad, func(a, b catalog.NodeID) int { return r.doubts[doubt{d, a}].Compare(r.doubts[doubt{d, b}]) })
	return append(good, bad...)
}

// Distrust says that what was read last did not decode: Open asks other members first from
// then on.
func (b *remoteBlob) Distrust() {
	b.mu.Lock()
	from := b.sources[0]
	b.mu.Unlock()
	b.r.distrust(b.row.Digest, from)
}

// distrust records a doubt. If it is about the bucket, the object gets verified.
func (r *Replicator) distrust(d catalog.Digest, source catalog.NodeID) {
	r.mu.Lock()
	if len(r.doubts) == maxDoubts {
		clear(r.doubts)
	}
	r.doubts[doubt{d, source}] = r.cfg.Now()
	r.mu.Unlock()
	if source == theBucket {
		r.shared.Forget(d)
		r.Notify(d)
	}
}

func without(nodes []catalog.NodeID, id catalog.NodeID) []catalog.NodeID {
	var out []catalog.NodeID
	for _, n := range nodes {
		if n != id {
			out = append(out, n)
		}
	}
	return out
}

func (r *Replicator) newRemote(ctx context.Context, row catalog.Blob, sources []catalog.NodeID) *remoteBlob {
	b := &remoteBlob{r: r, row: row, sources: sources}
	b.ctx, b.cancel = context.WithCancel(context.WithoutCancel(ctx))
	b.object = sync.OnceValue(func() *download.Object { return r.shared.Join(b.ctx, r.objectSource(row)) })
	return b
}

// identify reads what the copy says of itself, and returns the length of its header. ctx ends it.
func (b *remoteBlob) identify(ctx context.Context, limit time.Duration) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	stop := context.AfterFunc(ctx, b.cancel)
	defer stop()
	rd, err := cab.Open(b, b.row.Packed.Size)
	if err != nil {
		return 0, err
	}
	if got := catalog.Digest(rd.Info().PackedSHA256); got != b.row.Packed.SHA256 {
		return 0, errOtherCopy
	}
	if !stop() {
		return 0, ctx.Err()
	}
	return rd.Body(), nil
}

// remember keeps a blob of one block in memory. The error is that of a damaged copy.
func (b *remoteBlob) remember(ctx context.Context) error {
	data, err := b.block(0)
	if err != nil {
		return err
	}
	return b.r.memory.put(ctx, b.row, data)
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

// ReadAt implements io.ReaderAt. Its errors wrap catalog.ErrUnavailable.
func (b *remoteBlob) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, fmt.Errorf("blob %s: read at %d: negative offset", b.row.Digest, off)
	}
	if off+int64(len(p)) <= int64(len(b.head)) {
		return copy(p, b.head[off:]), nil
	}
	n := 0
	for n < len(p) && off < b.Size() {
		data, err := b.block(off / readBlock)
		if err != nil {
			return n, err
		}
		c := copy(p[n:], data[off%readBlock:])
		n += c
		off += int64(c)
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// block returns a block, fetching it if nobody has or is doing so.
func (b *remoteBlob) block(no int64) ([]byte, error) {
	b.mu.Lock()
	if bl, ok := b.blocks.Get(no); ok {
		b.mu.Unlock()
		<-bl.done
		return bl.data, bl.err
	}
	bl := &block{no: no, done: make(chan struct{})}
	b.blocks.Put(no, bl, 1)
	b.blocks.Trim(readBlocks)
	sources := b.sources
	if sources[0] == theBucket { // its reader has a cache too
		b.blocks.Trim(2)
	}
	b.mu.Unlock()

	bl.data, bl.err = b.fetch(no, sources)
	close(bl.done)
	if bl.err != nil {
		b.forget(bl)
	}
	return bl.data, bl.err
}

func (b *remoteBlob) forget(bl *block) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if kept, _ := b.blocks.Peek(bl.no); kept == bl {
		b.blocks.Delete(bl.no)
	}
}

// fetch asks the sources in turn; one that answers is asked first from then on.
func (b *remoteBlob) fetch(no int64, sources []catalog.NodeID) ([]byte, error) {
	off := no * readBlock
	buf := make([]byte, min(readBlock, b.Size()-off))
	var tried []error
	for i, src := range sources {
		err := b.readFrom(src, buf, off)
		if err == nil {
			if i > 0 {
				b.mu.Lock()
				b.sources = append([]catalog.NodeID{src}, without(sources, src)...)
				b.mu.Unlock()
			}
			return buf, nil
		}
		tried = append(tried, fmt.Errorf("from %s: %w", src, err))
		if b.ctx.Err() != nil {
			break
		}
	}
	return nil, fmt.Errorf("blob %s: offset %d: %v: %w", b.row.Digest, off, errors.Join(tried...), catalog.ErrUnavailable)
}

// readFrom fills buf from one member's copy.
func (r *Replicator) readFrom(ctx context.Context, src catalog.NodeID, row catalog.Blob, buf []byte, off int64) error {
	ctx, dog := watchdog.Start(ctx, r.toBegin())
	defer dog.Stop()
	body, total, err := r.cfg.Peers.Blob(ctx, r.cfg.PeerAddr(src), row.Digest, off, int64(len(buf)))
	if err != nil {
		return dog.Explain(err)
	}
	defer body.Close()
	dog.Reset(r.cfg.Stall)
	if total != row.Packed.Size {
		return errOtherCopy
	}
	_, err = io.ReadFull(body, buf)
	return dog.Explain(err)
}
