package fingerprint

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
)

// A source is a file, or one architecture in it.
type source struct {
	*io.SectionReader
	work *work
}

// work is shared by all hashes of a file.
type work struct {
	budget uint64 // bytes that may still be read, because malformed headers can list the same bytes many times
	err    error  // the first error; later reads do nothing
}

func newSource(r io.ReaderAt, size int64) source {
	return source{io.NewSectionReader(r, 0, size), &work{budget: 4*uint64(size) + 1<<20}}
}

func (s source) size() uint64 { return uint64(s.Size()) }

// A span is a range of offsets or addresses.
type span struct{ start, end uint64 }

func spanOf[N uint32 | uint64](start, size N) span {
	return span{uint64(start), uint64(start) + uint64(size)}
}

// without returns the parts of a span that are in none of the holes.
func (s span) without(holes ...span) (parts []span) {
	slices.SortFunc(holes, func(a, b span) int { return cmp.Compare(a.start, b.start) })
	for _, hole := range holes {
		if hole.start >= hole.end || hole.end <= s.start || hole.start >= s.end {
			continue
		}
		if hole.start > s.start {
			parts = append(parts, span{s.start, hole.start})
		}
		s.start = min(hole.end, s.end)
	}
	if s.start != s.end {
		parts = append(parts, s)
	}
	return parts
}

func (s source) copy(w io.Writer, part span) {
	switch {
	case s.work.err != nil:
	case part.start > part.end || part.end > s.size():
		s.work.err = fmt.Errorf("the headers refer to the bytes %d to %d, but the file has %d", part.start, part.end, s.size())
	case part.end-part.start > s.work.budget:
		s.work.err = errors.New("the headers refer to the same bytes too often")
	default:
		length := part.end - part.start
		s.work.budget -= length
		_, s.work.err = io.CopyN(w, io.NewSectionReader(s, int64(part.start), int64(length)), int64(length))
	}
}

// read returns a small part of the file, or zeros after an error.
func (s source) read(start uint64, length int) []byte {
	var b bytes.Buffer
	if s.copy(&b, spanOf(start, uint64(length))); s.work.err != nil {
		return make([]byte, length)
	}
	return b.Bytes()
}

// A hasher hashes numbers, names and parts of a file.
type hasher struct {
	src source
	sum hash.Hash
}

func (s source) newHasher() hasher { return hasher{s, sha256.New()} }

func (h hasher) numbers(values ...uint64) { fmt.Fprintln(h.sum, values) }

func (h hasher) text(s string) { fmt.Fprintf(h.sum, "%q", s) }

// content hashes a part of the file, except for some holes. The position of a hole counts, but not the offset of the part.
func (h hasher) content(whole span, holes ...span) {
	for _, part := range whole.without(holes...) {
		h.numbers(part.start-whole.start, part.end-part.start)
		h.src.copy(h.sum, part)
	}
}

// maxPadding bounds the zeros with which tools align what they append to a file.
const maxPadding = 4096

// appended hashes the data that follows a binary, such as the payload of an installer, except for some holes and the padding before them.
func (h hasher) appended(start uint64, holes ...span) {
	for _, part := range (span{min(start, h.src.size()), h.src.size()}).without(holes...) {
		tail := min(part.end-part.start, maxPadding)
		part.end -= tail - uint64(len(bytes.TrimRight(h.src.read(part.end-tail, int(tail)), "\x00")))
		h.content(part)
	}
}

func (h hasher) String() string { return hex.EncodeToString(h.sum.Sum(nil)) }
