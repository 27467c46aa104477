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
	if s.off = err != nil; !s.off {
		s.offsets[no] = s.end
		s.end += int64(len(data))
	}
}

func (s *spool) read(no int64, buf []byte) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	offset, has := s.offsets[no]
	if !has {
		return false
	}
	n, _ := s.file.ReadAt(buf, offset)
	return n == len(buf)
}

func (s *spool) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.off, s.offsets = true, nil; s.file != nil {
		s.file.Abort()
	}
}
