package functions

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"symkeep/internal/symfile/dwarf"
)

const (
	pageSize    = 16 << 10
	pageOverlap = 8   // a page also has the first bytes of the next one, so that no number of a fixed size is divided
	cachedPages = 512 // of each large section

	maxUnpacked = 32 << 30 // bytes of all sections
	maxWhole    = 64 << 20 // bytes of a compressed section that a sparse store unpacks into memory

	// Many units or entries may refer to the same bytes. So that the time cannot grow with the square of the size, the reader
	// counts its steps, which are about the bytes that it reads.
	freeSteps    = 1 << 22
	stepsPerByte = 64
)

var (
	errRepetitive = errors.New("the DWARF debug info contains implausibly many references to the same data")
	errTemp       = errors.New("temporary file for a large debug section")
)

// A store holds the unpacked sections of all files, and the error that ends the reading.
type store struct {
	dir      string
	pages    uint64 // that each section may keep in memory
	sparse   bool   // the reader skips most bytes, so copying a section costs more than it saves
	large    []*section
	temp     *os.File
	tempSize int64
	unpacked uint64
	steps    int64 // that are left
	err      error
}

// fail ends the reading if err is not nil.
func (st *store) fail(err error) {
	if st.err == nil {
		st.err = err
	}
}

// ownError returns the error that has ended the reading, unless it came from a section.
func (st *store) ownError() error {
	if errors.Is(st.err, errRepetitive) || errors.Is(st.err, errTemp) {
		return st.err
	}
	return nil
}

// spend counts n steps, and reports whether the reading may continue.
func (st *store) spend(n uint64) bool {
	if st.steps -= int64(min(n, maxUnpacked)); st.steps < 0 {
		st.fail(errRepetitive)
	}
	return st.err == nil
}

// load opens src as s. It unpacks a small section at once, and a large one while it is read. After an error, s stays empty.
func (st *store) load(s *section, id sectionID, src dwarf.Section) (err error) {
	if src.Size > maxUnpacked-st.unpacked {
		return fmt.Errorf("section %s is %d bytes, but the limit for all debug sections combined is %d", src.Name, src.Size, uint64(maxUnpacked))
	}
	small := 2 * st.pages * pageSize // up to twice the size of the cache, the temporary file would save little memory
	if st.sparse && id != infoSection && id != lineSection {
		small = maxWhole // the reader jumps around in these sections
	}
	switch {
	case st.sparse && src.At != nil:
		s.cache, s.at = make([]page, min(st.pages, 1+src.Size/pageSize)), src.At
	case src.Size <= small:
		s.whole, err = readWhole(src)
	default:
		if s.stream, err = src.Open(); err == nil {
			s.cache, s.open = make([]page, st.pages), src.Open
			st.large = append(st.large, s)
		}
	}
	if err != nil {
		return err
	}
	s.size, s.unrelocated = src.Size, src.Unrelocated
	st.unpacked += src.Size
	st.steps += stepsPerByte * int64(src.Size)
	return nil
}

func readWhole(src dwarf.Section) ([]byte, error) {
	body, err := src.Open()
	if err != nil {
		return nil, err
	}
	defer body.Close()
	whole := make([]byte, src.Size)
	if _, err = io.ReadFull(body, whole); err != nil {
		return nil, err
	}
	return whole, finish(body)
}

// finish reads the rest of a section, which compares its checksum.
func finish(body io.Reader) error {
	_, err := io.Copy(io.Discard, body)
	return err
}

