package deliver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
	"symkeep/internal/symid"
)

// An object is an open blob: an unpacked file from the cache, or a packed copy.
type object struct {
	st     *Store
	digest catalog.Digest
	size   int64 // unpacked

	raw  *os.File // from the cache, else nil
	blob Blob     // nil exactly when raw is set
	cab  *cab.Reader
	file os.FileInfo // of a local packed file, else nil

	mu         sync.Mutex
	reserved   reservation // of st.memory
	others     []Blob      // copies that were opened because an earlier one was damaged
	closed     bool
	handedOver bool // a Body or the cache will release the object
}

// maxOthers bounds the copies that one answer opens after the first one.
const maxOthers = 3

// openRaw opens a blob, unpacked if the cache has it, else packed.
func (st *Store) openRaw(ctx context.Context, d catalog.Digest) (*object, error) {
	if st.cache != nil {
		if f, ok := st.cache.Get(d, blobstore.FormRaw); ok {
			if fi, err := f.Stat(); err == nil {
				return &object{st: st, digest: d, size: fi.Size(), raw: f}, nil
			}
			f.Close()
		}
	}
	return st.openPacked(ctx, d)
}

// openPacked opens a packed blob and reads its header.
func (st *Store) openPacked(ctx context.Context, d catalog.Digest) (*object, error) {
	b, err := st.blobs.OpenBlob(ctx, d)
	if err != nil {
		return nil, err
	}
	r, err := cab.Open(b, b.Size())
	if err == nil && r.Info().RawSHA256 != d {
		err = fmt.Errorf("blob %s: the file contains blob %x instead: %w", d, r.Info().RawSHA256, cab.ErrCorrupt)
	}
	if err != nil {
		b.Close()
		st.suspect(d, err)
		return nil, err
	}
	o := &object{st: st, digest: d, size: r.Info().RawSize, blob: b, cab: r}
	if f := b.File(); f != nil {
		if fi, err := f.Stat(); err == nil {
			o.file = fi
		}
	}
	r.SetAnother(o.openAnother)
	return o, nil
}

// openAnother opens another copy if the current one is damaged, so that the answer can continue at the same
// byte. Some debuggers use an incomplete file if the answer ends early.
func (o *object) openAnother(why error) io.ReaderAt {
	if !isDamage(why) {
		return nil
	}
	o.st.suspect(o.digest, why)
	if b, ok := o.current().(Distruster); ok {
		b.Distrust()
	}
	ctx, cancel := context.WithTimeout(o.st.base, o.st.cfg.ReachTimeout)
	defer cancel()
	b, err := o.st.blobs.OpenBlob(ctx, o.digest)
	if err != nil {
		return nil
	}
	r, err := cab.Open(b, b.Size())
	o.mu.Lock()
	defer o.mu.Unlock()
	if err != nil || r.Info() != o.cab.Info() || o.closed || len(o.others) == maxOthers {
		b.Close()
		return nil
	}
	o.others = append(o.others, b)
	return b
}

// current returns the copy from which the object reads now.
func (o *object) current() Blob {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n := len(o.others); n > 0 {
		return o.others[n-1]
	}
	return o.blob
}

// isDamage reports whether an error means that a copy cannot be read, or has wrong bytes.
func isDamage(err error) bool {
	return errors.Is(err, cab.ErrCorrupt) || errors.Is(err, cab.ErrFormat) || isFileError(err)
}

// Close releases the object, unless a Body or the cache will do so.
func (o *object) Close() {
	if !o.handedOver {
		o.release()
	}
}

func (o *object) release() {
	if o.raw != nil {
		o.raw.Close()
	}
	if o.blob != nil {
		o.blob.Close()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.others {
		b.Close()
	}
	o.others, o.closed = nil, true
	o.st.memory.release(o.reserved)
	o.reserved = reservation{}
}

// reservePacked waits for the memory to send packed groups.
func (o *object) reservePacked(ctx context.Context) error {
	s, err := o.st.memory.reservePacked(ctx)
	o.addReservation(s)
	return err
}

// unpack waits for memory, and returns a reader that unpacks a part of the file.
func (o *object) unpack(ctx context.Context, part Span) (io.ReadCloser, error) {
	groups := (part.End()+cab.GroupSize-1)/cab.GroupSize - part.Off/cab.GroupSize
	s, window, err := o.st.memory.reserveUnpacked(ctx, groups)
	if err != nil {
		return nil, err
	}
	o.addReservation(s)
	return o.cab.RangeWindow(part.Off, part.N, window), nil
}

// addReservation stores a reservation, which release returns to the budget.
func (o *object) addReservation(s reservation) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reserved.all += s.all
	o.reserved.ahead += s.ahead
}

