package addrmap

import (
	"errors"
	"fmt"
	"os"
)

// chunkSize is the maximum size of a chunk. A string never spans two chunks.
const chunkSize = 1<<16 - 1

// A Spill lets a Writer store names and paths in a temporary file. With the zero value, all stay in memory.
type Spill struct {
	Dir   string // defaults to the system's temporary directory
	After int64  // bytes to keep in memory before spilling, so that a small module needs no file
	Limit int64  // maximum file size. Further strings stay in memory, so a module cannot fill the disk
}

// A textStore stores strings in memory or in a temporary file. After a file error, strings may read as empty, and close returns the error.
type textStore struct {
	spill            Spill
	chunks           []chunk
	open             []byte // the chunk that is being filled
	inMemory, inFile int64  // bytes
	file             *os.File
	err              error

	// The last read from the file.
	window   string
	windowAt textPlace
	buffer   []byte
}

type chunk struct {
	data   string // empty if the chunk is in the file
	offset int64
	size   uint16
}

// A textPlace is the location of a string in a textStore.
type textPlace struct {
	chunk    uint32
	at, size uint16
}

// add stores a string and returns its location.
func (s *textStore) add(text []byte) textPlace {
	if len(s.open)+len(text) > chunkSize {
		s.endChunk()
	}
	p := textPlace{uint32(len(s.chunks)), uint16(len(s.open)), uint16(len(text))}
	s.open = append(s.open, text...)
	return p
}

// endChunk finishes the open chunk. It keeps the chunk in memory or writes it to the file, as the Spill settings require.
func (s *textStore) endChunk() {
	c, size := chunk{offset: s.inFile, size: uint16(len(s.open))}, int64(len(s.open))
	switch {
	case s.err != nil:
	case s.inMemory < s.spill.After || s.inFile+size > s.spill.Limit:
		c.data = string(s.open)
		s.inMemory += size
	default:
		err := s.write(s.open)
		s.fail(err)
		s.inFile += size
	}
	s.chunks = append(s.chunks, c)
	s.open = s.open[:0]
}

// write appends b to the temporary file, which it creates on first use.
func (s *textStore) write(b []byte) (err error) {
	if s.file == nil {
		s.file, err = os.CreateTemp(s.spill.Dir, "names")
		if err != nil {
			return err
		}
		_ = os.Remove(s.file.Name()) // so that a killed process leaves no file. This fails on Windows, so close tries again
		s.buffer = make([]byte, chunkSize)
	}
	_, err = s.file.WriteAt(b, s.inFile)
	return err
}

// text returns the string at p, from memory or from the file.
func (s *textStore) text(p textPlace) string {
	switch {
	case p.size == 0 || s.err != nil:
		return ""
	case int(p.chunk) == len(s.chunks):
		return string(s.open[p.at:][:p.size])
	case s.chunks[p.chunk].data != "":
		return s.chunks[p.chunk].data[p.at:][:p.size]
	}
	return s.read(p)
}

// read returns a string from the file. If it comes after the previous one in the same chunk, read buffers the rest of that chunk too.
func (s *textStore) read(p textPlace) string {
	c, last := s.chunks[p.chunk], s.windowAt
	follows := p.chunk == last.chunk && p.at >= last.at
	if !follows || p.at+p.size > last.at+last.size {
		s.windowAt = p
		if follows {
			s.windowAt.size = c.size - p.at
		}
		b := s.buffer[:s.windowAt.size]
		_, err := s.file.ReadAt(b, c.offset+int64(p.at))
		s.fail(err)
		s.window = string(b)
	}
	return s.window[p.at-s.windowAt.at:][:p.size]
}

// fail records a file error, with advice about disk space. It ignores nil.
func (s *textStore) fail(err error) {
	if err != nil {
		s.err = fmt.Errorf("building the index requires up to %d MiB of free disk space for symbol names: %w", s.spill.Limit>>20+1, err)
	}
}

// close removes the file, and returns its first error.
func (s *textStore) close() error {
	if s.file == nil {
		return s.err
	}
	defer os.Remove(s.file.Name())
	return errors.Join(s.err, s.file.Close())
}
