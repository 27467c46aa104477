package blobstore

import (
	"errors"
	"fmt"
	"io/fs"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/durable"
)

// syncEvery is how many bytes may be written before the file is synced, so that
// the last sync of a large blob is short.
const syncEvery = 64 << 20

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
	renamed  bool // the file is no longer in tmp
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
		return errmsg.Errorf(catalog.ErrFull, "%w", err)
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
	return st.commitAlone(info, keepOld)
}

// Replace is Commit, but a copy with other packed bytes gives way.
func (st *Staging) Replace(info cab.Info) (Entry, error) {
	return st.commitAlone(info, replaceOld)
}

// Abort throws the staging away. It does nothing after Commit or Replace.
func (st *Staging) Abort() {
	if st.done {
		return
	}
	st.done = true
	defer st.space.release()
	if st.renamed {
		return
	}
	st.f.Close()
	if err := st.s.fs.Remove(st.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		st.s.log.Warn("could not remove staging file", "path", st.path, "err", err)
	}
}
