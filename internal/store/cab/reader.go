package cab

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
)

// defaultCache is the number of inflated groups a Reader keeps.
const defaultCache = 8

// Reader gives out a packed file in all its forms. It is safe for concurrent use
// as long as the file does not change and stays open.
type Reader struct {
	l    layout
	head []byte // of a cabinet, as in the file

	src     atomic.Pointer[io.ReaderAt]
	turning sync.Mutex // held while another copy is looked for
	another func(error) io.ReaderAt

	mu    sync.Mutex
	room  int            // most entries in cache
	cache []*cachedGroup // latest use last
}

// cachedGroup is an inflated group; raw and err are set before done is closed.
type cachedGroup struct {
	index int
	raw   []byte
	err   error
	done  chan struct{}
}

// Open reads what a packed file of size bytes says of itself and checks it, but
// not the groups: those are checked when they are read. Errors wrap ErrFormat or
// ErrCorrupt, or are those of r. Memory is bounded by four times the bytes around the
// groups, of which there are 12 per MiB of raw size.
func Open(r io.ReaderAt, size int64) (*Reader, error) {
	if size < 4 {
		return nil, fmt.Errorf("open: %w: %d bytes", ErrFormat, size)
	}
	start := make([]byte, min(size, cfHeader))
	if err := readFull(r, start, 0); err != nil {
		return nil, fmt.Errorf("open: %w", err)
	}
	magic := [4]byte(start)
	rd := &Reader{room: defaultCache}
	rd.src.Store(&r)
	var err error
	switch {
	case string(magic[:]) == "MSCF":
		rd.head, err = rd.l.parseHead(r, start, size)
	case [4]byte(gzHeader[:4]) == magic:
		err = rd.l.parseTail(r, size, GZ)
	case string(magic[:]) == zstdMagic:
		err = rd.l.parseTail(r, size, Zstd)
	default:
		err = fmt.Errorf("%w: starts with % x, expected a CAB, gzip or zstd signature", ErrFormat, magic)
	}
	if err != nil {
		return nil, fmt.Errorf("open: %w", err)
	}
	return rd, nil
}

// SetAnother has f give another copy of the same packed file, or nil, when a group turns out
// damaged or cannot be read: that group and all later ones come from there. The caller sets it
// before reading. One goroutine at a time calls f.
func (r *Reader) SetAnother(f func(why error) io.ReaderAt) { r.another = f }

// instead returns the copy to read after src has failed, nil if there is none.
func (r *Reader) instead(src *io.ReaderAt, why error) *io.ReaderAt {
	if r.another == nil {
		return nil
	}
	r.turning.Lock()
	defer r.turning.Unlock()
	if now := r.src.Load(); now != src { // somebody was here before
		return now
	}
	next := r.another(why)
	if next == nil {
		return nil
	}
	r.src.Store(&next)
	return &next
}

// Info returns what the file says of itself. It has been checked against the
// checksum beside it, and against the groups only by Verify and VerifyRaw.
func (r *Reader) Info() Info { return r.l.Info }

// SetCache sets the number of inflated groups kept for ReadAt, each up to
// GroupSize bytes; 8 unless set, and 0 keeps none. Those kept so far are let go.
func (r *Reader) SetCache(groups int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.room = max(groups, 0)
	r.cache = nil
}

// ReadAt reads raw bytes, as io.ReaderAt, inflating only the groups touched. No
// byte of a group is returned unless its checksum matched; otherwise the error
// wraps ErrCorrupt.
func (r *Reader) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, fmt.Errorf("read at %d: %w", off, ErrRange)
	}
	n := 0
	for n < len(p) && off < r.l.RawSize {
		raw, err := r.inflated(int(off / GroupSize))
		if err != nil {
			return n, err
		}
		c := copy(p[n:], raw[off%GroupSize:])
		n += c
		off += int64(c)
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// inflated returns the raw bytes of a group, from the cache if possible. Callers
// that ask for the same group at once share one inflation.
func (r *Reader) inflated(i int) ([]byte, error) {
	c, found := r.cached(i)
	if found {
		<-c.done
		return c.raw, c.err
	}
	c.raw, c.err = r.ReadGroup(nil, i)
	close(c.done)
	if c.err != nil {
		r.forget(c)
	}
	return c.raw, c.err
}

// cached returns the entry of a group, new if it was not found; then the caller
// has to fill it.
func (r *Reader) cached(i int) (c *cachedGroup, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for n, c := range r.cache {
		if c.index == i {
			r.cache = append(append(r.cache[:n], r.cache[n+1:]...), c)
			return c, true
		}
	}
	c = &cachedGroup{index: i, done: make(chan struct{})}
	if r.room == 0 {
		return c, false
	}
	if len(r.cache) >= r.room {
		r.cache = append(r.cache[:0], r.cache[len(r.cache)-r.room+1:]...)
	}
	r.cache = append(r.cache, c)
	return c, false
}

// forget drops an entry that could not be filled: the next reader tries again.
func (r *Reader) forget(c *cachedGroup) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for n := range r.cache {
		if r.cache[n] == c {
			r.cache = append(r.cache[:n], r.cache[n+1:]...)
			return
		}
	}
}

