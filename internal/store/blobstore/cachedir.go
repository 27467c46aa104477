package blobstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/volume"
)

// This file manages the directory of a Cache. The directory may be a mount or a link to another disk, may contain the files of other
// programs, and may be deleted at any time.

const (
	// unfitFor is how long nothing new is cached after the disk failed.
	unfitFor = time.Minute
	// listEvery is how often the cache looks for files that have been deleted.
	listEvery = 30 * time.Second
)

func cacheFileName(key CacheKey, serial uint64) string {
	return fmt.Sprintf("%s.%d.%s", key.Digest, serial, key.Form)
}

// isCacheFileName reports whether a name is a result of cacheFileName.
func isCacheFileName(name string) bool {
	parts := strings.Split(name, ".")
	if len(parts) != 3 {
		return false
	}
	digest, digestErr := catalog.ParseDigest(parts[0])
	serial, serialErr := strconv.ParseUint(parts[1], 10, 64)
	form := Form(parts[2])
	if digestErr != nil || serialErr != nil || !slices.Contains([]Form{FormRaw, FormGzip, FormPacked}, form) {
		return false
	}
	return name == cacheFileName(CacheKey{digest, form}, serial)
}

// deleteLeftovers deletes the files that an earlier process has cached.
func (c *Cache) deleteLeftovers() error {
	entries, err := os.ReadDir(c.dir)
	for _, entry := range entries {
		if !entry.Type().IsRegular() || !isCacheFileName(entry.Name()) {
			continue
		}
		if removeErr := durable.Remove(filepath.Join(c.dir, entry.Name())); !errors.Is(removeErr, fs.ErrNotExist) && err == nil {
			err = removeErr
		}
	}
	return err
}

// restoreDir creates the directory again if someone has deleted it. It doesn't create the target of a link, whose disk may be missing.
func (c *Cache) restoreDir() error {
	if _, err := os.Stat(c.dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	c.deleting.Lock()
	defer c.deleting.Unlock()
	if _, err := os.Stat(c.dir); err == nil { // another download was faster
		return nil
	}
	if target, err := os.Readlink(c.dir); err == nil {
		return errmsg.New(nil, remedy.Say("create that directory, or remove the link"), "it is a link to %s, which does not exist", target)
	}
	c.dropMissing()
	c.log.Warn("the download cache directory was deleted, creating it again", "path", c.dir)
	return os.Mkdir(c.dir, 0o700)
}

// dropMissing forgets the files that someone has deleted, so that they no longer count towards the limit. The caller holds c.deleting.
func (c *Cache) dropMissing() {
	c.listed = time.Now()
	c.mu.Lock()
	missing := map[string]*CachedFile{}
	for f := range c.files.Values() {
		if f.stored > 0 {
			missing[filepath.Base(f.path)] = f
		}
	}
	c.mu.Unlock()
	entries, err := os.ReadDir(c.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return // the next write reports it
	}
	for _, entry := range entries {
		delete(missing, entry.Name())
	}
	c.mu.Lock()
	for _, f := range missing {
		c.drop(f)
	}
	c.mu.Unlock()
	c.deleteDropped()
}

// pauseCaching reports a failure of the directory, and leaves it alone for a while.
func (c *Cache) pauseCaching(err error) {
	c.mu.Lock()
	c.failed = time.Now()
	c.mu.Unlock()
	c.log.Warn("cannot use the download cache directory, retrying in a minute", "path", c.dir, "err", err)
}

// onOtherDisk reports whether the directory is on another file system than the store.
func (c *Cache) onOtherDisk() bool { return volume.Differ(c.dir, c.store.cfg.Dir) }

// diskExcess returns by how many bytes the disk of the directory is too full for caches. It is negative if there is room.
func (c *Cache) diskExcess() (int64, error) {
	if !c.onOtherDisk() {
		space, err := c.store.Space()
		return space.Excess(ForCache), err
	}
	used, avail, err := c.store.fs.Usage(c.dir)
	return Space{Used: used, Avail: avail, Marks: c.store.cfg.Marks}.Excess(ForCache), err
}

// capacity returns how many bytes the cache may have now, which is less than its limit if the disk is nearly full.
func (c *Cache) capacity() (int64, error) {
	if err := c.restoreDir(); err != nil {
		return 0, err
	}
	excess, err := c.diskExcess()
	return min(c.max, c.Bytes()-excess), err
}

// tidy notices deleted files. If the directory is on another disk, it also evicts files if that disk is too full for caches.
func (c *Cache) tidy() {
	c.deleting.Lock()
	if time.Since(c.listed) >= listEvery {
		c.dropMissing()
	}
	c.deleting.Unlock()
	if !c.onOtherDisk() {
		return
	}
	if excess, err := c.diskExcess(); err == nil && excess > 0 {
		c.Shrink(excess)
	}
}
