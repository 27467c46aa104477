// Package blobstore is one node's directory of packed blobs. It owns the files,
// their durability and the space they may take; what is in them is internal/store/cab's
// business, which node should hold them is replication's.
//
// A blob file is named by the SHA-256 of its raw bytes and describes itself. An
// index in local.db makes the start and every lookup independent of how many
// there are; it is rebuilt from the files when it is missing or older than they
// are. A blob counts only after its file, its directory and its index entry are
// durable; a crash before that leaves no trace but a file that Reconcile adopts.
// FORMAT.md describes the directory and local.db.
//
// All methods are safe for concurrent use. Changes of one digest take its lock,
// so that a blob is never removed under the hands of someone who stores it.
package blobstore

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/boltdb"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/slowlog"
)

// Config of a Store.
type Config struct {
	// Dir is the data directory; it is made if missing. One process may use it.
	Dir string
	// Marks say how full the file system may become; a field of 0 is its default.
	Marks Marks
	// FS is the file system; nil means the real one.
	FS FS
	// Now is the clock of the stamps; nil means fault.Now.
	Now func() time.Time
	// Logger may be nil.
	Logger *slog.Logger
	// Fail, if set, is called when local.db accepts no more writes until the store is opened again. It must not block.
	Fail func(error)
}

// An Entry is what the store knows of one blob.
type Entry struct {
	Digest     catalog.Digest
	Packed     catalog.Packed
	RawSize    int64  // bytes
	Name       string // member name in the packed file
	StoredAt   time.Time
	VerifiedAt time.Time // when every packed byte was last compared with its hash
}

// A Store is an open directory. Close it.
type Store struct {
	evicting sync.Mutex  // held while files of caches are deleted, so that two pushes do not count on the same space
	caches   []Evictable // see SetCaches

	cfg         Config
	fs          FS
	log         *slog.Logger
	db          *boltdb.DB
	index       *index
	locks       keyLocks
	syncs       syncGroup
	closeSyncs  func()
	dirty       atomic.Bool  // see NeedsReconcile
	failedReads atomic.Int64 // of files that the index should list

	mu       sync.Mutex      // guards what follows
	reserved int64           // bytes promised to stagings and not written yet
	shards   map[string]bool // directories that are durable in theirs
}

