package addrmap

import (
	"errors"
	"fmt"
	"os"
)

// chunkSize is the size of the largest chunk. Each text lies in one chunk.
const chunkSize = 1<<16 - 1

// A Spill lets a Writer store names and paths in a temporary file. With the zero value, all stay in memory.
type Spill struct {
	Dir   string // if it is empty, the folder of the system is used
	After int64  // bytes that stay in memory first, so that a small module needs no file
	Limit int64  // size of the file. Further texts stay in memory, so a module cannot fill the disk
}

// A textStore has the bytes of texts, in memory or in a temporary file. After an error of the file, texts may read as empty.
type textStore struct {
	spill            Spill
	chunks           []chunk
	open             []byte // the chunk that follows them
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

// A textPlace says where a textStore has a text.
type textPlace struct {
	chunk    uint32
	at, size uint16
}

func (s *textStore) add(text []byte) textPlace {
	if len(s.open)+len(text) > chunkSize {
		s.endChunk()
	}
	p := textPlace{uint32(len(s.chunks)), uint16(len(s.open)), uint16(len(text))}
	s.open = append(s.open, text...)
	return p
}

func (s *textStore) endChunk() {
	c, size := chunk{offset: s.inFile, size: uint16(len(s.open))}, int64(len(s.open))
	switch {
	case s.err != nil:
	case s.inMemory < s.spill.After || s.inFile+size > s.spill.Limit:
		c.data = string(s.open)
		s.inMemory += size
	default:
		s.fail(s.write(s.open))
		s.inFile += size
	}
	s.chunks, s.open = append(s.chunks, c), s.open[:0]
}

func (s *textStore) write(b []byte) (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp(s.spill.Dir, "names"); err != nil {
			return err
		}
		_ = os.Remove(s.file.Name()) // so that a killed process leaves nothing. Windows refuses this until close
		s.buffer = make([]byte, chunkSize)
	}
	_, err = s.file.WriteAt(b, s.inFile)
	return err
}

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

// read returns a text from the file. If it follows the previous one in its chunk, read also loads the rest of the chunk.
func (s *textStore) read(p textPlace) string {
	c, last := s.chunks[p.chunk], s.windowAt
	follows := p.chunk == last.chunk && p.at >= last.at
	if !follows || p.at+p.size > last.at+last.size {
		if s.windowAt = p; follows {
			s.windowAt.size = c.size - p.at
		}
		b := s.buffer[:s.windowAt.size]
		_, err := s.file.ReadAt(b, c.offset+int64(p.at))
		s.fail(err)
		s.window = string(b)
	}
	return s.window[p.at-s.windowAt.at:][:p.size]
}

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
