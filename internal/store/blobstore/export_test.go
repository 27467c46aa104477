package blobstore

import "os"

// Unexported codecs, for their fuzz target.
var (
	EncodeEntry = encodeEntry
	DecodeEntry = decodeEntry
)

// HoldIndex takes the turn to write the index, so that updates queue up. commit makes
// one transaction of them, without giving the turn back; release does that.
func (s *Store) HoldIndex() (commit, release func()) {
	s.index.writing <- struct{}{}
	return s.index.commit, func() { <-s.index.writing }
}

// AcceptAttributes hides a change of the file from the cache, as the cache's own next write does if both happen at the same time.
func (f *CachedFile) AcceptAttributes() {
	info, _ := os.Lstat(f.path)
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	f.info = info
}

// MaxKeptFiles bounds the idle descriptors of a KeptFiles.
const MaxKeptFiles = maxKeptFiles

// OnOtherDisk reports whether the cache is on another file system than its store.
func (c *Cache) OnOtherDisk() bool { return c.onOtherDisk() }