// copyToTemp appends a section to the temporary file, and returns the copy.
func (st *store) copyToTemp(body io.Reader, size int64) (_ io.ReaderAt, err error) {
	if st.temp == nil {
		if st.temp, err = os.CreateTemp(st.dir, "dwarf"); err != nil {
			return nil, fmt.Errorf("%w: %w", errTemp, err)
		}
		os.Remove(st.temp.Name()) // so that a killed process leaves nothing. Windows refuses this, and close removes the file
	}
	start := st.tempSize
	n, err := io.Copy(io.NewOffsetWriter(st.temp, start), body)
	st.tempSize += n
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Path == st.temp.Name() {
		err = fmt.Errorf("%w: %w", errTemp, err)
	} else if err == nil && n != size {
		err = io.ErrUnexpectedEOF
	}
	return io.NewSectionReader(st.temp, start, size), err
}

// verify reads the rest of the sections that were read as streams.
func (st *store) verify() {
	for _, s := range st.large {
		if s.stream != nil && st.err == nil {
			st.fail(finish(s.stream))
		}
	}
}

// close closes the streams, and removes the temporary file.
func (st *store) close() {
	for _, s := range st.large {
		if s.stream != nil {
			s.stream.Close()
		}
	}
	if st.temp != nil {
		st.temp.Close()
		os.Remove(st.temp.Name())
	}
}

// A section is the unpacked content of a debug section. A small one is in memory. A large one is read as a stream while the reader
// moves forward, as it does in most files. After the first long jump, it is read from the temporary file.
type section struct {
	store       *store
	size        uint64
	bigEndian   bool
	unrelocated bool

	whole []byte
	cache []page // nil if the section is in whole. Each page has one possible place

	open   func() (io.ReadCloser, error)
	stream io.ReadCloser // nil if the section is read from at
	next   uint64        // the start of the next page of stream
	at     io.ReaderAt   // the file, or the temporary file
}

type page struct {
	start uint64
	data  []byte
}

// from returns bytes from off on: at least pageOverlap, unless the section ends earlier or cannot be read. The next call may
// overwrite them.
func (s *section) from(off uint64) []byte {
	if off >= s.size {
		return nil
	}
	if s.cache == nil {
		return s.whole[off:]
	}
	p := s.pageAt(off)
	if start := off - off%pageSize; p.data == nil || p.start != start {
		if s.store.err == nil {
			s.store.fail(s.readPage(start))
		}
		if s.store.err != nil {
			p.data = nil
			return nil
		}
	}
	return p.data[off-p.start:]
}

func (s *section) pageAt(off uint64) *page { return &s.cache[off/pageSize%uint64(len(s.cache))] }

// readPage reads the page at start into the cache.
func (s *section) readPage(start uint64) error {
	if s.stream != nil && (start < s.next || !s.store.sparse && start-s.next > uint64(len(s.cache))*pageSize/2) {
		if err := s.endStream(); err != nil {
			return err
		}
	}
	if s.stream == nil {
		data := s.newPage(start)
		_, err := io.ReadFull(io.NewSectionReader(s.at, int64(start), int64(len(data))), data)
		return err
	}
	for ; s.next <= start; s.next += pageSize {
		var overlap []byte
		if s.next > 0 {
			overlap = s.pageAt(s.next - pageSize).data[pageSize:]
		}
		data := s.newPage(s.next)
		if _, err := io.ReadFull(s.stream, data[copy(data, overlap):]); err != nil {
			return err
		}
	}
	return nil
}

// newPage gives the page at start its place in the cache, and returns the memory for its bytes.
func (s *section) newPage(start uint64) []byte {
	p := s.pageAt(start)
	if p.data == nil {
		p.data = make([]byte, pageSize+pageOverlap)
	}
	p.start, p.data = start, p.data[:min(pageSize+pageOverlap, s.size-start)]
	return p.data
}

// endStream copies the section to the temporary file, if it is still read as a stream. It also copies a section that is not
// compressed, because the file may come from storage in which random reads are expensive.
func (s *section) endStream() error {
	if s.stream == nil {
		return nil
	}
	s.stream.Close()
	s.stream = nil
	body, err := s.open()
	if err != nil {
		return err
	}
	defer body.Close()
	s.at, err = s.store.copyToTemp(body, int64(s.size))
	return err
}
