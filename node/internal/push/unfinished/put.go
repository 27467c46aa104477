package unfinished

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// Put stores a file, and replaces an earlier one with the same name. If r fails, the earlier file stays. Put also accepts a file
// that no upload has announced, because this node may have been unreachable at that time.
func (s *Store) Put(name catalog.Digest, r io.Reader) error {
	e, err := s.addWriter(name)
	if err != nil {
		return err
	}
	f, err := s.receive(e, r)
	s.mu.Lock()
	e.writers--
	if err == nil {
		e.file, f = f, e.file
	}
	s.mu.Unlock()
	s.remove(f) // the replaced file, or the incomplete one
	return diskError(err)
}

// addWriter returns the entry with a name, which stays in the table until the caller decrements its writers.
func (s *Store) addWriter(name catalog.Digest) (*entry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.entries) >= 2*maxExpected {
		return nil, s.fullError()
	}
	e := s.findOrAdd(name)
	e.writers++
	return e, nil
}

// receive copies r to a new file. It returns the file even if it is incomplete.
func (s *Store) receive(e *entry, r io.Reader) (file, error) {
	out, err := os.CreateTemp(filepath.Join(s.cfg.Disk.Dir(), "tmp"), s.cfg.Prefix)
	if err != nil {
		return file{}, err
	}
	w := &writer{store: s, entry: e, out: out, release: func() {}}
	_, err = io.Copy(w, r)
	w.release()
	return file{out.Name(), w.counted}, errors.Join(err, out.Close())
}

// count adds bytes that are about to be written, and records that the uploads of their entry make progress.
func (s *Store) count(e *entry, bytes int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes+bytes > s.cfg.MaxBytes {
		return s.fullError()
	}
	s.bytes += bytes
	e.use()
	return nil
}

func (s *Store) fullError() error {
	return errmsg.New(catalog.ErrFull, remedy.Say("upload fewer files at once, or try again later"),
		"this node has reached its limit of %d GiB for unfinished uploads", s.cfg.MaxBytes>>30)
}

// A writer reserves disk space in steps, because clients need not say how long a file is.
type writer struct {
	store *Store
	entry *entry
	out   *os.File

	counted  int64  // bytes that were added to Store.bytes
	reserved int64  // the file may grow to this size
	release  func() // ends the latest reservation
}

// Write implements io.Writer.
func (w *writer) Write(p []byte) (int, error) {
	n := int64(len(p))
	if w.counted+n > w.reserved {
		step := max(n, upload.ChunkSize)
		release, err := w.store.cfg.Disk.Reserve(step)
		if err != nil {
			return 0, err
		}
		w.release() // the file system now counts the bytes of that reservation
		w.release, w.reserved = release, w.counted+step
	}
	if err := w.store.count(w.entry, n); err != nil {
		return 0, err
	}
	w.counted += n
	return w.out.Write(p)
}
