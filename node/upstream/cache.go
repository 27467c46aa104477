package upstream

import (
	"container/list"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/durable"
	"symkeep/internal/upstream"
)

// minCost is how many bytes a small file counts towards the limit. This bounds the number of files, and so the memory.
const minCost = 32 << 10

// A cache is the directory that FORMAT.md describes. It evicts the files that were not used for the longest time.
type cache struct {
	dir   string
	limit int64

	mu      sync.Mutex
	entries map[fileID]*list.Element
	order   list.List        // of *entry, latest use first
	cost    int64            // of all entries
	folders map[string]usage // all folders on the disk
}

// An entry is a file in the cache. It does not change.
type entry struct {
	upstream.File
	id     fileID
	folder string
}

type usage struct{ files, bytes int64 }

// folderOf returns the folder for the files of an upstream. Another server under the same name gets another folder.
func folderOf(u catalog.Upstream) string {
	sum := sha256.Sum256([]byte(string(u.Protocol) + " " + u.URL))
	return fmt.Sprintf("%x-%s", sum[:8], u.Name)
}

func newEntry(folder string, id fileID, digest catalog.Digest, info fs.FileInfo) *entry {
	_, name, _ := strings.Cut(folder, "-")
	return &entry{upstream.File{Upstream: name, Digest: digest, PackedSize: info.Size(), Fetched: info.ModTime()}, id, folder}
}

// openCache reads the names of the files in a directory, which need not exist.
func openCache(dir string, limit int64) (*cache, error) {
	c := &cache{dir: dir, limit: limit, entries: map[fileID]*list.Element{}, folders: map[string]usage{}}
	folders, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cache of upstreams: %w: the directory may be deleted", err)
	}
	var all []*entry
	for _, folder := range folders {
		if hash, _, _ := strings.Cut(folder.Name(), "-"); folder.IsDir() && len(hash) == 16 {
			c.folders[folder.Name()] = usage{}
			all = append(all, c.readFolder(folder.Name())...)
		}
	}
	slices.SortFunc(all, func(a, b *entry) int { return a.Fetched.Compare(b.Fetched) })
	for _, e := range all {
		c.insert(e)
	}
	return c, nil
}

// readFolder returns the entries in a folder. It skips what it cannot read, because the node can fetch every file again.
func (c *cache) readFolder(folder string) (all []*entry) {
	files, _ := os.ReadDir(filepath.Join(c.dir, folder))
	for _, f := range files {
		idText, digestText, _ := strings.Cut(f.Name(), "-")
		id, idErr := catalog.ParseDigest(idText)
		digest, digestErr := catalog.ParseDigest(digestText)
		if info, err := f.Info(); errors.Join(idErr, digestErr, err) == nil && info.Mode().IsRegular() {
			all = append(all, newEntry(folder, id, digest, info))
		}
	}
	return all
}

func (c *cache) path(e *entry) string {
	return filepath.Join(c.dir, e.folder, e.id.String()+"-"+e.Digest.String())
}

// add moves a packed file into the cache. The file gets its name after it is synced, so a crash leaves no incomplete file.
func (c *cache) add(folder string, id fileID, packed string) error {
	digest, info, err := inspect(packed)
	if err != nil {
		return err
	}
	if info.Size() > c.limit {
		return fmt.Errorf("the packed file has %d bytes, and --upstream-cache-bytes is %d", info.Size(), c.limit)
	}
	e := newEntry(folder, id, digest, info)
	if err := errors.Join(durable.Sync(packed), os.MkdirAll(filepath.Join(c.dir, folder), 0o700)); err != nil {
		return err
	}
	if err := os.Rename(packed, c.path(e)); err != nil {
		return err
	}
	c.insert(e)
	return nil
}

// inspect returns the digest that a packed file has in its header.
func inspect(path string) (catalog.Digest, fs.FileInfo, error) {
	f, err := os.Open(path)
	if err != nil {
		return catalog.Digest{}, nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return catalog.Digest{}, nil, err
	}
	r, err := cab.Open(f, info.Size())
	if err != nil {
		return catalog.Digest{}, nil, err
	}
	return r.Info().RawSHA256, info, nil
}

