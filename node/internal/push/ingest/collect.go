package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
	"symkeep/internal/symid"
)

// An early part is one that arrives out of order. Its session buffers it in memory until the preceding bytes arrive.
const (
	maxEarlyBytes  = 64 << 20 // across all sessions
	maxEarlyParts  = 128      // per session
	dropEarlyAfter = time.Minute
)

// maxDecoders is how many groups of one part are verified at the same time.
const maxDecoders = 4

// A part is the encoded content of a range of a file. The offsets count uncompressed bytes, and to is exclusive.
type part struct {
	from, to int64
	body     []byte
}

// parsePart determines the range that a part covers, and checks that it lies within its file. The error wraps catalog.ErrInvalid.
func parsePart(p upload.Part, f catalog.File, body []byte) (part, error) {
	invalid := func(cause error) error {
		return errmsg.Errorf(catalog.ErrInvalid, "file %q: part at offset %d: %v", f.Path, p.Offset, cause)
	}
	length := int64(len(body))
	if p.Encoding != upload.Raw {
		length = 0
		for rest := body; len(rest) > 0; {
			packed, raw, err := cab.FirstBlock(rest)
			if err != nil {
				return part{}, invalid(err)
			}
			rest = rest[packed:]
			length += int64(raw)
		}
	}
	validLength := length > 0 && length <= upload.MaxPartRaw
	withinFile := p.Offset >= 0 && p.Offset <= f.Size-length
	if !validLength || !withinFile {
		return part{}, invalid(fmt.Errorf("its uncompressed size is %d bytes, but a part must contain 1 to %d bytes and lie within the %d-byte file", length, upload.MaxPartRaw, f.Size))
	}
	return part{p.Offset, p.Offset + length, body}, nil
}

// bodyFrom returns the rest of the body, starting at an uncompressed file offset within the part. If that is inside a zstd block,
// the rest starts with this block.
func (p part) bodyFrom(offset int64, e upload.Encoding) ([]byte, error) {
	if e == upload.Raw {
		return p.body[offset-p.from:], nil
	}
	for p.from < offset {
		packed, raw, _ := cab.FirstBlock(p.body) // parsePart has checked it
		replacesGroup := e == upload.Zstd && p.from%cab.GroupSize == 0 && p.from+int64(raw) > offset
		if replacesGroup {
			return p.body, nil
		}
		p.body = p.body[packed:]
		p.from += int64(raw)
	}
	if p.from != offset {
		return nil, fmt.Errorf("%w: no block begins at offset %d", cab.ErrCorrupt, offset)
	}
	return p.body, nil
}

// collectPart adds a part to its session, and returns how many contiguous uncompressed bytes this node has received. If that is
// the file size, the blob is stored on this node.
func (g *Ingester) collectPart(ctx context.Context, p upload.Part, f catalog.File, body []byte) (int64, error) {
	next, err := parsePart(p, f, body)
	if err != nil {
		return 0, err
	}
	s, err := g.lockSession(ctx, partKey(p, f))
	if err != nil {
		return 0, err
	}
	defer s.unlock()
	if g.isStored(s.sessionKey) {
		g.endSession(s)
		return f.Size, nil
	}
	if next.from > s.acked() {
		return s.acked(), g.queueEarly(s, next)
	}
	err = g.writePart(ctx, s, f, next)
	for err == nil && len(s.early) > 0 && s.early[0].from <= s.acked() {
		err = g.writePart(ctx, s, f, s.early[0])
		g.dropEarly(s, 1)
	}
	if err == nil && s.acked() < f.Size {
		return s.acked(), nil
	}
	defer g.endSession(s)
	if err != nil {
		return 0, partError(f, err)
	}
	return f.Size, g.complete(ctx, s, f)
}

// partError explains an error of writePart to the client.
func partError(f catalog.File, err error) error {
	if errors.Is(err, cab.ErrCorrupt) {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("upload the file uncompressed"), "the upload of %q was rejected: %v", f.Path, err)
	}
	return fmt.Errorf("blob %s: %w", f.SHA256, diskError(err))
}

// queueEarly buffers an early part in a locked session.
func (g *Ingester) queueEarly(s *session, p part) error {
	reserved := false
	if len(s.early) < maxEarlyParts {
		reserved = g.earlyBytes.TryAcquire(int64(len(p.body)))
	}
	if !reserved {
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("send the part at offset %d first", s.acked()),
			"blob %s: not enough memory to buffer the out-of-order part at offset %d", s.digest, p.from)
	}
	s.early = append(s.early, p)
	slices.SortFunc(s.early, func(a, b part) int { return cmp.Compare(a.from, b.from) })
	s.advance(0) // the session is not idle
	return nil
}

// dropEarly removes the first n early parts of a locked session.
func (g *Ingester) dropEarly(s *session, n int) {
	for _, p := range s.early[:n] {
		g.earlyBytes.Release(int64(len(p.body)))
	}
	s.early = slices.Delete(s.early, 0, n)
}

// writePart writes the bytes of a part that the session does not have yet. The part must not be early.
func (g *Ingester) writePart(ctx context.Context, s *session, f catalog.File, p part) error {
	offset := s.acked()
	if p.to <= offset {
		return nil
	}
	body, err := p.bodyFrom(offset, s.parts)
	if err != nil {
		return err
	}
	if s.parts == upload.Raw {
		err = g.openWriter(s, f, body)
	} else if s.writer == nil {
		err = g.openAssembler(s, f, p)
	}
	if err != nil {
		return err
	}
	return g.limitPacking(ctx, func() error {
		_, err := s.writer.Write(body)
		if err == nil {
			s.advance(p.to - offset)
		}
		return err
	})
}

// openAssembler is openWriter for compressed parts. The total compressed size is not known yet, so it is estimated from the first part.
func (g *Ingester) openAssembler(s *session, f catalog.File, first part) (err error) {
	estimate := int64(float64(len(first.body)) * (float64(f.Size) / float64(first.to)))
	s.staging, err = g.store.CreateFor(blobstore.ForIngest, estimate)
	if err != nil {
		return err
	}
	a, err := cab.NewAssembler(s.staging, cab.Options{RawSize: f.Size, Name: symid.BaseName(f.Path), Workers: min(runtime.GOMAXPROCS(0), maxDecoders), Zstd: s.parts == upload.Zstd})
	if err != nil {
		return err
	}
	s.writer = &blockWriter{Assembler: a, store: g.store, reserved: estimate}
	return nil
}

// A blockWriter stores blocks that a client has compressed. It verifies them in Write.
type blockWriter struct {
	*cab.Assembler
	store    *blobstore.Store
	reserved int64 // remaining bytes of the initial disk reservation
}

// Write implements blobWriter.
func (w *blockWriter) Write(blocks []byte) (int, error) {
	w.reserved -= int64(len(blocks))
	if w.reserved < 0 {
		release, err := w.store.Reserve(int64(len(blocks)))
		if err != nil {
			return 0, err
		}
		defer release()
	}
	return w.Assembler.Write(blocks)
}
