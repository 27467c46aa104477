// Package diskcache manages files that a node can make again: indexes, files from upstreams and results of checks. It evicts the files
// that were not used for the longest time, if they exceed their limit or if the disk is full. It also deletes files after a purge.
//
// A cache is a directory of folders with files. It has no index on the disk, because the name of each file says what it contains.
// The owner of a cache chooses the names, and writes and verifies the content.
package diskcache

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/lru"
)

// Config describes a cache whose files have keys of type K, and whose names contain values of type V.
type Config[K comparable, V any] struct {
	Dir   string
	Limit int64 // for the cost of all files. A file that was just added stays, even if it alone exceeds the limit

	// Cost returns how many bytes a file counts towards the limit. A minimum bounds the number of files, and so the memory.
	Cost func(size int64) int64
	// Parse returns the meaning of a name. The cache ignores the file unless ok is true.
	Parse func(folder string, file fs.FileInfo) (key K, value V, ok bool)
	// Removed is called after an entry has left the cache, and before its file is deleted. It must not change the cache. It may be nil.
	Removed func(*Entry[K, V])
}

// An Entry is a file in a cache. Its exported fields do not change.
type Entry[K comparable, V any] struct {
	Key          K
	Value        V
	Folder, Name string
	Size         int64

	used time.Time // zero before the first use by this process; guarded by Cache.mu
}

// Usage counts files and their bytes.
type Usage struct{ Files, Bytes int64 }

// A Cache is safe for concurrent use. Only one process at a time may use its directory.
type Cache[K comparable, V any] struct {
	cfg Config[K, V]

	changing sync.Mutex // locked while files come or go, so that an eviction cannot delete a new file with the same name

	mu      sync.Mutex
	entries lru.Map[K, *Entry[K, V]]
	folders map[string]Usage // all folders on the disk
}

// Open reads the names in the directory, which need not exist. The modification time of a file counts as its last use. After an
// error the cache is empty, and can still be used.
func Open[K comparable, V any](cfg Config[K, V]) (*Cache[K, V], error) {
	c := &Cache[K, V]{cfg: cfg, folders: map[string]Usage{}}
	folders, err := os.ReadDir(cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, errmsg.Advise(err, remedy.Say("it is safe to delete the directory"))
	}
	type found struct {
		entry *Entry[K, V]
		used  time.Time
	}
	var all []found
	for _, folder := range slices.DeleteFunc(folders, func(f fs.DirEntry) bool { return !f.IsDir() }) {
		c.folders[folder.Name()] = Usage{}
		files, _ := os.ReadDir(filepath.Join(cfg.Dir, folder.Name())) // the node can make every file again
		for _, f := range files {
			if e, used, err := c.stat(folder.Name(), f.Name()); err == nil {
				all = append(all, found{e, used})
			}
		}
	}
	slices.SortFunc(all, func(a, b found) int { return a.used.Compare(b.used) })
	for _, f := range all {
		c.insert(f.entry, 0)
	}
	return c, nil
}

// Add moves the file at path into the cache, and evicts other files if the cache exceeds its limit. It does not sync the file.
// If first is not nil, Add calls it before anybody can evict the file. After an error of first, the file is deleted.
func (c *Cache[K, V]) Add(path, folder, name string, first func(*Entry[K, V]) error) error {
	c.changing.Lock()
	defer c.changing.Unlock()
	target := filepath.Join(c.cfg.Dir, folder, name)
	if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		return err
	}
	if err := durable.Rename(path, target); err != nil {
		return err
	}
	e, _, err := c.stat(folder, name)
	if err == nil && first != nil {
		err = first(e)
	}
	if err != nil {
		_ = durable.Remove(target)
		return err
	}
	e.used = time.Now()
	c.insert(e, c.cfg.Cost(e.Size))
	return nil
}

// Get returns the entry for a key, or nil. It counts as a use.
func (c *Cache[K, V]) Get(k K) *Entry[K, V] {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.entries.Get(k)
	if ok {
		e.used = time.Now()
	}
	return e
}

// OpenFile opens the file for a key. The error wraps catalog.ErrNotFound if there is none.
func (c *Cache[K, V]) OpenFile(k K) (*os.File, *Entry[K, V], error) {
	if e := c.Get(k); e != nil {
		f, err := durable.Open(c.Path(e))
		if !errors.Is(err, fs.ErrNotExist) {
			return f, e, err
		}
		c.Remove(e)
	}
	return nil, nil, errmsg.Errorf(catalog.ErrNotFound, "file %v: not in the cache %s", k, filepath.Base(c.cfg.Dir))
}

// Path returns the path of a file.
func (c *Cache[K, V]) Path(e *Entry[K, V]) string { return filepath.Join(c.cfg.Dir, e.Folder, e.Name) }

// Touch stores the use of a file in its modification time, so that the order of evictions survives a restart.
func (c *Cache[K, V]) Touch(e *Entry[K, V]) { _ = os.Chtimes(c.Path(e), time.Time{}, time.Now()) }