// newAnswer returns a form of the blob. Its bytes are created when they are sent.
func (o *object) newAnswer(v Variant) (*Answer, error) {
	a := &Answer{RawSize: o.size, Size: o.size, ETag: rawTag(o.digest), body: o.rawBody}
	switch {
	case v.Form == Cabinet:
		name := v.Member
		if o.hasMember(name) {
			name = o.cab.Info().Name
		}
		head, info, err := o.cab.Rehead(name)
		if errors.Is(err, cab.ErrNoCabinet) || errors.Is(err, cab.ErrName) {
			return nil, ErrNoForm // such a file can only be sent unpacked
		}
		if err != nil {
			return nil, err
		}
		a.Size, a.ETag = info.PackedSize, packedTag(info.PackedSHA256)
		a.body = func(until time.Time, part Span, conn net.Conn) (*Body, error) {
			return o.cabinetBody(until, cabinet{v, name, head, a}, part, conn)
		}
	case v.Form == Gzip && o.cab.Info().GzipSize < o.size:
		a.Size, a.ETag, a.Encoding = o.cab.Info().GzipSize, gzipTag(o.digest, o.cab.Info().PackedSHA256), "gzip"
		a.body = o.gzipBody
	}
	return a, nil
}

// hasMember reports whether the file inside the packed blob has a name. Case is ignored.
func (o *object) hasMember(member string) bool {
	return symid.Fold(member) == symid.Fold(o.cab.Info().Name)
}

// rawBody returns the body for a part of the unpacked file.
func (o *object) rawBody(until time.Time, part Span, conn net.Conn) (*Body, error) {
	if o.raw != nil {
		if _, err := o.raw.Seek(part.Off, io.SeekStart); err != nil {
			return nil, err
		}
		o.handedOver = true
		b := o.st.cfg.NewFileBody(io.LimitReader(o.raw, part.N), part.N, conn, o.release)
		b.failed = func(err error) {
			o.st.reportFile(&checkedFile{digest: o.digest, path: o.raw.Name(), cached: true}, err)
		}
		return b, nil
	}
	ctx, cancel := context.WithDeadline(o.st.base, until)
	defer cancel()
	r, err := o.unpack(ctx, part)
	if err != nil {
		return nil, err
	}
	return o.streamBody(r, part, 1, conn)
}

// gzipBody returns the body for the gzip form, which is always sent as a whole.
func (o *object) gzipBody(until time.Time, all Span, conn net.Conn) (*Body, error) {
	ctx, cancel := context.WithDeadline(o.st.base, until)
	defer cancel()
	if err := o.reservePacked(ctx); err != nil {
		return nil, err
	}
	r, _ := o.cab.Gzip()
	return o.streamBody(r, all, 32, conn) // more than the gzip header, so that the first group is verified
}

// A cabinet is a packed file with another name for the file inside.
type cabinet struct {
	variant Variant
	name    string
	head    []byte // replaces the header of the packed file
	a       *Answer
}

// cabinetBody returns the body for a part of a cabinet. If a local file was sent as a whole, all its groups
// have been verified. So the next requests get the same file without another check.
func (o *object) cabinetBody(until time.Time, c cabinet, part Span, conn net.Conn) (*Body, error) {
	ctx, cancel := context.WithDeadline(o.st.base, until)
	defer cancel()
	if err := o.reservePacked(ctx); err != nil {
		return nil, err
	}
	r, size, err := o.cab.CabinetFrom(c.name, part.Off)
	if err != nil {
		o.st.suspect(o.digest, err)
		return nil, err
	}
	if part.N < size {
		r = struct {
			io.Reader
			io.Closer
		}{io.LimitReader(r, part.N), r}
	}
	b, err := o.streamBody(r, part, max(o.cab.Body()+cab.MaxName-part.Off, 1), conn) // more than the header, which is longest with the longest name
	if err == nil && part.N == size && o.file != nil {
		b.sentAll = func() {
			if o.current() == o.blob {
				f := &checkedFile{digest: o.digest, path: o.blob.File().Name(), info: o.file, head: c.head, skip: o.cab.Body()}
				o.st.answers.put(c.variant, &Answer{RawSize: c.a.RawSize, Size: c.a.Size, ETag: c.a.ETag, body: o.st.sendFile(f), keepFor: checkedFor})
			}
		}
	}
	return b, err
}

// streamBody returns a body for a stream that verifies its bytes. It reads the first bytes at once, so that
// their group is verified before the server sends the header of the answer.
func (o *object) streamBody(r io.ReadCloser, part Span, first int64, conn net.Conn) (*Body, error) {
	p := make([]byte, min(first, part.N))
	if _, err := io.ReadFull(r, p); err != nil {
		r.Close()
		o.st.suspect(o.digest, err)
		return nil, err
	}
	o.handedOver = true
	b := o.st.cfg.NewBody(r, part.N, conn, func() {
		r.Close()
		o.release()
	})
	b.first = p
	b.failed = func(err error) { o.st.suspect(o.digest, err) }
	return b, nil
}
