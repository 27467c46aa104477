package deliver

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/elf"
)

// Search opens a blob and calls f, which may read any part of the unpacked file. It fails if memory for this
// is not available at until. If f returns a *symfile.FormatError, the error is ErrNoForm.
func (st *Store) Search(d catalog.Digest, until time.Time, f func(r io.ReaderAt, size int64) error) error {
	o, err := st.search(d, until, f)
	if err == nil {
		o.Close()
	}
	return err
}

// OpenSection returns the stored bytes of an ELF section. The error is ErrNoForm if the file has no such
// section, or is not an ELF file. OpenSection fails if memory for the search is not available at until.
func (st *Store) OpenSection(d catalog.Digest, name string, until time.Time) (*Answer, error) {
	var s Span
	o, err := st.search(d, until, func(r io.ReaderAt, size int64) (err error) {
		s, err = findSection(r, size, name)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &Answer{RawSize: s.N, Size: s.N, ETag: spanTag(d, s), from: o, body: func(until time.Time, part Span, conn net.Conn) (*Body, error) {
		return o.rawBody(until, Span{s.Off + part.Off, part.N}, conn)
	}}, nil
}

// search does the same as Search, but leaves the blob open. It returns its memory to the budget, because a
// request that waits for memory must not hold other memory.
func (st *Store) search(d catalog.Digest, until time.Time, f func(r io.ReaderAt, size int64) error) (*object, error) {
	ctx, cancel := context.WithDeadline(st.base, until)
	defer cancel()
	o, err := st.openRaw(ctx, d)
	if err != nil {
		return nil, err
	}
	s, err := st.memory.reserveSearch(ctx, o.raw == nil)
	if err != nil {
		o.Close()
		return nil, err
	}
	defer st.memory.release(s)
	if o.raw != nil {
		err = f(o.raw, o.size)
	} else {
		o.cab.SetCache(searchGroups)
		defer o.cab.SetCache(0)
		err = f(o.cab, o.size)
	}
	if err == nil {
		return o, nil
	}
	o.Close()
	st.suspect(d, err)
	var bad *symfile.FormatError
	if errors.As(err, &bad) {
		err = ErrNoForm
	}
	return nil, err
}

// findSection returns the position of a section in a file of size bytes.
func findSection(r io.ReaderAt, size int64, name string) (Span, error) {
	f, err := elf.Parse(r, size)
	if err != nil {
		return Span{}, err
	}
	s := f.Section(name)
	if s == nil || !s.HasContent() || s.Offset >= uint64(size) {
		return Span{}, ErrNoForm
	}
	return Span{int64(s.Offset), f.Raw(s).Size()}, nil
}
