package blobstore

import (
	"errors"
	"slices"

	"symkeep/internal/catalog"
)

// An Evictable is a cache on the file system of a store.
type Evictable interface {
	// Bytes returns the size of all its files.
	Bytes() int64
	// Shrink deletes files with at least n bytes, or all files, before it returns.
	Shrink(n int64)
}

// SetCaches names the caches that the store shrinks, in this order, before it refuses a push or a repair.
func (s *Store) SetCaches(caches ...Evictable) {
	s.evicting.Lock()
	defer s.evicting.Unlock()
	s.caches = caches
}

// An essential cache has files without which a node cannot answer. Other caches only make it faster.
type essential interface {
	// ShrinkIdle is Shrink for the files that no request has used lately.
	ShrinkIdle(n int64)
}

// A movable cache may be on another disk. It then follows the usage of that disk, and is no help if the store needs space.
type movable interface {
	onOtherDisk() bool
	tidy()
}

// cachesOnDisk returns the caches that share the disk with the store. The caller has locked s.evicting.
func (s *Store) cachesOnDisk() []Evictable {
	return slices.DeleteFunc(slices.Clone(s.caches), func(c Evictable) bool {
		m, ok := c.(movable)
		return ok && m.onOtherDisk()
	})
}

// On a nearly full disk, an essential cache keeps a small part of the disk, so that the node does not make its files for each request.
const (
	keptShare = 0.005
	maxKept   = 1 << 30 // bytes
)

// ShrinkCaches evicts files if the disk is too full for caches.
func (s *Store) ShrinkCaches() {
	s.evicting.Lock()
	defer s.evicting.Unlock()
	for _, c := range s.caches {
		if m, ok := c.(movable); ok {
			m.tidy()
		}
	}
	sp, err := s.Space()
	if err != nil {
		return
	}
	kept := min(maxKept, int64(keptShare*float64(sp.Used+sp.Avail)))
	var freed int64
	for _, c := range s.cachesOnDisk() {
		excess, before := sp.Excess(ForCache)-freed, c.Bytes()
		if e, ok := c.(essential); ok {
			e.ShrinkIdle(min(excess, before-kept))
		} else if part := min(excess, before); part > 0 {
			c.Shrink(part)
		}
		freed += before - c.Bytes()
	}
	s.evict(sp.Excess(ForAnswer) - freed)
}

// maxEvictions bounds the attempts of reclaim. One may not be enough, because other requests can take the space first, and an
// open file keeps its space.
const maxEvictions = 3

// reclaim reserves space that the caches use. It evicts nothing if all caches together are too small.
func (s *Store) reclaim(use Use, n int64) (*reservation, error) {
	s.evicting.Lock()
	defer s.evicting.Unlock()
	for evictions := 0; ; evictions++ {
		r, err := s.reserveFree(use, n)
		if !errors.Is(err, catalog.ErrFull) || evictions == maxEvictions {
			return r, err
		}
		sp, spaceErr := s.Space()
		missing := sp.Excess(use) + n + 1 // Excess rounds down
		if spaceErr != nil || missing > s.cachedBytes() {
			return nil, err
		}
		s.evict(missing)
	}
}

// cachedBytes returns the size of all caches. The caller has locked s.evicting.
func (s *Store) cachedBytes() (n int64) {
	for _, c := range s.cachesOnDisk() {
		n += c.Bytes()
	}
	return n
}

// evict deletes at least n bytes of the caches, or all. The caller has locked s.evicting.
func (s *Store) evict(n int64) {
	for _, c := range s.cachesOnDisk() {
		if part := min(n, c.Bytes()); part > 0 {
			c.Shrink(part)
			n -= part
		}
	}
}
