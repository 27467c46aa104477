// Package unfinished stores files that a client sends before the request that adds them to a package: the chunks of sentry-cli, and
// the parked files of sym_upload.
//
// A file stays on the node that has received it, and has no other copy. The node removes it when the catalog shows that no open
// package needs it, so an abandoned upload ends with the lease of its package. The table of the files is only in memory, because a
// start of the node empties their directory.
package unfinished

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
)

// maxExpected limits the files that uploads announce to one Store. As many more may arrive unannounced.
const maxExpected = 4 * upload.MaxChunks

// A Catalog has the packages that this node knows. raftfsm.FSM implements it.
type Catalog interface {
	Package(id catalog.PackageID) (catalog.Package, error)
}

// A Disk has room for files. blobstore.Store implements it.
type Disk interface {
	// Dir returns the parent of the directory tmp.
	Dir() string
	// Reserve promises free space until release is called.
	Reserve(bytes int64) (release func(), err error)
}

// Config of a Store. All fields are required.
type Config struct {
	Catalog  Catalog
	Disk     Disk
	Prefix   string // of the names in tmp
	MaxBytes int64  // of all files together
	Logger   *slog.Logger
	// RenewLease extends the time after which an open package expires.
	RenewLease func(context.Context, catalog.PackageID) error
}

// A Store has the files that this node has received, and knows which uploads need them. Uploads may share a file. A Store is safe
// for concurrent use.
type Store struct {
	cfg Config

	mu        sync.Mutex
	entries   map[catalog.Digest]*entry
	uploads   map[catalog.PackageID]*pending
	expected  int    // sum of the lengths of pending.entries
	bytes     int64  // of all files on the disk, including incomplete ones
	undeleted []file // their removal has failed
}

// A file is on the disk. The zero value is no file.
type file struct {
	path string
	size int64
}

// An entry describes a file that was announced or sent.
type entry struct {
	file    file
	needed  []*pending
	writers int               // running calls of Put
	expires time.Time         // if no upload has announced the file
	usedBy  catalog.PackageID // the latest package that was made from the file, while another upload still needs it
}

// A pending upload is one whose package is open.
type pending struct {
	entries []*entry
	used    time.Time // by a request of the client
	renewed time.Time
}

// New returns an empty Store. Call Run.
func New(cfg Config) *Store {
	return &Store{cfg: cfg, entries: map[catalog.Digest]*entry{}, uploads: map[catalog.PackageID]*pending{}}
}

// Expect records that a package needs files, and reports which of them this node has.
func (s *Store) Expect(id catalog.PackageID, names ...catalog.Digest) ([]bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.uploads[id]
	if u == nil {
		u = &pending{renewed: id.Time()}
		s.uploads[id] = u
	}
	u.used = time.Now()
	have := make([]bool, len(names))
	for i, name := range names {
		e := s.entries[name]
		if e == nil || !slices.Contains(e.needed, u) {
			if s.expected >= maxExpected {
				return nil, errmsg.New(catalog.ErrUnavailable, remedy.Say("try again later"),
					"this node has reached its limit of %d parts for unfinished uploads", maxExpected)
			}
			e = s.findOrAdd(name)
			e.needed, e.expires, u.entries = append(e.needed, u), time.Time{}, append(u.entries, e)
			s.expected++
		}
		have[i] = e.file.path != ""
	}
	return have, nil
}

// Renew is Expect for an upload that has no package yet. The files that this node has stay for another catalog.PackageLease.
func (s *Store) Renew(names ...catalog.Digest) []bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	have := make([]bool, len(names))
	for i, name := range names {
		if e := s.entries[name]; e != nil && e.file.path != "" {
			have[i], e.expires = true, time.Now().Add(catalog.PackageLease)
		}
	}
	return have
}

// Open returns a file and its size. The caller closes the file. The error wraps catalog.ErrNotFound if this node does not have it.
func (s *Store) Open(name catalog.Digest) (*os.File, int64, error) {
	for f := s.find(name); f.path != ""; f = s.find(name) {
		opened, err := durable.Open(f.path)
		if !errors.Is(err, fs.ErrNotExist) {
			return opened, f.size, diskError(err)
		}
		s.forget(name, f) // Put has replaced the file, or somebody has deleted it
	}
	return nil, 0, errmsg.Errorf(catalog.ErrNotFound, "the uploaded file %s is not on this node", name)
}

// find returns the file with a name, and records that its uploads make progress.
func (s *Store) find(name catalog.Digest) file {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[name]
	if e == nil {
		return file{}
	}
	e.use()
	return e.file
}

// forget records that a file is no longer on the disk, so that the client sends it again.
func (s *Store) forget(name catalog.Digest, f file) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.entries[name]; e != nil && e.file == f {
		s.bytes -= e.detach().size
	}
}

// findOrAdd returns the entry with a name, and adds it if there is none. The caller has locked s.mu.
func (s *Store) findOrAdd(name catalog.Digest) *entry {
	if s.entries[name] == nil {
		s.entries[name] = &entry{expires: time.Now().Add(catalog.PackageLease)}
	}
	return s.entries[name]
}

// use records that the uploads of an entry make progress.
func (e *entry) use() {
	for _, u := range e.needed {
		u.used = time.Now()
	}
}

// detach takes the file from an entry, as if it had not arrived.
func (e *entry) detach() file {
	f := e.file
	e.file, e.usedBy = file{}, ""
	return f
}

// diskError wraps the catalog error for a full or failing disk, so that the client retries.
func diskError(err error) error {
	switch {
	case durable.IsNoSpace(err):
		return errmsg.New(catalog.ErrFull, remedy.Say("free up disk space on this node, or upload to another node"), "%v", err)
	case errors.As(err, new(*fs.PathError)):
		return errmsg.Errorf(catalog.ErrUnavailable, "this node's disk is failing: %v", err)
	}
	return err
}