// groupRoom is the capacity of a buffer that serves for every packed group.
const groupRoom = maxPackedGroup + len(finalMarker)

// packed reads a packed group into buf, or a new one if that is too small, and
// checks it. One that takes the place of another has room for any group. The result has
// room behind it, for a final marker.
func (r *Reader) packed(buf []byte, i int) ([]byte, error) {
	from, size := r.l.packedGroup(i)
	if room := size + len(finalMarker); cap(buf) < room {
		if buf != nil {
			room = groupRoom
		}
		buf = make([]byte, room)
	}
	buf = buf[:size]
	for src := r.src.Load(); ; {
		err := r.check(*src, buf, i, from)
		if err == nil {
			return buf, nil
		}
		if src = r.instead(src, err); src == nil {
			return nil, err
		}
	}
}

// check fills buf with a packed group, which is at from in the body, and compares its checksum.
func (r *Reader) check(src io.ReaderAt, buf []byte, i int, from int64) error {
	if err := readFull(src, buf, r.Body()+from); err != nil {
		return fmt.Errorf("group %d: %w", i, err)
	}
	return r.verifyGroup(buf, i)
}

// deflated turns a packed group, in place, into deflate bytes with the given
// ending. The capacity of p has room for a final marker.
func (r *Reader) deflated(p []byte, i int, end ending) ([]byte, error) {
	if r.l.Container == Cab {
		p, err := strip(p, r.l.rawGroup(i), end)
		if err != nil {
			return nil, fmt.Errorf("group %d: %w", i, err)
		}
		return p, nil
	}
	if end == final && i+1 < len(r.l.groups) {
		p = append(p, finalMarker[:]...)
	}
	return p, nil
}

// unpack gives the result of inflate. It is faster for a whole group that a Writer has packed.
func (r *Reader) unpack(dst, p []byte, i int) error {
	if len(dst) == r.l.rawGroup(i) && r.l.decodeStrictly(dst, p, i) == nil {
		return nil
	}
	return r.inflate(dst, p, i)
}

// decodeStrictly decodes all of the packed group i into raw, and accepts only what the format allows.
func (l *layout) decodeStrictly(raw, packed []byte, i int) error {
	if l.Container == Zstd {
		return decodeZstd(raw, packed)
	}
	z := strictInflaters.Get().(*strictInflater)
	defer strictInflaters.Put(z)
	return z.group(l.Container, raw, packed, l.ending(i))
}

// inflate fills dst with the first raw bytes of the packed group p, which it spoils.
// Those of a whole group have to be all there are. It takes whatever RFC 1951 allows,
// and shares no code with our own decoder. dst has the capacity of the whole group.
func (r *Reader) inflate(dst, p []byte, i int) error {
	if r.l.Container == Zstd {
		if err := decodeZstd(dst[:r.l.rawGroup(i)], p); err != nil {
			return fmt.Errorf("group %d: %w", i, err)
		}
		return nil
	}
	p, err := r.deflated(p, i, final)
	if err != nil {
		return err
	}
	z := inflaters.Get().(*inflater)
	defer inflaters.Put(z)
	decode := z.stream
	if len(dst) < r.l.rawGroup(i) {
		decode = z.start
	}
	if err := decode(dst, p); err != nil {
		return fmt.Errorf("group %d: %w", i, err)
	}
	return nil
}

// ReadGroup returns the raw bytes of group i, which has to exist, in buf if that is large enough. It does not use the cache.
// Errors are those of ReadAt.
func (r *Reader) ReadGroup(buf []byte, i int) ([]byte, error) {
	packed := groupBuffers.Get().(*[]byte)
	defer groupBuffers.Put(packed)
	p, err := r.packed(*packed, i)
	if err != nil {
		return nil, err
	}
	*packed = p
	size := r.l.rawGroup(i)
	if cap(buf) < size {
		buf = make([]byte, size)
	}
	if err := r.unpack(buf[:size], p, i); err != nil {
		return nil, err
	}
	return buf[:size], nil
}

// packedGroup returns where a group is in the body, and its bytes.
func (l *layout) packedGroup(i int) (off int64, size int) {
	off = l.groups[i].off
	end := l.bodyEnd()
	if i+1 < len(l.groups) {
		end = l.groups[i+1].off
	}
	return off, int(end - off)
}

// ending returns how the deflate bytes of a group end: those of the last one end the file.
func (l *layout) ending(i int) ending { return ending(i+1 == len(l.groups)) }

// bodyEnd returns where the last group ends in the body.
func (l *layout) bodyEnd() int64 {
	if l.Container != Cab {
		return l.EncodedSize - int64(len(l.afterGroups()))
	}
	return l.PackedSize - headSize(len(l.groups), l.Name)
}
