package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/watchdog"
)

// repairWindow is how many bytes repair asks of a peer at a time. The peer sends them
// at once, so a small window keeps its processors free for requests.
const repairWindow = 1 << 20

// errOtherCopy says that a peer holds other packed bytes than those wanted.
var errOtherCopy = errmsg.Errorf(catalog.ErrConflict, "the peer's replica is compressed differently")

// A Wanted is one packed form of a blob.
type Wanted struct {
	Digest  catalog.Digest
	RawSize int64
	Packed  catalog.Packed
}

type flightKey struct {
	digest, packed catalog.Digest
	bucket         bool // is among the sources; a push must not wait for such a flight
}

// flight is one pull; entry and err are set before done is closed.
type flight struct {
	done    chan struct{}
	entry   blobstore.Entry
	err     error
	urgent  chan struct{} // closed once somebody waits for the copy, under the lock of flights
	hurried bool
}

// A purpose is why a copy is brought here.
type purpose int

const (
	awaited   purpose = iota // a push or a reader waits for it
	mending                  // repair: a place of this node has too few live copies
	balancing                // repair: the blob has its copies, this is a better place
)

// hurry lets a flight go on without limits. The caller holds the lock of flights.
func (f *flight) hurry() {
	if !f.hurried {
		f.hurried = true
		close(f.urgent)
	}
}

// pull makes this node hold the packed form, fetching it from the sources in turn
// unless it is here. When it returns nil the copy is verified and durable; a copy
// with other packed bytes has been replaced. Pulls of one form share one transfer.
// The error wraps catalog.ErrUnavailable if no source gave it, catalog.ErrFull if
// there is no space.
func (r *Replicator) pull(ctx context.Context, w Wanted, sources []catalog.NodeID, why purpose) (blobstore.Entry, error) {
	key := flightKey{w.Digest, w.Packed.SHA256, slices.Contains(sources, theBucket)}
	if r.isSuspect(w.Digest) { // storing would keep the copy that is here
		if err := r.Examine(ctx, w.Digest); err != nil {
			return blobstore.Entry{}, err
		}
	}
	for {
		if e, ok := r.local(w.Digest); ok && e.Packed == w.Packed {
			return e, nil
		}
		r.mu.Lock()
		f, joined := r.flights[key]
		if !joined {
			f = &flight{done: make(chan struct{}), urgent: make(chan struct{}), err: errors.New("replication: pull panicked")}
			r.flights[key] = f
		}
		if why == awaited {
			f.hurry()
		}
		r.mu.Unlock()
		if !joined {
			r.fly(ctx, key, f, transfer{w, sources, why, r.repairGate(f), f.urgent})
			return f.entry, f.err
		}
		select {
		case <-ctx.Done():
			return blobstore.Entry{}, ctx.Err()
		case <-f.done:
		}
		// The other caller may have given up for reasons of its own.
		if f.err == nil || !isContext(f.err) {
			return f.entry, f.err
		}
	}
}

