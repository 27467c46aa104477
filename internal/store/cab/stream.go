package cab

import (
	"fmt"
	"io"
	"slices"
)

// groupStream is a prefix, and the packed groups in some form.
type groupStream struct {
	cur    []byte // not yet returned; starts as the prefix
	groups int
	next   int
	load   func(buf []byte, i int) ([]byte, error)
	buf    *[]byte // from groupBuffers
	left   int64   // bytes of the promised length beyond cur
	err    error
}

// Read implements io.Reader.
func (s *groupStream) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if err := s.fill(); err != nil {
		return 0, err
	}
	n := copy(p, s.cur)
	s.cur = s.cur[n:]
	return n, nil
}

// WriteTo implements io.WriterTo, without the copy Read makes.
func (s *groupStream) WriteTo(w io.Writer) (int64, error) {
	var total int64
	for {
		if err := s.fill(); err == io.EOF {
			return total, nil
		} else if err != nil {
			return total, err
		}
		n, err := w.Write(s.cur)
		total += int64(n)
		s.cur = s.cur[n:]
		if err != nil {
			return total, err
		}
	}
}

// fill makes cur non-empty. A stream of another length than promised is an error
// before the surplus is returned or the end reached.
func (s *groupStream) fill() error {
	for s.err == nil && len(s.cur) == 0 {
		switch {
		case s.next < s.groups:
			if s.buf == nil {
				s.buf = groupBuffers.Get().(*[]byte)
				*s.buf = slices.Grow((*s.buf)[:0], groupRoom)
			}
			s.cur, s.err = s.load(*s.buf, s.next)
			s.next++
		default:
			s.err = io.EOF
		}
		s.left -= int64(len(s.cur))
		if s.left < 0 || s.err == io.EOF && s.left != 0 {
			s.cur, s.err = nil, fmt.Errorf("%w: the data is %d bytes shorter than the header says", ErrCorrupt, s.left)
		}
	}
	return s.err
}

// Close implements io.Closer. Reading afterwards returns io.ErrClosedPipe.
func (s *groupStream) Close() error {
	if s.buf != nil {
		groupBuffers.Put(s.buf)
	}
	s.cur, s.buf, s.err = nil, nil, io.ErrClosedPipe
	return nil
}
