package blobstore

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/boltdb"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/fault"
)

// syncEvery is how many bytes may be written before the file is synced, so that
// the last sync of a large blob is short.
const syncEvery = 64 << 20

// maxGrouped is the size of the largest file that is synced in a group.
const maxGrouped = 4 << 20

// A Staging is a blob on its way into the store: a file in tmp. It is an
// io.Writer, io.ReaderAt and io.WriterAt for one goroutine. The first
// error of a write or sync is final: Commit refuses, since the kernel may have
// dropped the bytes. End it with Commit, Replace or Abort.
type Staging struct {
	s        *Store
	f        File
	path     string
	space    *reservation
	end      int64 // highest offset written
	unsynced int64
	err      error
	done     bool
}

// Create starts a staging for a blob of at most rawSize raw bytes that somebody is
// pushing. The error wraps catalog.ErrFull if there is no space for it.
func (s *Store) Create(rawSize int64) (*Staging, error) {
	return s.CreateFor(ForIngest, cab.MaxPacked(rawSize))
}

// CreateFor is Create for any use of the space, and for a packed file of at most size bytes.
func (s *Store) CreateFor(use Use, size int64) (*Staging, error) {
	space, err := s.reserve(use, size)
	if err != nil {
		return nil, err
	}
	path := s.path("tmp", randomName())
	f, err := s.fs.Create(path)
	if err != nil {
		space.release()
		return nil, fmt.Errorf("stage: %w", FullError(err))
	}
	return &Staging{s: s, f: f, path: path, space: space}, nil
}

// FullError makes an error of a full disk wrap catalog.ErrFull.
func FullError(err error) error {
	if durable.IsFull(err) {
		return fmt.Errorf("%w: %w", catalog.ErrFull, err)
	}
	return err
}

// Path returns the file's path, for readers in other processes.
func (st *Staging) Path() string { return st.path }

// Write appends.
func (st *Staging) Write(p []byte) (int, error) { return st.WriteAt(p, st.end) }

// WriteAt implements io.WriterAt.
func (st *Staging) WriteAt(p []byte, off int64) (int, error) {
	if st.err != nil {
		return 0, st.err
	}
	n, err := st.f.WriteAt(p, off)
	if end := off + int64(n); end > st.end {
		st.space.use(end - st.end)
		st.end = end
	}
	st.unsynced += int64(n)
	if err == nil && st.unsynced >= syncEvery {
		st.unsynced = 0
		err = st.f.Sync()
	}
	if err != nil {
		st.err = fmt.Errorf("stage: %w", FullError(err))
		return n, st.err
	}
	return n, nil
}

// Truncate sets the size of the file.
func (st *Staging) Truncate(size int64) error {
	if st.err == nil {
		if err := st.f.Truncate(size); err != nil {
			st.err = fmt.Errorf("stage: %w", FullError(err))
		}
	}
	return st.err
}

// ReadAt implements io.ReaderAt.
func (st *Staging) ReadAt(p []byte, off int64) (int, error) { return st.f.ReadAt(p, off) }

// Commit makes the file a blob: afterwards it is durable. The packed bytes must
// have been verified to be what info says. If the store has the blob already, it
// keeps the earlier copy, whose packed bytes may be others: the entry says what
// is stored. On error nothing is stored and nothing is left, unless it wraps boltdb.ErrInDoubt.
func (st *Staging) Commit(info cab.Info) (Entry, error) {
	return st.finish(entryOf(info), keepOld)
}

// Replace is Commit, but a copy with other packed bytes gives way.
func (st *Staging) Replace(info cab.Info) (Entry, error) {
	return st.finish(entryOf(info), replaceOld)
}

// Abort throws the staging away. It does nothing after Commit or Replace.
func (st *Staging) Abort() {
	if st.done {
		return
	}
	st.done = true
	st.f.Close()
	if err := st.s.fs.Remove(st.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		st.s.log.Warn("could not remove staging file", "path", st.path, "err", err)
	}
	st.space.release()
}

type onConflict int

const (
	keepOld onConflict = iota
	replaceOld
)

func (st *Staging) finish(e Entry, rule onConflict) (Entry, error) {
	if st.done {
		return Entry{}, fmt.Errorf("blob %s: the staging file is already closed", e.Digest)
	}
	defer st.Abort()
	if st.err != nil {
		return Entry{}, fmt.Errorf("blob %s: %w", e.Digest, st.err)
	}
	if st.end < e.Packed.Size {
		return Entry{}, fmt.Errorf("blob %s: %d bytes staged, expected %d: %w", e.Digest, st.end, e.Packed.Size, cab.ErrCorrupt)
	}
	if err := st.sync(); err != nil {
		return Entry{}, fmt.Errorf("blob %s: sync: %w", e.Digest, FullError(err))
	}
	fault.Point("blob-synced")
	return st.s.adopt(st, e, rule)
}

