package blobstore

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/durable"
)

// TrustTime is how long bytes may be sent after they were verified. It can be long, because disks fail slowly.
const TrustTime = 15 * time.Minute

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errNotCached means that a CachedFile cannot provide a block, so the caller has to create it again.
var errNotCached = errors.New("the cached file has been deleted or changed")

// A CacheLayout describes the form that a CachedFile stores.
type CacheLayout struct {
	Key      CacheKey
	Blob     catalog.Digest // of the raw bytes
	Size     int64          // bytes of all blocks together
	Blocks   int
	MaxBlock int // bytes
}

// A CachedFile stores some or all blocks of a form, in the order of their arrival. Their positions and checksums are in memory. It
// is safe for concurrent use.
type CachedFile struct {
	c      *Cache
	layout CacheLayout
	path   string

	appending sync.Mutex // held by Append
	writing   sync.Mutex // held while the file is written or deleted

	// c.mu guards the rest.
	blocks   []cachedBlock
	stored   int         // number of blocks
	size     int64       // bytes, including a running write
	reserved int64       // bytes that are still to come
	info     os.FileInfo // after the last write; nil during a write
	dropped  bool
}

type cachedBlock struct {
	off     int64
	size    int // 0 if the block is not stored
	crc     uint32
	checked time.Time
	wanted  bool // it is reserved, and not stored yet
}

// Release ends one use of the file. After the last one, its reservations end and it may be evicted.
func (f *CachedFile) Release() {
	c := f.c
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inUse[f]--
	if c.inUse[f] > 0 {
		return
	}
	delete(c.inUse, f)
	f.cancelReservations()
	if f.stored == 0 {
		c.drop(f)
	}
}

// Dropped reports whether the file was removed from the cache while it was in use. It then has no blocks, and accepts none.
func (f *CachedFile) Dropped() bool {
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	return f.dropped
}

// Has reports whether the blocks from first to end-1 are stored.
func (f *CachedFile) Has(first, end int) bool {
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	if f.dropped {
		return false
	}
	isMissing := func(b cachedBlock) bool { return b.size == 0 }
	return f.stored == len(f.blocks) || !slices.ContainsFunc(f.blocks[first:end], isMissing)
}

// Reserve asks for room for the blocks from first to end-1. It reports false if they don't fit beside the other files in use, if
// the disk is too full for caches, or if it has failed lately.
func (f *CachedFile) Reserve(first, end int) bool {
	c := f.c
	c.mu.Lock()
	n, fits := f.roomFor(first, end)
	c.mu.Unlock()
	if !fits || n == 0 {
		return fits
	}
	space, err := c.reserve(ForCache, n)
	if err != nil {
		return false
	}
	space.release() // Append reserves each block, so that a slow download doesn't keep the space from pushes

	c.mu.Lock()
	defer c.mu.Unlock()
	if n, fits = f.roomFor(first, end); !fits {
		return false
	}
	f.reserved += n
	for i := first; i < end; i++ {
		f.blocks[i].wanted = f.blocks[i].size == 0
	}
	return true
}

// roomFor returns how many more bytes the file has to reserve for some blocks, and whether it may. The caller holds c.mu.
func (f *CachedFile) roomFor(first, end int) (n int64, fits bool) {
	c := f.c
	if f.dropped || c.closed || time.Since(c.failed) < unfitFor {
		return 0, false
	}
	for _, b := range f.blocks[first:end] {
		if b.size == 0 && !b.wanted {
			n += int64(f.layout.MaxBlock)
		}
	}
	n = min(n, f.layout.Size-f.size-f.reserved)
	if n > 0 && c.committed()+n > c.max {
		return n, false
	}
	return max(n, 0), true
}

// cancelReservations makes the file want no more blocks. The caller holds c.mu.
func (f *CachedFile) cancelReservations() {
	f.reserved = 0
	if f.stored == len(f.blocks) {
		return
	}
	for i := range f.blocks {
		f.blocks[i].wanted = false
	}
}

// Wants reports whether block i is reserved, and not stored yet.
func (f *CachedFile) Wants(i int) bool {
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	return f.blocks[i].wanted && !f.dropped
}

// Append stores block i if the file wants it. The caller has verified data. Append may take long, because it also deletes other
// files. After a failure, the file wants no more blocks.
func (f *CachedFile) Append(i int, data []byte) error {
	c := f.c
	f.appending.Lock()
	defer f.appending.Unlock()
	c.mu.Lock()
	if c.closed {
		f.cancelReservations()
	}
	if !f.blocks[i].wanted || f.dropped {
		c.mu.Unlock()
		return nil
	}
	c.working.Add(1)
	c.mu.Unlock()
	defer c.working.Done()

	err := f.append(i, data)
	if err == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	f.cancelReservations()
	return fmt.Errorf("blob cache: blob %s: %w", f.layout.Blob, FullError(err))
}