// Open opens the directory, empties tmp, and rebuilds the index if it has to.
func Open(cfg Config) (*Store, error) {
	if err := cfg.Marks.Validate(); err != nil {
		return nil, err
	}
	cfg.Marks = cfg.Marks.orDefault()
	if cfg.FS == nil {
		cfg.FS = OS{}
	}
	if cfg.Now == nil {
		cfg.Now = fault.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Store{cfg: cfg, fs: cfg.FS, log: cfg.Logger, shards: make(map[string]bool)}
	defer slowlog.Step(s.log, "opening the local index")()
	if err := s.prepare(); err != nil {
		return nil, fmt.Errorf("blob store %s: %w", cfg.Dir, err)
	}
	if err := s.openIndex(); err != nil {
		if s.db != nil {
			s.db.Close()
		}
		return nil, fmt.Errorf("blob store %s: %w", cfg.Dir, err)
	}
	s.db.OnDoubt = cfg.Fail
	s.syncs.turn, s.closeSyncs = make(chan struct{}, 1), func() {}
	if _, plain := cfg.FS.(OS); plain {
		s.syncs.syncAll, s.closeSyncs = openSyncAll(s.path("blobs"))
	}
	return s, nil
}

// prepare makes the directories and removes what a crash left in tmp.
func (s *Store) prepare() error {
	if err := os.MkdirAll(s.cfg.Dir, 0o755); err != nil {
		return err
	}
	for _, d := range []string{"blobs", "tmp", "quarantine"} {
		if err := s.fs.Mkdir(s.path(d)); err != nil {
			return err
		}
	}
	if err := s.fs.Sync(s.cfg.Dir); err != nil {
		return err
	}
	left, err := os.ReadDir(s.path("tmp"))
	if err != nil {
		return err
	}
	for _, e := range left {
		if err := os.RemoveAll(s.path("tmp", e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) openIndex() error {
	path := s.path("local.db")
	db, err := openDB(path)
	isAboutMachine := errors.As(err, new(syscall.Errno)) || errors.Is(err, errLocked)
	if err != nil && !isAboutMachine {
		aside := s.path("quarantine", fmt.Sprintf("local.db.%d", s.cfg.Now().UnixNano()))
		s.log.Warn("local index is corrupt, rebuilding it from the blobs", "path", path, "kept", aside, "err", err)
		if err := s.fs.Rename(path, aside); err != nil {
			return err
		}
		db, err = openDB(path)
	}
	if err != nil {
		return err
	}
	s.db = &boltdb.DB{DB: db}
	s.index = newIndex(s.db)
	onDisk, _ := os.ReadFile(s.path("blobs", "epoch"))
	state, err := s.index.state()
	if err != nil {
		return err
	}
	s.dirty.Store(!state.clean)
	if state.valid && state.knows(string(onDisk)) {
		return s.newEpoch(string(onDisk))
	}
	complete, err := s.rebuild()
	if err != nil {
		return fmt.Errorf("rebuild local.db: %w", err)
	}
	s.dirty.Store(!complete)
	return s.newEpoch(state.epoch)
}

// newEpoch marks the index and the directory as belonging together: first the
// index, which remembers the previous mark as well, then the directory.
func (s *Store) newEpoch(previous string) error {
	epoch := randomName()
	if err := s.index.open(epoch, previous); err != nil {
		return err
	}
	tmp := s.path("tmp", "epoch")
	if err := os.WriteFile(tmp, []byte(epoch), 0o644); err != nil {
		return err
	}
	if err := s.fs.Sync(tmp); err != nil { // after a power cut, an empty mark would force a rebuild
		return err
	}
	if err := s.fs.Rename(tmp, s.path("blobs", "epoch")); err != nil {
		return err
	}
	return s.fs.Sync(s.path("blobs"))
}

// Close closes the store. Open files stay readable.
func (s *Store) Close() error {
	s.closeSyncs()
	if s.dirty.Load() { // the next start is to know
		return s.db.Close()
	}
	return errors.Join(s.index.close(), s.db.Close())
}

// DB returns local.db for others who keep a bucket of their own in it. The store
// owns the buckets "blobs" and "store".
func (s *Store) DB() *boltdb.DB { return s.db }

// Dir returns the data directory.
func (s *Store) Dir() string { return s.cfg.Dir }

func (s *Store) path(parts ...string) string {
	return filepath.Join(append([]string{s.cfg.Dir}, parts...)...)
}

// PathIn returns where a directory of blobs has one.
func PathIn(blobs string, d catalog.Digest) string {
	h := d.String()
	return filepath.Join(blobs, h[:2], h[2:4], h)
}

// Path returns where the blob is or would be. The file is never changed in place.
func (s *Store) Path(d catalog.Digest) string { return PathIn(s.path("blobs"), d) }

// Stat returns what is known of a blob, from the index alone. The error wraps
// catalog.ErrNotFound if it is not here.
func (s *Store) Stat(d catalog.Digest) (Entry, error) {
	e, ok, err := s.index.get(d)
	if err != nil {
		return Entry{}, fmt.Errorf("blob %s: local index: %w", d, err)
	}
	if !ok {
		return Entry{}, errmsg.Errorf(catalog.ErrNotFound, "blob %s: not on this node", d)
	}
	return e, nil
}

// Has reports whether the index lists the blob.
func (s *Store) Has(d catalog.Digest) bool {
	_, err := s.Stat(d)
	return err == nil
}

// Settle waits for a change of the blob that is under way. A removal that begins
// later has its check called later, so that what is promised after Settle is seen
// by it.
func (s *Store) Settle(d catalog.Digest) { s.locks.lock(d)() }

// OpenBlob opens the packed file; the caller closes it. A blob whose file has
// vanished is dropped from the index. The error wraps catalog.ErrNotFound if it
// is not here.
func (s *Store) OpenBlob(d catalog.Digest) (*os.File, Entry, error) {
	e, err := s.Stat(d)
	if err != nil {
		return nil, Entry{}, err
	}
	f, err := s.fs.Open(s.Path(d))
	if err == nil {
		return f, e, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, Entry{}, fmt.Errorf("blob %s: %w", d, err)
	}
	if err := s.forgetMissing(d); err != nil {
		return nil, Entry{}, err
	}
	return nil, Entry{}, errmsg.Errorf(catalog.ErrNotFound, "blob %s: its file is missing on this node", d)
}

// forgetMissing drops the entry of a blob that has no file.
func (s *Store) forgetMissing(d catalog.Digest) error {
	defer s.locks.lock(d)()
	if _, err := os.Lstat(s.Path(d)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.log.Warn("blob file is missing", "blob", d)
	return s.index.update(change{digest: d})
}

// List returns up to limit entries in digest order, those after the given digest;
// the zero digest starts at the beginning.
func (s *Store) List(after catalog.Digest, limit int) ([]Entry, error) {
	return s.index.list(after, limit)
}

// Totals returns the number of blobs and the sum of their packed sizes.
func (s *Store) Totals() (blobs, bytes int64, err error) { return s.index.totals() }

// Remove deletes a blob; one that is not here is fine.
func (s *Store) Remove(d catalog.Digest) error {
	_, err := s.RemoveIf(d, func() (bool, error) { return true, nil })
	return err
}

// RemoveIf deletes a blob if check, called under the digest's lock, agrees. While
// check runs nobody can store the blob, and whoever stored it before has returned.
func (s *Store) RemoveIf(d catalog.Digest, check func() (bool, error)) (bool, error) {
	defer s.locks.lock(d)()
	ok, err := check()
	if err != nil || !ok {
		return false, err
	}
	if err := s.fs.Remove(s.Path(d)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("blob %s: %w", d, err)
	}
	return true, s.index.update(change{digest: d})
}

// Verify reads a whole blob and compares it with its hashes, without inflating.
// On success the time is noted. Errors wrap cab.ErrFormat or cab.ErrCorrupt if
// the copy is damaged, catalog.ErrNotFound if there is none; the store is left as
// it is.
func (s *Store) Verify(ctx context.Context, d catalog.Digest) (Entry, error) {
	f, e, err := s.OpenBlob(d)
	if err != nil {
		return Entry{}, err
	}
	defer f.Close()
	packed, err := VerifyFile(ctx, f, d)
	if err == nil && packed != e.Packed {
		err = fmt.Errorf("the compressed file has hash %s, but the index expects %s: %w", packed.SHA256, e.Packed.SHA256, cab.ErrCorrupt)
	}
	if err != nil {
		return Entry{}, fmt.Errorf("blob %s: %w", d, err)
	}
	e.VerifiedAt = s.now()
	return e, s.noteVerified(e)
}

// noteVerified keeps the time of a verification, unless the copy is another one by now.
func (s *Store) noteVerified(e Entry) error {
	defer s.locks.lock(e.Digest)()
	now, ok, err := s.index.get(e.Digest)
	if err != nil || !ok || now.Packed != e.Packed {
		return err
	}
	now.VerifiedAt = e.VerifiedAt
	return s.index.update(change{e.Digest, &now})
}

// now is the time as the index keeps it.
func (s *Store) now() time.Time { return s.cfg.Now().UTC().Truncate(time.Millisecond) }

func entryOf(info cab.Info) Entry {
	return Entry{
		Digest:  info.RawSHA256,
		Packed:  catalog.Packed{SHA256: info.PackedSHA256, Size: info.PackedSize, Container: catalog.Container(info.Container)},
		RawSize: info.RawSize,
		Name:    info.Name,
	}
}

func randomName() string {
	var b [12]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