func isContext(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

func (r *Replicator) fly(ctx context.Context, key flightKey, f *flight, t transfer) {
	defer func() {
		r.mu.Lock()
		delete(r.flights, key)
		r.mu.Unlock()
		close(f.done)
	}()
	st, info, err := r.download(ctx, t)
	if err != nil {
		f.err = err
		return
	}
	w := t.want
	if slices.Contains(t.sources, theBucket) && r.replacedByPush(w) {
		st.Abort()
		f.err = errOtherCopy
		return
	}
	f.entry, f.err = st.Replace(info)
	if f.err == nil && f.entry.Packed != w.Packed {
		f.err = errmsg.Errorf(catalog.ErrConflict, "blob %s: the stored file has compressed hash %s, expected %s", w.Digest, f.entry.Packed.SHA256, w.Packed.SHA256)
	}
}

// local returns the copy on this node, after a look whether its file is there and
// will stay: a removal under way has decided before the caller's question.
func (r *Replicator) local(d catalog.Digest) (blobstore.Entry, bool) {
	r.store.Settle(d)
	f, e, err := r.store.OpenBlob(d)
	if err != nil {
		if !errors.Is(err, catalog.ErrNotFound) {
			r.log.Warn("could not read local replica", "blob", d, "err", err)
		}
		return blobstore.Entry{}, false
	}
	f.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	return e, !r.suspects[d]
}

// A transfer is what one flight is to bring.
type transfer struct {
	want    Wanted
	sources []catalog.NodeID
	why     purpose
	gate    gate            // nil lets everything pass
	urgent  <-chan struct{} // closed once somebody waits for it
}

// space says which mark of a full disk the transfer heeds: a copy that is missed may
// fill it further than one that is only moved.
func (t transfer) space() blobstore.Use {
	if t.why == balancing {
		return blobstore.ForRepair
	}
	return blobstore.ForIngest
}

// download brings the packed form into a staging and verifies it.
func (r *Replicator) download(ctx context.Context, t transfer) (*blobstore.Staging, cab.Info, error) {
	pulls, large := r.pulls, r.large
	if r.needsBucket(t) { // a bucket that hangs must not block pushes or repair
		pulls, large = r.fetches, r.largeFetches
	}
	if t.why != awaited && t.want.Packed.Size >= largeFrom {
		select {
		case large <- struct{}{}:
			defer func() { <-large }()
		case <-t.urgent: // somebody waits for it by now
		case <-ctx.Done():
			return nil, cab.Info{}, ctx.Err()
		}
	}
	select {
	case pulls <- struct{}{}:
		defer func() { <-pulls }()
	case <-ctx.Done():
		return nil, cab.Info{}, ctx.Err()
	}
	st, err := r.store.CreateFor(t.space(), t.want.Packed.Size)
	if err != nil {
		return nil, cab.Info{}, err
	}
	info, err := r.fetch(ctx, st, t)
	if err != nil {
		st.Abort()
		return nil, cab.Info{}, err
	}
	return st, info, nil
}

// fetch tries the sources one after the other. What one gave is kept for the
// next; if the whole does not verify, every source is tried alone from the start.
func (r *Replicator) fetch(ctx context.Context, st *blobstore.Staging, t transfer) (cab.Info, error) {
	w, sources := t.want, t.sources
	var tried []error
	var offset int64
	mixed := 0 // sources that have given bytes of what is staged
	queue := slices.Clone(sources)
	alone := false
	for len(queue) > 0 {
		src := queue[0]
		queue = queue[1:]
		if src == r.cfg.Self {
			continue
		}
		n, err := r.transfer(ctx, st, t, src, offset)
		if n > 0 {
			mixed++
		}
		offset += n
		if err == nil {
			var info cab.Info
			if info, err = r.check(ctx, st, t); err == nil {
				return info, nil
			}
			if src == theBucket {
				r.distrust(w.Digest, theBucket)
			}
			if !alone && mixed > 1 {
				alone, queue = true, slices.Clone(sources)
			}
			offset, mixed = 0, 0
		} else if alone {
			offset, mixed = 0, 0
		}
		if ctx.Err() != nil {
			return cab.Info{}, ctx.Err()
		}
		if errors.Is(err, catalog.ErrFull) {
			return cab.Info{}, err
		}
		r.reportBadReplica(ctx, t, src, err)
		tried = append(tried, fmt.Errorf("from %s: %w", src, err))
	}
	if len(tried) == 0 {
		return cab.Info{}, errmsg.Errorf(catalog.ErrUnavailable, "blob %s: no other member to fetch it from", w.Digest)
	}
	// A conflict or a miss at the source is not what our caller has to tell apart.
	return cab.Info{}, errmsg.Errorf(catalog.ErrUnavailable, "blob %s: could not be fetched from any source: %v", w.Digest, errors.Join(tried...))
}

// reportBadReplica makes a member verify a replica that repair could not copy. Otherwise the catalog would list that replica until the
// next scrub, and a Backlog would wait for a blob that is lost.
func (r *Replicator) reportBadReplica(ctx context.Context, t transfer, src catalog.NodeID, cause error) {
	unreadable := errors.Is(cause, catalog.ErrNotFound) || errors.Is(cause, io.ErrUnexpectedEOF)
	bad := unreadable || isDamage(cause) || errors.Is(cause, errOtherCopy)
	if !bad || t.why == awaited || r.cfg.ReportBadReplica == nil {
		return
	}
	row, err := r.cfg.Catalog.Blob(t.want.Digest)
	if err != nil || !slices.Contains(row.Holders, src) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askFor)
	defer cancel()
	_ = r.cfg.ReportBadReplica(ctx, r.cfg.PeerAddr(src), row.Digest) // the next attempt repeats it
}

