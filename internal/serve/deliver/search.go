package deliver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/elf"
)

// maxSearches bounds the searches at the same time. The tables that a search reads need some KiB in most files, but up to 40 MiB in
// the worst ones.
const maxSearches = 4

// Search opens a blob and calls f, which may read any part of the unpacked file. It fails if the bytes are not available at until.
// If f returns a *symfile.FormatError, the error is ErrNoForm.
func (st *Store) Search(d catalog.Digest, until time.Time, f func(r io.ReaderAt, size int64) error) error {
	src := st.sources.join(st, d)
	defer src.leave()
	_, err := src.search(until, f)
	return err
}

// OpenSection returns the stored bytes of an ELF section. The error is ErrNoForm if the file has no such
// section, or is not an ELF file. OpenSection fails if the section table is not available at until.
func (st *Store) OpenSection(d catalog.Digest, name string, until time.Time) (*Answer, error) {
	src := st.sources.join(st, d)
	var s Span
	c, err := src.search(until, func(r io.ReaderAt, size int64) (err error) {
		s, err = findSection(r, size, name)
		return err
	})
	if err != nil {
		src.leave()
		return nil, err
	}
	return &Answer{RawSize: s.N, Size: s.N, ETag: spanTag(d, s), st: st, content: c, off: s.Off, source: src}, nil
}

// search is Search for an open source. It returns the content that f has read.
func (s *source) search(until time.Time, f func(r io.ReaderAt, size int64) error) (*content, error) {
	c, err := s.rawContent(until)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithDeadline(s.ctx, until)
	defer cancel()
	select {
	case s.st.searches <- struct{}{}:
		defer func() { <-s.st.searches }()
	case <-ctx.Done():
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "blob %s: too many files are being searched", s.digest)
	}
	whole := s.st.newReader(c, Span{0, c.size}) // its cursor keeps the blocks in memory, because f jumps back and forth
	defer whole.Close()

	file := &searchedFile{st: s.st, content: c, until: until}
	err = f(file, c.size)
	if failure := file.failure.Load(); failure != nil { // it says nothing about the format
		return nil, *failure
	}
	if _, ok := errors.AsType[*symfile.FormatError](err); ok {
		err = ErrNoForm
	}
	return c, err
}

// A searchedFile gives random access to a content.
type searchedFile struct {
	st      *Store
	content *content
	until   time.Time
	failure atomic.Pointer[error] // why a read failed
}

// ReadAt implements io.ReaderAt.
func (f *searchedFile) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, fmt.Errorf("read at the negative offset %d", off)
	}
	n := int(max(0, min(int64(len(p)), f.content.size-off)))
	if n > 0 {
		if err := f.st.read(f.content, p[:n], off, f.until); err != nil {
			f.failure.Store(&err)
			return 0, err
		}
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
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
