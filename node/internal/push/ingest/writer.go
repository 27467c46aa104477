package ingest

import (
	"cmp"
	"context"
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/store/packing"
	"symkeep/internal/symid"
)

// A blobWriter writes the packed file of a blob from the bytes of an upload.
type blobWriter interface {
	// Write appends the next bytes.
	Write(p []byte) (int, error)
	// Close returns the description of the packed file. All bytes were written before.
	Close() (cab.Info, error)
	// Abort waits until no goroutine uses the file. It does nothing after Close.
	Abort()
}

// openStaging creates the temporary file of a new session. It does nothing if the session has one.
func (g *Ingester) openStaging(s *session, f catalog.File) (err error) {
	if s.staging == nil {
		s.staging, err = g.store.Create(f.Size)
	}
	return err
}

// openWriter creates the writer and the temporary file of a new session, whose file begins with head. It does nothing if the session
// has them.
func (g *Ingester) openWriter(s *session, f catalog.File, head []byte) error {
	if s.writer != nil {
		return nil
	}
	if err := g.openStaging(s, f); err != nil {
		return err
	}
	zstd := packing.MaySuitZstd(head, f.Size) && g.fsm.Raised()
	w, err := cab.NewWriter(s.staging, cab.Options{RawSize: f.Size, Name: symid.BaseName(f.Path), Workers: packerThreads, Zstd: zstd})
	if err == nil {
		s.writer = w
	}
	return err
}

// write writes the next bytes of a session. If that fails, the session ends.
func (g *Ingester) write(ctx context.Context, s *session, f catalog.File, p []byte) error {
	if len(p) == 0 && f.Size > 0 { // the choice of the writer needs some bytes
		return nil
	}
	if err := g.openWriter(s, f, p); err != nil {
		g.endSession(s)
		return err
	}
	var failed error
	err := g.limitPacking(ctx, func() error {
		if _, failed = s.writer.Write(p); failed == nil {
			s.advance(int64(len(p)))
		}
		return failed
	})
	if failed != nil {
		g.endSession(s)
	}
	return diskError(err)
}

// correctContainer packs the complete file of a session again if it was written as zstd, but does not suit that container. An ELF
// file lists its sections at its end, so a stream reveals this only now.
func (g *Ingester) correctContainer(ctx context.Context, s *session, info cab.Info) (cab.Info, error) {
	if info.Container != cab.Zstd {
		return info, nil
	}
	written, err := cab.Open(s.staging, info.PackedSize)
	if err != nil || packing.SuitsZstd(written, info.RawSize) {
		return info, err
	}
	replacement, err := g.store.Create(info.RawSize)
	if err != nil {
		return info, err
	}
	defer s.staging.Abort()
	s.staging = replacement
	w, err := cab.NewWriter(replacement, cab.Options{RawSize: info.RawSize, Name: info.Name, Workers: packerThreads})
	if err != nil {
		return info, err
	}
	defer w.Abort()
	raw := written.Range(0, info.RawSize)
	defer raw.Close()
	for left := info.RawSize; left > 0; left -= cab.GroupSize {
		if _, err := io.CopyN(w, raw, min(left, cab.GroupSize)); err != nil || ctx.Err() != nil {
			return info, cmp.Or(err, ctx.Err())
		}
	}
	return w.Close()
}
