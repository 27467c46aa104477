package symbolicate

import (
	"container/list"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symid"
)

const (
	minCost   = 64 << 10  // bytes that a small index counts towards the limit; this bounds the number of files, and so the memory
	maxOpen   = 128       // indexes that stay open between requests
	pageBytes = 128 << 20 // of unpacked pages in memory
)

// A cache is the directory that FORMAT.md describes. It evicts the indexes that were not used for the longest time.
type cache struct {
	dir   string
	limit int64
	pages *addrmap.Cache

	mu      sync.Mutex
	entries map[catalog.Digest]*entry        // by the id of their name
	links   map[catalog.Digest]symid.BuildID // of the files whose entries have one
	order   list.List                        // of *entry, latest use first
	opened  []*entry                         // that have an open index, latest use last
	bytes   int64
	cost    int64
}

// An entry is a file in the cache.
type entry struct {
	name name
	size int64

	// cache.mu guards these fields.
	use  *list.Element // nil after the entry was removed
	open *index        // the cache is one of its users
}

// An index is an open file of the cache. It stays readable after its eviction, until its last user releases it.
type index struct {
	*addrmap.Index
	entry *entry
	file  *os.File
	users atomic.Int32
}

// share counts another user. The caller is a user, or has locked the cache that is one.
func (x *index) share() *index {
	x.users.Add(1)
	return x
}

func (x *index) release() {
	if x != nil && x.users.Add(-1) == 0 {
		x.Close()
		x.file.Close()
	}
}

// openCache reads the names of the files in a directory, which need not exist. It deletes the indexes of other versions.
func openCache(root string, limit int64) (*cache, error) {
	version := strconv.Itoa(addrmap.Version)
	c := &cache{
		dir: filepath.Join(root, version), limit: limit, pages: addrmap.NewCache(pageBytes),
		entries: map[catalog.Digest]*entry{}, links: map[catalog.Digest]symid.BuildID{},
	}
	folders, err := os.ReadDir(root)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	for _, f := range folders {
		if _, notVersion := strconv.Atoi(f.Name()); notVersion == nil && f.Name() != version {
			err = errors.Join(err, os.RemoveAll(filepath.Join(root, f.Name())))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cache of indexes: %w: the directory may be deleted", err)
	}
	for _, info := range oldestFirst(c.dir) {
		if n, ok := parseName(info.Name()); ok {
			c.insert(&entry{name: n, size: info.Size()})
		}
	}
	return c, nil
}

// oldestFirst lists the files of a directory. It skips what it cannot read, because the node can build every index again.
func oldestFirst(dir string) (all []fs.FileInfo) {
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		if info, err := f.Info(); err == nil && info.Mode().IsRegular() {
			all = append(all, info)
		}
	}
	slices.SortFunc(all, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	return all
}

func (c *cache) path(n name) string { return filepath.Join(c.dir, n.String()) }

// add moves a file into the cache and opens it. The caller releases the index.
func (c *cache) add(n name, path string) (*index, error) {
	info, err := os.Stat(path)
	if err = errors.Join(err, os.MkdirAll(c.dir, 0o700)); err != nil {
		return nil, err
	}
	if err := os.Rename(path, c.path(n)); err != nil {
		return nil, err
	}
	e := &entry{name: n, size: info.Size()}
	x, err := c.read(e)
	if err != nil {
		return nil, errors.Join(err, os.Remove(c.path(n)))
	}
	c.insert(e)
	c.keepOpen(x)
	return x, nil
}

// insert adds the entry of a file that is on the disk, and evicts other files until the cache is within its limit.
func (c *cache) insert(e *entry) {
	var evicted []*entry
	var replaced *index
	id := e.name.id()
	c.mu.Lock()
	if old := c.entries[id]; old != nil {
		replaced = c.unlink(old).open
	}
	c.entries[id], e.use = e, c.order.PushFront(e)
	c.bytes, c.cost = c.bytes+e.size, c.cost+max(e.size, minCost)
	for c.cost > c.limit && c.order.Len() > 1 {
		evicted = append(evicted, c.unlink(c.order.Back().Value.(*entry)))
	}
	c.noteLink(e)
	c.mu.Unlock()
	replaced.release()
	c.deleteFiles(evicted)
}

// noteLink stores the link of an entry for linkOf. The caller has locked c.mu.
func (c *cache) noteLink(e *entry) {
	if e.name.link != "" {
		c.links[e.name.file] = e.name.link
	}
}

// unlink removes an entry, but neither closes nor deletes its file. The caller has locked c.mu.
func (c *cache) unlink(e *entry) *entry {
	c.order.Remove(e.use)
	e.use = nil
	delete(c.entries, e.name.id())
	delete(c.links, e.name.file)
	c.opened = slices.DeleteFunc(c.opened, func(o *entry) bool { return o == e })
	c.bytes, c.cost = c.bytes-e.size, c.cost-max(e.size, minCost)
	return e
}

// deleteFiles deletes the files of unlinked entries. If a file remains, the next start adds it to the cache again.
func (c *cache) deleteFiles(entries []*entry) {
	for _, e := range entries {
		e.open.release()
		_ = os.Remove(c.path(e.name))
	}
}

// linkOf returns the build id of the dwz file that a blob needs, if the cache knows of one.
func (c *cache) linkOf(d catalog.Digest) symid.BuildID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.links[d]
}