func (f *CachedFile) append(i int, data []byte) error {
	c, n := f.c, int64(len(data))
	if !c.allocate(f, n) {
		return catalog.ErrFull
	}
	space, err := c.reserve(ForCache, n)
	if err != nil {
		f.Discard() // the disk needs the space for other data
		return err
	}
	defer space.release()
	err = f.write(i, data)
	if err == nil {
		return nil
	}
	if !errors.Is(err, errNotCached) {
		c.mu.Lock()
		c.failed = time.Now()
		c.mu.Unlock()
	}
	f.Discard()
	return err
}

// write adds a block at the end of the file. Its bytes are already included in f.size.
func (f *CachedFile) write(i int, data []byte) error {
	c := f.c
	f.writing.Lock()
	defer f.writing.Unlock()
	c.mu.Lock()
	off, before, dropped := f.size-int64(len(data)), f.info, f.dropped
	f.info = nil
	c.mu.Unlock()
	if dropped {
		return errNotCached
	}
	file, err := os.OpenFile(f.path, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	if !unchanged(file, before) {
		file.Close()
		return errNotCached
	}
	crc := crc32.Checksum(data, castagnoli)
	_, err = file.WriteAt(data, off)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	after, err := os.Stat(f.path) // Windows may update the time when the file is closed
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	f.info = after
	f.blocks[i] = cachedBlock{off: off, size: len(data), crc: crc, checked: c.now()}
	f.stored++
	return nil
}

// unchanged reports whether an open file still matches info, or info is nil.
func unchanged(file *os.File, info os.FileInfo) bool {
	if info == nil {
		return true
	}
	now, err := file.Stat()
	return err == nil && SameFile(info, now)
}

// Open opens the file for reading. It fails if another program has changed or deleted the file.
func (f *CachedFile) Open() (*os.File, error) {
	file, err := durable.Open(f.path)
	if err != nil {
		return nil, err
	}
	info := f.lastInfo()
	if !unchanged(file, info) && f.lastInfo() == info { // else the cache itself has written to the file meanwhile
		file.Close()
		return nil, errNotCached
	}
	return file, nil
}

func (f *CachedFile) lastInfo() os.FileInfo {
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	return f.info
}

// Locate returns the position of block i in file, which is the result of Open. It first verifies the block if it has not been
// verified within TrustTime.
func (f *CachedFile) Locate(file *os.File, i int) (off int64, size int, err error) {
	b, err := f.block(i)
	if err != nil {
		return 0, 0, err
	}
	now := f.c.now()
	if now.Sub(b.checked) <= TrustTime {
		return b.off, b.size, nil
	}
	sum := crc32.New(castagnoli)
	if _, err := io.Copy(sum, io.NewSectionReader(file, b.off, int64(b.size))); err != nil {
		return 0, 0, err
	}
	if sum.Sum32() != b.crc {
		return 0, 0, errNotCached
	}
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	f.blocks[i].checked = now
	return b.off, b.size, nil
}

// ReadBlock reads block i into buf, which is large enough, and verifies it.
func (f *CachedFile) ReadBlock(buf []byte, i int) ([]byte, error) {
	b, err := f.block(i)
	if err != nil {
		return nil, err
	}
	file, err := durable.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data := buf[:b.size]
	if _, err := file.ReadAt(data, b.off); err != nil {
		return nil, err
	}
	if crc32.Checksum(data, castagnoli) != b.crc {
		return nil, errNotCached
	}
	return data, nil
}

func (f *CachedFile) block(i int) (cachedBlock, error) {
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	if f.dropped || f.blocks[i].size == 0 {
		return cachedBlock{}, errNotCached
	}
	return f.blocks[i], nil
}

// Discard removes the file from the cache because it cannot be read or is corrupt. It does not wait for the disk.
func (f *CachedFile) Discard() {
	c := f.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.dropped {
		return
	}
	c.drop(f)
	if c.closed {
		return
	}
	c.working.Go(func() {
		c.deleting.Lock()
		defer c.deleting.Unlock()
		c.deleteDropped()
	})
}

// delete removes a dropped file from the disk, after a running write has ended.
func (f *CachedFile) delete() error {
	f.writing.Lock()
	defer f.writing.Unlock()
	if err := durable.Remove(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
