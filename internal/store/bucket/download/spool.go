package download

import (
	"sync"

	"symkeep/internal/store/blobstore"
)

// A spool is a temporary file with blocks in the order of their arrival. It ignores errors, because the bucket still has the blocks.
type spool struct {
	store *blobstore.Store
	size  int64

	mu      sync.RWMutex // also held during I/O
	off     bool         // no more blocks are written
	file    *blobstore.Staging
	offsets map[int64]int64 // by the number of the block
	end     int64
}

// write appends a block unless it is already stored, creating the file on first use. An error disables further writes.
func (s *spool) write(no int64, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, has := s.offsets[no]; has || s.off {
		return
	}
	var err error
	if s.file == nil {
		s.file, err = s.store.CreateFor(blobstore.ForCache, s.size)
		s.offsets = map[int64]int64{}
	}
	if err == nil {
		_, err = s.file.Write(data)
	}
	if err != nil {
		s.off = true
		return
	}
	s.offsets[no] = s.end
	s.end += int64(len(data))
}

// read fills buf with the bytes of a block after the first skip, and reports whether it was stored and could be read.
func (s *spool) read(no, skip int64, buf []byte) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	offset, has := s.offsets[no]
	if !has {
		return false
	}
	n, _ := s.file.ReadAt(buf, offset+skip)
	return n == len(buf)
}

// close deletes the file and disables further writes.
func (s *spool) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.off = true
	s.offsets = nil
	if s.file != nil {
		s.file.Abort()
	}
}