// use returns an entry or nil, and its index if that is open. The caller releases the index.
func (c *cache) use(id catalog.Digest) (*entry, *index) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[id]
	if e == nil {
		return nil, nil
	}
	c.order.MoveToFront(e.use)
	c.noteLink(e) // the eviction of another index of the same file may have removed it
	if e.open == nil {
		return e, nil
	}
	c.opened = append(slices.DeleteFunc(c.opened, func(o *entry) bool { return o == e }), e)
	return e, e.open.share()
}

// open returns an index, or nil if the cache has none that can be read. The caller releases the index.
func (c *cache) open(n name) *index {
	e, x := c.use(n.id())
	if e == nil || x != nil {
		return x
	}
	x, err := c.read(e)
	if err != nil {
		c.remove(e)
		return nil
	}
	_ = os.Chtimes(c.path(n), time.Time{}, time.Now()) // only for the order of evictions after a restart
	c.keepOpen(x)
	return x
}

func (c *cache) read(e *entry) (*index, error) {
	f, err := os.Open(c.path(e.name))
	if err != nil {
		return nil, err
	}
	x := &index{entry: e, file: f}
	if x.Index, err = addrmap.Open(f, e.size, c.pages); err != nil {
		f.Close()
		return nil, err
	}
	return x.share(), nil
}

// keepOpen stores an open index for later requests, and closes the index that was not used for the longest time.
func (c *cache) keepOpen(x *index) {
	var oldest *index
	c.mu.Lock()
	if e := x.entry; e.use != nil && e.open == nil {
		e.open, c.opened = x.share(), append(c.opened, e)
	}
	if len(c.opened) > maxOpen {
		oldest, c.opened[0].open = c.opened[0].open, nil
		c.opened = slices.Delete(c.opened, 0, 1)
	}
	c.mu.Unlock()
	oldest.release()
}

// openFile opens the file of an index for another node. The error wraps catalog.ErrNotFound if there is none.
func (c *cache) openFile(id catalog.Digest) (*os.File, int64, error) {
	e, x := c.use(id)
	x.release()
	if e != nil {
		f, err := os.Open(c.path(e.name))
		if !errors.Is(err, fs.ErrNotExist) {
			return f, e.size, err
		}
		c.remove(e)
	}
	return nil, 0, fmt.Errorf("index %s: not in the cache: %w", id, catalog.ErrNotFound)
}

// remove deletes the file of an entry, unless the entry was removed or replaced before.
func (c *cache) remove(e *entry) {
	var removed []*entry
	c.mu.Lock()
	if e.use != nil {
		removed = append(removed, c.unlink(e))
	}
	c.mu.Unlock()
	c.deleteFiles(removed)
}

// Shrink evicts files with at least n bytes, or all files.
func (c *cache) Shrink(n int64) {
	var evicted []*entry
	c.mu.Lock()
	for n > 0 && c.order.Len() > 0 {
		e := c.unlink(c.order.Back().Value.(*entry))
		evicted, n = append(evicted, e), n-e.size
	}
	c.mu.Unlock()
	c.deleteFiles(evicted)
}

// erase deletes the indexes that were made from a blob that retired selects.
func (c *cache) erase(retired func(catalog.Digest) bool) {
	c.mu.Lock()
	all := slices.Collect(maps.Values(c.entries))
	c.mu.Unlock()
	for _, e := range all {
		if e.name.madeFrom(retired) {
			c.remove(e)
		}
	}
}

// close closes the indexes that no request uses.
func (c *cache) close() {
	var open []*index
	c.mu.Lock()
	for _, e := range c.opened {
		open, e.open = append(open, e.open), nil
	}
	c.opened = nil
	c.mu.Unlock()
	for _, x := range open {
		x.release()
	}
}

// Bytes returns the size of all files.
func (c *cache) Bytes() int64 { return c.usage().bytes }

type usage struct{ files, bytes int64 }

func (c *cache) usage() usage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return usage{int64(len(c.entries)), c.bytes}
}