// sync makes the file durable. A large file is synced alone, so that no group waits for it.
func (st *Staging) sync() error {
	if st.end > maxGrouped {
		return st.f.Sync()
	}
	return st.s.syncs.sync(st.f.Sync)
}

// adopt moves a synced file into place under the digest's lock.
func (s *Store) adopt(st *Staging, e Entry, rule onConflict) (Entry, error) {
	defer s.locks.lock(e.Digest)()
	old, found, err := s.present(e.Digest)
	if err != nil {
		return Entry{}, err
	}
	if found && (rule == keepOld || old.Packed == e.Packed) {
		return old, nil
	}
	if found { // between the two writes below, the index must not vouch for the old bytes
		if err := s.index.update(change{digest: e.Digest}); err != nil {
			return Entry{}, fmt.Errorf("blob %s: local index: %w", e.Digest, FullError(err))
		}
	}
	e.StoredAt = s.now()
	e.VerifiedAt = e.StoredAt
	err = s.place(st, e)
	if errors.Is(err, boltdb.ErrInDoubt) { // the index may list the file, so it stays
		return Entry{}, fmt.Errorf("blob %s: %w", e.Digest, FullError(err))
	}
	if err != nil {
		// The rename may have happened without being durable: take it back.
		if err := s.fs.Remove(s.Path(e.Digest)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.log.Warn("could not remove blob file after a failed commit", "blob", e.Digest, "err", err)
		}
		return Entry{}, fmt.Errorf("blob %s: %w", e.Digest, FullError(err))
	}
	return e, nil
}

func (s *Store) place(st *Staging, e Entry) error {
	path := s.Path(e.Digest)
	if err := s.makeShard(path); err != nil {
		return err
	}
	if err := st.f.Close(); err != nil { // before the rename: Windows refuses otherwise
		return err
	}
	if err := s.fs.Rename(st.path, path); err != nil {
		return err
	}
	fault.Point("blob-renamed")
	if err := s.syncShard(path); err != nil {
		return err
	}
	if err := s.index.update(change{e.Digest, &e}); err != nil {
		return err
	}
	fault.Point("blob-indexed")
	return nil
}

// present returns the entry of a blob whose file is really there.
func (s *Store) present(d catalog.Digest) (Entry, bool, error) {
	e, found, err := s.index.get(d)
	if err != nil {
		return Entry{}, false, fmt.Errorf("blob %s: local index: %w", d, err)
	}
	if !found {
		return Entry{}, false, nil
	}
	f, err := s.fs.Open(s.Path(d))
	if errors.Is(err, fs.ErrNotExist) {
		return Entry{}, false, nil
	}
	if err != nil {
		return Entry{}, false, fmt.Errorf("blob %s: %w", d, err)
	}
	return e, true, f.Close()
}

// makeShard makes both directories of a blob.
func (s *Store) makeShard(blob string) error {
	low := filepath.Dir(blob)
	s.mu.Lock()
	known := s.shards[low]
	s.mu.Unlock()
	if known {
		return nil
	}
	if err := s.fs.Mkdir(filepath.Dir(low)); err != nil {
		return err
	}
	return s.fs.Mkdir(low)
}

// syncShard makes what a blob's directory holds durable, and the two directories
// themselves. A directory that exists may be the work of another upload, or of a crashed
// process, that did not get to sync it: each is synced once per process by whoever does
// not know of that yet.
func (s *Store) syncShard(blob string) error {
	low := filepath.Dir(blob)
	high := filepath.Dir(low)
	dirs := []string{low}
	var fresh []string
	s.mu.Lock()
	for _, dir := range []string{low, high} {
		if !s.shards[dir] {
			dirs, fresh = append(dirs, filepath.Dir(dir)), append(fresh, dir)
		}
	}
	s.mu.Unlock()
	err := s.syncs.sync(func() error {
		var g errgroup.Group
		for _, dir := range dirs { // at the same time: a journal writes them in one go
			g.Go(func() error { return s.fs.Sync(dir) })
		}
		return g.Wait()
	})
	if err != nil {
		return err
	}
	s.mu.Lock()
	for _, dir := range fresh {
		s.shards[dir] = true
	}
	s.mu.Unlock()
	return nil
}
