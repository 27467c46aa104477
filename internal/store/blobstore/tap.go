package blobstore

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"sync"
)

// A Tap reads a form from its beginning while it is made. One goroutine uses it at a time.
type Tap struct {
	p       *pour
	f       *os.File
	off     int64
	through bool // all bytes have been read, or never will be
	once    sync.Once
}

// Wait returns once n bytes are there, or the error for which there are fewer: that of ctx if
// it ends before.
func (t *Tap) Wait(ctx context.Context, n int64) error {
	for {
		t.p.mu.Lock()
		made, err, moved := t.p.made, t.p.err, t.p.moved
		t.p.mu.Unlock()
		if made >= n {
			return nil
		}
		if err != nil {
			return err
		}
		select {
		case <-moved: // the pour ends with the cache at the latest
		case <-ctx.Done():
			return fmt.Errorf("blob cache: blob %s: only %d bytes are available so far: %w", t.p.src.Digest, made, ctx.Err())
		}
	}
}

// next waits for more bytes: so many are in the file, or they are those of b, in a chunk
// that is to be given back.
func (t *Tap) next() (inFile int64, b []byte, from *chunk, err error) {
	if err := t.Wait(context.Background(), t.off+1); err != nil {
		return 0, nil, nil, err
	}
	p := t.p
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.off < p.stored {
		return p.stored - t.off, nil, nil, nil
	}
	i, at := int((t.off-p.stored)/chunkSize), (t.off-p.stored)%chunkSize
	if i >= len(p.chunks) { // they were given up
		return 0, nil, nil, cmp.Or(p.err, errAbandoned)
	}
	from = p.chunks[i]
	from.uses.Add(1)
	return 0, from.b[at:min(chunkSize, at+p.made-t.off)], from, nil
}

// pass notes that n more bytes have been read.
func (t *Tap) pass(n int64) {
	if t.off += n; t.off == t.p.src.Size {
		t.end()
	}
}

// end tells the pour not to wait for this reader.
func (t *Tap) end() {
	if t.through {
		return
	}
	t.through = true
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	t.p.behind--
	t.p.announce()
}

// Read implements io.Reader.
func (t *Tap) Read(b []byte) (n int, err error) {
	if t.off == t.p.src.Size {
		return 0, io.EOF
	}
	inFile, part, from, err := t.next()
	switch {
	case err != nil:
		return 0, err
	case from == nil:
		n, err = t.f.ReadAt(b[:min(int64(len(b)), inFile)], t.off)
	default:
		n = copy(b, part)
		t.p.c.unhold(from)
	}
	t.pass(int64(n))
	return n, err
}

// WriteTo implements io.WriterTo. A writer that is an io.ReaderFrom is given the file
// itself, as far as it has the bytes: a socket sends it without a copy.
func (t *Tap) WriteTo(w io.Writer) (total int64, err error) {
	begun := t.off
	for t.off < t.p.src.Size && err == nil {
		err = t.writeNext(w)
	}
	return t.off - begun, err
}

// writeNext waits for more bytes and writes them.
func (t *Tap) writeNext(w io.Writer) error {
	inFile, part, from, err := t.next()
	if err != nil {
		return err
	}
	var n int64
	if from != nil {
		var k int
		k, err = w.Write(part)
		n = int64(k)
		t.p.c.unhold(from)
	} else if _, err = t.f.Seek(t.off, io.SeekStart); err == nil {
		n, err = io.Copy(w, &io.LimitedReader{R: t.f, N: inFile})
		if err == nil && n < inFile { // somebody has cut the file short
			err = io.ErrUnexpectedEOF
		}
	}
	t.pass(n)
	return err
}

// Close implements io.Closer.
func (t *Tap) Close() error {
	t.once.Do(func() {
		t.end()
		t.p.untap()
	})
	return t.f.Close()
}
