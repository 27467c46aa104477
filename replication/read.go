package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

const (
	// maxRemembered is the packed size up to which a blob of other members is fetched at once, and kept in memory.
	maxRemembered = 1 << 20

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
	if r.remembered(row) != nil {
		return r.newRemote(ctx, row, r.readSources(row)), nil
	}
	b, err := r.openRemote(ctx, row)
	if err == nil || len(row.Holders) > 0 {
		return b, err
	}
	if said, ok := r.heldNow(ctx, d); ok { // a copy may not be recorded yet
		return r.openRemote(ctx, said)
	}
	if !row.InBucket {
		err = errmsg.Errorf(api.ErrLost, "all replicas of blob %s are lost", d)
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
		return row, errmsg.Errorf(catalog.ErrNotFound, "blob %s: deleted or not yet committed", d)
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

// remembered returns all packed bytes of a small blob if they are in memory, else nil.
func (r *Replicator) remembered(row catalog.Blob) []byte {
	if data := r.memory.get(row); int64(len(data)) == row.Packed.Size {
		return data
	}
	return nil
}

// readSources returns the other places from which a blob can be read, the most promising one first.
func (r *Replicator) readSources(row catalog.Blob) []catalog.NodeID {
	sources := r.byReach(r.byResponse(row.Holders))
	if row.Gen > 0 && r.cfg.Bucket.State().URL != "" { // whatever the row says: the blob may become cold while it is open
		sources = append(sources, theBucket)
	}
	return r.byTrust(row.Digest, sources)
}

// openRemote finds a member whose copy opens and is the established form.
func (r *Replicator) openRemote(ctx context.Context, row catalog.Blob) (Blob, error) {
	sources := r.readSources(row)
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
			err = b.identify(ctx, identifyFor)
		}
		if err == nil && row.Packed.Size <= maxRemembered {
			err = r.memory.put(ctx, row, b.head)
			b.head = nil // so that open blobs don't add to the limit of r.memory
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
		if !bad {
			r.noteSilent(src)
		}
	}
	return nil, errmsg.Errorf(catalog.ErrUnavailable, "blob %s: could not be read from any replica: %v", row.Digest, errors.Join(tried...))
}

// silentFor is how long a member that does not work is not asked again, after it gave nothing. Many
// blobs may have no other holder, and each would wait for it.
const silentFor = 3 * time.Second

func (r *Replicator) silentLately(node catalog.NodeID) bool {
	if r.cfg.Works(node) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	at, ok := r.silent[node]
	return ok && time.Since(at) < silentFor
}

// noteSilent notes that a member gave nothing.
func (r *Replicator) noteSilent(node catalog.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.silent[node] = time.Now()
}

// askedLastFor is how long a member that gave nothing is asked after the others. It may respond to pings while its disk hangs.
const askedLastFor = 30 * time.Second

// byResponse puts the members that gave nothing lately behind the others.
func (r *Replicator) byResponse(nodes []catalog.NodeID) []catalog.NodeID {
	r.mu.Lock()
	defer r.mu.Unlock()
	var responsive, silent []catalog.NodeID
	for _, n := range nodes {
		if time.Since(r.silent[n]) < askedLastFor {
			silent = append(silent, n)
		} else {
			responsive = append(responsive, n)
		}
	}
	return append(responsive, silent...)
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
		if r.doubted(d, n) {
			bad = append(bad, n)
		} else {
			good = append(good, n)
		}
	}
	slices.SortStableFunc(bad, func(a, b catalog.NodeID) int { return r.doubts[doubt{d, a}].Compare(r.doubts[doubt{d, b}]) })
	return append(good, bad...)
}

// doubted reports whether the copy of a member was found damaged lately. The caller holds r.mu.
func (r *Replicator) doubted(d catalog.Digest, node catalog.NodeID) bool {
	at, ok := r.doubts[doubt{d, node}]
	return ok && r.cfg.Now().Sub(at) < doubtFor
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
