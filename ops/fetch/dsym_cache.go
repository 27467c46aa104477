package fetch

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"symkeep/internal/symid"
	"symkeep/internal/sys/lockfile"
	"symkeep/internal/sys/sleep"
)

// FORMAT.md describes these files.
const (
	entryLockFile  = ".lock"
	entryStateFile = ".state.json"

	lockPoll = 20 * time.Millisecond
)

// A dsymCache has a directory for each UUID. Several processes may use it at once.
type dsymCache struct {
	root  string // absolute
	limit int64  // bytes

	lockError error // tests set it to simulate a file system without locks
}

func (c *dsymCache) lock(f *os.File) error {
	if c.lockError != nil {
		return c.lockError
	}
	return lockfile.Lock(f)
}

// A cacheEntry is the locked directory of one UUID.
type cacheEntry struct {
	folder
	uuid  symid.GUID
	lock  *os.File
	state entryState

	unlocked bool // other processes may be using it too
}

// entryState describes the files in a cacheEntry. It is zero for a new entry.
type entryState struct {
	Name        string    `json:"name"`
	DSYMBytes   int64     `json:"dsym_bytes"`
	ImageBytes  int64     `json:"image_bytes"`
	SourceRoots []string  `json:"source_roots,omitempty"` // see sourceRoots
	Bytes       int64     `json:"bytes"`                  // of all files
	RecheckAt   time.Time `json:"recheck_at,omitzero"`    // when to ask again for the files that are missing; zero if none is
}

func (c *dsymCache) dir(uuid symid.GUID) string { return filepath.Join(c.root, appleUUID(uuid)) }

func (c *dsymCache) has(uuid symid.GUID) bool {
	_, err := os.Stat(filepath.Join(c.dir(uuid), entryStateFile))
	return err == nil
}

// open locks an entry, creating it if necessary. It waits while another process uses the entry. The caller closes it.
func (c *dsymCache) open(ctx context.Context, uuid symid.GUID) (*cacheEntry, error) {
	for {
		if err := os.MkdirAll(c.dir(uuid), 0o700); err != nil {
			return nil, err
		}
		e, err := c.tryOpen(uuid, os.O_CREATE)
		if retry := lockfile.Taken(err) || errors.Is(err, fs.ErrNotExist); !retry {
			return e, err
		}
		if !sleep.For(ctx, lockPoll) {
			return nil, ctx.Err()
		}
	}
}

// tryOpen is open without waiting. The error wraps fs.ErrNotExist if another process has just deleted the entry.
func (c *dsymCache) tryOpen(uuid symid.GUID, create int) (*cacheEntry, error) {
	e := &cacheEntry{folder: folder{root: c.dir(uuid)}, uuid: uuid}
	var err error
	if e.lock, err = os.OpenFile(e.path(entryLockFile), os.O_RDWR|create, 0o600); err != nil {
		return nil, err
	}
	if err = c.lock(e.lock); err != nil && !lockfile.Taken(err) { // the file system has no locks, but files are still replaced atomically
		e.unlocked, err = true, nil
	}
	if err == nil && !isAtItsPath(e.lock) {
		err = fs.ErrNotExist
	}
	if err != nil {
		e.close()
		return nil, err
	}
	e.state = readEntryState(e.root)
	return e, nil
}

func isAtItsPath(f *os.File) bool {
	opened, openedErr := f.Stat()
	current, currentErr := os.Stat(f.Name())
	return openedErr == nil && currentErr == nil && os.SameFile(opened, current)
}

// readEntryState returns a zero state if the file is missing or damaged, so that the entry is downloaded again.
func readEntryState(dir string) (state entryState) {
	text, err := os.ReadFile(filepath.Join(dir, entryStateFile))
	if err != nil || json.Unmarshal(text, &state) != nil || !isBundleName(state.Name) {
		return entryState{}
	}
	return state
}

func (e *cacheEntry) close() { _ = lockfile.Close(e.lock) } // it has no content

func (e *cacheEntry) saveState() error {
	e.state.Bytes = treeBytes(e.root)
	text, err := json.Marshal(e.state)
	if err != nil {
		return err
	}
	return e.write(entryStateFile, string(text))
}

// markUsed makes the entry the last one to be evicted.
func (e *cacheEntry) markUsed() {
	now := time.Now()
	_ = os.Chtimes(e.lock.Name(), now, now) // at worst, the entry is evicted too early
}

// remove deletes the entry. The state goes first and the lock last, so that nobody uses a partly deleted entry.
func (e *cacheEntry) remove() error {
	if err := os.RemoveAll(e.path(entryStateFile)); err != nil {
		return err
	}
	files, err := os.ReadDir(e.root)
	for _, f := range files {
		if f.Name() != entryLockFile {
			err = errors.Join(err, os.RemoveAll(e.path(f.Name())))
		}
	}
	if err == nil {
		err = os.Remove(e.lock.Name())
		_ = os.Remove(e.root) // fails if another process has begun to fill it again
	}
	return err
}

// An entryUse is the size of an entry, and when it was last used.
type entryUse struct {
	uuid  symid.GUID
	bytes int64
	last  time.Time
}

// trim evicts the least recently used entries until the cache fits its limit. It spares those in keep and those that are locked.
func (c *dsymCache) trim(keep []symid.GUID) {
	entries := c.list()
	var total int64
	for _, use := range entries {
		total += use.bytes
	}
	slices.SortFunc(entries, func(a, b entryUse) int { return a.last.Compare(b.last) })
	for _, use := range entries {
		if total > c.limit && !slices.Contains(keep, use.uuid) && c.evict(use.uuid) {
			total -= use.bytes
		}
	}
}

func (c *dsymCache) evict(uuid symid.GUID) bool {
	e, err := c.tryOpen(uuid, 0)
	if err != nil {
		return false
	}
	defer e.close()
	mayBeInUse := e.unlocked && isRecent(e.lock.Name())
	return !mayBeInUse && e.remove() == nil
}

// list returns the entries, including interrupted downloads. It ignores everything else, because the user chooses the directory.
func (c *dsymCache) list() (entries []entryUse) {
	dirs, _ := os.ReadDir(c.root) // the next download tries again
	for _, dir := range dirs {
		uuid, err := parseUUID(dir.Name())
		if err != nil || dir.Name() != appleUUID(uuid) {
			continue
		}
		lock, err := os.Stat(filepath.Join(c.dir(uuid), entryLockFile))
		if err != nil {
			continue
		}
		bytes := readEntryState(c.dir(uuid)).Bytes
		if bytes == 0 {
			bytes = treeBytes(c.dir(uuid))
		}
		entries = append(entries, entryUse{uuid, bytes, lock.ModTime()})
	}
	return entries
}

// treeBytes returns the size of the readable files below a directory.
func treeBytes(dir string) (total int64) {
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			total += fileBytes(path)
		}
		return nil
	})
	return total
}

// fileBytes returns 0 if the file doesn't exist.
func fileBytes(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}