// transfer appends the bytes from offset on, window by window, and returns how
// many it got. A source that cuts a window short is asked again as long as it
// gives something.
func (r *Replicator) transfer(ctx context.Context, st *blobstore.Staging, t transfer, src catalog.NodeID, offset int64) (int64, error) {
	if src == theBucket {
		return r.transferObject(ctx, st, t, offset)
	}
	var got int64
	half := t.want.Packed.Size / 2
	for offset+got < t.want.Packed.Size {
		n, err := r.window(ctx, st, t, src, offset+got)
		if was := offset + got; was <= half && was+n > half {
			fault.Point("pull-half")
		}
		got += n
		if t.why != awaited {
			r.pulled.Add(n)
		}
		if err != nil && n == 0 {
			return got, err
		}
		if ctx.Err() != nil {
			return got, ctx.Err()
		}
		if errors.Is(err, catalog.ErrFull) {
			return got, err
		}
	}
	return got, nil
}

// toBegin is how long a member may take before the first byte. One that is cut off
// says nothing, not even no: the next source must not wait as long for its turn as
// for a transfer that goes slowly.
func (r *Replicator) toBegin() time.Duration { return min(askFor, r.cfg.Stall) }

func (r *Replicator) window(ctx context.Context, st *blobstore.Staging, t transfer, src catalog.NodeID, offset int64) (int64, error) {
	w := t.want
	n := min(r.cfg.Window, w.Packed.Size-offset)
	if t.leisurely() {
		n = min(n, repairWindow)
	}
	if t.gate != nil {
		var err error
		if n, err = t.gate(ctx, n); err != nil {
			return 0, err
		}
	}
	ctx, dog := watchdog.Start(ctx, r.toBegin())
	defer dog.Stop()
	body, total, err := r.cfg.Peers.Blob(ctx, r.cfg.PeerAddr(src), w.Digest, offset, n)
	if err != nil {
		return 0, dog.Explain(err)
	}
	defer body.Close()
	if total != w.Packed.Size {
		return 0, errOtherCopy
	}
	paced := dog.Reader(body, r.cfg.Stall, r.pacing(t))
	buf := copyBuffers.Get().(*[piece]byte)
	defer copyBuffers.Put(buf)
	copied, err := io.CopyBuffer(io.NewOffsetWriter(st, offset), io.LimitReader(paced, n), buf[:])
	if err == nil && copied < n {
		err = fmt.Errorf("received %d of %d bytes from offset %d: %w", copied, n, offset, io.ErrUnexpectedEOF)
	}
	return copied, err
}

// copyBuffers hold one piece of a transfer each: larger reads cost fewer calls of the
// system, and a transfer of its own buffer would keep the collector busy.
var copyBuffers = sync.Pool{New: func() any { return new([piece]byte) }}

// check verifies the staged bytes to be the packed form.
func (r *Replicator) check(ctx context.Context, st *blobstore.Staging, t transfer) (cab.Info, error) {
	w := t.want
	if err := st.Truncate(w.Packed.Size); err != nil {
		return cab.Info{}, err
	}
	info, err := cab.Verify(ctx, pacedReaderAt{st, r.pacing(t)}, w.Packed.Size)
	if err != nil {
		return cab.Info{}, err
	}
	if got := catalog.Digest(info.RawSHA256); got != w.Digest {
		return cab.Info{}, fmt.Errorf("received the wrong blob %s: %w", got, cab.ErrCorrupt)
	}
	if got := catalog.Digest(info.PackedSHA256); got != w.Packed.SHA256 || catalog.Container(info.Container) != w.Packed.Container {
		return cab.Info{}, fmt.Errorf("received a file with compressed hash %s, expected %s: %w", got, w.Packed.SHA256, errOtherCopy)
	}
	if info.RawSize != w.RawSize {
		return cab.Info{}, fmt.Errorf("received %d uncompressed bytes, expected %d: %w", info.RawSize, w.RawSize, cab.ErrCorrupt)
	}
	return info, nil
}