// insert adds the entry of a file that is on the disk, and evicts files until the cache is within its limit.
func (c *cache) insert(e *entry) {
	var evicted []*entry
	c.mu.Lock()
	if el := c.entries[e.id]; el != nil {
		if old := c.unlink(el); c.path(old) != c.path(e) {
			evicted = append(evicted, old)
		}
	}
	c.entries[e.id] = c.order.PushFront(e)
	c.count(e, 1)
	for c.cost > c.limit && (c.order.Len() > 1 || e.PackedSize > c.limit && c.order.Len() > 0) {
		evicted = append(evicted, c.unlink(c.order.Back()))
	}
	c.mu.Unlock()
	c.deleteFiles(evicted)
}

// unlink removes an entry, but not its file. The caller has locked c.mu.
func (c *cache) unlink(el *list.Element) *entry {
	e := c.order.Remove(el).(*entry)
	delete(c.entries, e.id)
	c.count(e, -1)
	return e
}

// count adds an entry to the totals, or subtracts it. The caller has locked c.mu.
func (c *cache) count(e *entry, sign int64) {
	u := c.folders[e.folder]
	c.folders[e.folder] = usage{u.files + sign, u.bytes + sign*e.PackedSize}
	c.cost += sign * max(e.PackedSize, minCost)
}

// deleteFiles ignores errors. If a file remains, the next start adds it to the cache again.
func (c *cache) deleteFiles(entries []*entry) {
	for _, e := range entries {
		_ = os.Remove(c.path(e))
	}
}

// get returns the entry for an id, or nil. It counts as a use.
func (c *cache) get(id fileID) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	el := c.entries[id]
	if el == nil {
		return nil
	}
	c.order.MoveToFront(el)
	return el.Value.(*entry)
}

// open opens a cached file. The error wraps catalog.ErrNotFound if there is none.
func (c *cache) open(id fileID) (*os.File, *entry, error) {
	if e := c.get(id); e != nil {
		f, err := os.Open(c.path(e))
		if !errors.Is(err, fs.ErrNotExist) {
			return f, e, err
		}
		c.remove(e)
	}
	return nil, nil, fmt.Errorf("file %s from an upstream: not in the cache: %w", id, catalog.ErrNotFound)
}

// remove deletes a file, unless another one has replaced it.
func (c *cache) remove(e *entry) {
	c.mu.Lock()
	el := c.entries[e.id]
	present := el != nil && el.Value.(*entry) == e
	if present {
		c.unlink(el)
	}
	c.mu.Unlock()
	if present {
		c.deleteFiles([]*entry{e})
	}
}

// Shrink evicts files with at least n bytes, or all files.
func (c *cache) Shrink(n int64) {
	var evicted []*entry
	c.mu.Lock()
	for n > 0 && c.order.Len() > 0 {
		e := c.unlink(c.order.Back())
		evicted, n = append(evicted, e), n-e.PackedSize
	}
	c.mu.Unlock()
	c.deleteFiles(evicted)
}

// keepOnly deletes all other folders.
func (c *cache) keepOnly(keep []string) (err error) {
	var removed []string
	c.mu.Lock()
	for folder := range c.folders {
		if slices.Contains(keep, folder) {
			continue
		}
		for _, el := range c.entries {
			if el.Value.(*entry).folder == folder {
				c.unlink(el)
			}
		}
		delete(c.folders, folder)
		removed = append(removed, folder)
	}
	c.mu.Unlock()
	for _, folder := range removed {
		err = errors.Join(err, os.RemoveAll(filepath.Join(c.dir, folder)))
	}
	return err
}

func (c *cache) usage(folder string) usage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.folders[folder]
}

// Bytes returns the size of all files.
func (c *cache) Bytes() (bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, u := range c.folders {
		bytes += u.bytes
	}
	return bytes
}