// Remove deletes a file, unless another one has replaced it.
func (c *Cache[K, V]) Remove(e *Entry[K, V]) {
	c.changing.Lock()
	defer c.changing.Unlock()
	c.evict(func() []*Entry[K, V] {
		if present, _ := c.entries.Peek(e.Key); present != e {
			return nil
		}
		c.entries.Delete(e.Key)
		return []*Entry[K, V]{e}
	})
}

// Entries returns all entries. It does not count as a use.
func (c *Cache[K, V]) Entries() []*Entry[K, V] {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(c.entries.Values())
}

// Erase deletes the selected files. It calls selected without a lock.
func (c *Cache[K, V]) Erase(selected func(*Entry[K, V]) bool) {
	for _, e := range c.Entries() {
		if selected(e) {
			c.Remove(e)
		}
	}
}

// EraseFolders deletes the selected folders, even if the cache ignores their files.
func (c *Cache[K, V]) EraseFolders(selected func(folder string) bool) (err error) {
	c.mu.Lock()
	all := slices.Collect(maps.Keys(c.folders))
	c.mu.Unlock()
	for _, folder := range slices.DeleteFunc(all, func(folder string) bool { return !selected(folder) }) {
		c.Erase(func(e *Entry[K, V]) bool { return e.Folder == folder })
		err = errors.Join(err, os.RemoveAll(filepath.Join(c.cfg.Dir, folder)))
		c.mu.Lock()
		if c.folders[folder].Files == 0 { // otherwise a file was added meanwhile, and the next call deletes it
			delete(c.folders, folder)
		}
		c.mu.Unlock()
	}
	return err
}

// Shrink evicts files with at least n bytes, or all files.
func (c *Cache[K, V]) Shrink(n int64) { c.shrink(n, 0) }

// idleAfter is long enough for a client to repeat its request, and for another node to read the next part of a file.
const idleAfter = time.Minute

// ShrinkIdle is Shrink for the files that were not used in the last minute.
func (c *Cache[K, V]) ShrinkIdle(n int64) { c.shrink(n, idleAfter) }

func (c *Cache[K, V]) shrink(n int64, unusedFor time.Duration) {
	if n <= 0 {
		return
	}
	c.changing.Lock()
	defer c.changing.Unlock()
	c.evict(func() (oldest []*Entry[K, V]) {
		for n > 0 {
			e, ok := c.entries.Oldest()
			if !ok || time.Since(e.used) < unusedFor {
				break
			}
			c.entries.Delete(e.Key)
			oldest, n = append(oldest, e), n-e.Size
		}
		return oldest
	})
}

// Usage counts the files in a folder.
func (c *Cache[K, V]) Usage(folder string) Usage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.folders[folder]
}

// Bytes returns the size of all files.
func (c *Cache[K, V]) Bytes() (n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, u := range c.folders {
		n += u.Bytes
	}
	return n
}

// stat returns the entry for a file on the disk, and its modification time.
func (c *Cache[K, V]) stat(folder, name string) (*Entry[K, V], time.Time, error) {
	e := &Entry[K, V]{Folder: folder, Name: name}
	info, err := os.Lstat(c.Path(e))
	if err != nil {
		return nil, time.Time{}, err
	}
	var ok bool
	if e.Key, e.Value, ok = c.cfg.Parse(folder, info); !ok || !info.Mode().IsRegular() {
		return nil, time.Time{}, fmt.Errorf("%s does not belong in this cache", c.Path(e))
	}
	e.Size = info.Size()
	return e, info.ModTime(), nil
}

// insert adds the entry of a file that is on the disk. Then it evicts files until they cost no more than the limit, or than least.
func (c *Cache[K, V]) insert(e *Entry[K, V], least int64) {
	c.evict(func() (gone []*Entry[K, V]) {
		if old, ok := c.entries.Delete(e.Key); ok {
			gone = append(gone, old)
		}
		c.entries.Put(e.Key, e, c.cfg.Cost(e.Size))
		c.count(e, 1)
		return append(gone, c.entries.Trim(max(c.cfg.Limit, least))...)
	})
}

// evict is the one way in which files leave the cache. The caller has locked c.changing. evict calls take with c.mu locked,
// and deletes the files of the entries that take has deleted. If a file cannot be deleted, the next start adds it again.
func (c *Cache[K, V]) evict(take func() []*Entry[K, V]) {
	var paths []string
	c.mu.Lock()
	gone := take()
	for _, e := range gone {
		c.count(e, -1)
		if successor, ok := c.entries.Peek(e.Key); !ok || c.Path(successor) != c.Path(e) {
			paths = append(paths, c.Path(e))
		}
	}
	c.mu.Unlock()
	for i := 0; i < len(gone) && c.cfg.Removed != nil; i++ {
		c.cfg.Removed(gone[i])
	}
	for _, path := range paths {
		_ = durable.Remove(path)
	}
}

// count adds an entry to the usage of its folder, or subtracts it. The caller has locked c.mu.
func (c *Cache[K, V]) count(e *Entry[K, V], sign int64) {
	u := c.folders[e.Folder]
	c.folders[e.Folder] = Usage{u.Files + sign, u.Bytes + sign*e.Size}
}
