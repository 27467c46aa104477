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

// File timestamps advance only with the tick of the kernel, or on some file systems with coarsestTick, so a write right after another one
// may leave them as they are. The cache therefore sets the modification time back by backdating after each of its own writes.
const (
	backdating   = time.Minute
	coarsestTick = 2 * time.Second
)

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
//
// Other programs may change the file at any time. Its attributes reveal that, except around the cache's own writes. So a block is
// trusted only if it was verified after the last write had settled, or after the download that needs it began.
type CachedFile struct {
	c      *Cache
	layout CacheLayout
	path   string
	kept   *KeptFile

	appending sync.Mutex // held by Append
	writing   sync.Mutex // held while the file is written or deleted

	// c.mu guards the rest.
	blocks   []cachedBlock
	stored   int         // number of blocks
	size     int64       // bytes, including a running write
	reserved int64       // bytes that are still to come
	info     os.FileInfo // after the last write; nil during a write
	settled  time.Time   // since when every change of the file shows in its attributes
	dropped  bool
}

type cachedBlock struct {
	off     int64
	size    int // 0 if the block is not stored
	crc     uint32
	checked time.Time // when its last verification began
	wanted  bool      // it is reserved, and not stored yet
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
	n, fits := f.roomFor(first, end, c.max)
	c.mu.Unlock()
	if !fits || n == 0 {
		return fits
	}
	capacity, err := c.capacity()
	if err != nil {
		c.pauseCaching(err)
		return false
	}
	if f.reserveWithin(first, end, capacity) {
		return true
	}
	if capacity < c.max {
		c.log.Warn("the disk is too full to cache a download", "path", c.dir)
	}
	return false
}

func (f *CachedFile) reserveWithin(first, end int, capacity int64) bool {
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	n, fits := f.roomFor(first, end, capacity)
	if !fits {
		return false
	}
	f.reserved += n
	for i := first; i < end; i++ {
		f.blocks[i].wanted = f.blocks[i].size == 0
	}
	return true
}

// roomFor returns how many more bytes the file has to reserve for some blocks, and whether it may. The caller holds c.mu.
func (f *CachedFile) roomFor(first, end int, capacity int64) (n int64, fits bool) {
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
	if n > 0 && c.committed()+n > capacity {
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
	c := f.c
	capacity, err := c.capacity()
	if err == nil && !c.allocate(f, int64(len(data)), capacity) {
		return catalog.ErrFull
	}
	if err == nil {
		err = f.write(i, data)
	}
	if err == nil {
		return nil
	}
	if errors.Is(err, errNotCached) {
		return f.reject(err)
	}
	c.pauseCaching(err)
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
	begun := time.Now()
	file, err := f.openForAppend(before)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	after, settled, err := backdate(f.path) // Windows may update the time when the file is closed
	if err != nil || after.Size() != off+int64(len(data)) {
		return errNotCached
	}
	crc := crc32.Checksum(data, castagnoli)
	c.mu.Lock()
	defer c.mu.Unlock()
	f.info, f.settled = after, settled
	f.blocks[i] = cachedBlock{off: off, size: len(data), crc: crc, checked: begun}
	f.stored++
	return nil
}

// backdate sets back the modification time of a file that was just written. It returns the new attributes, and the time from which any
// write changes them. That is later if the file system refuses, or if another program has written meanwhile.
func backdate(path string) (info os.FileInfo, settled time.Time, err error) {
	past := time.Now().Add(-backdating)
	refused := os.Chtimes(path, time.Time{}, past) != nil
	if info, err = os.Lstat(path); err != nil {
		return nil, time.Time{}, err
	}
	if refused || info.ModTime().Sub(past).Abs() > coarsestTick {
		return info, time.Now().Add(coarsestTick), nil
	}
	return info, time.Now(), nil
}

// openForAppend creates the file, or opens it if it still matches the attributes after the last write. Appending cannot leave a gap of
// zeros if another program truncates the file.
func (f *CachedFile) openForAppend(last os.FileInfo) (*os.File, error) {
	if last == nil {
		return os.OpenFile(f.path, os.O_CREATE|os.O_EXCL|os.O_WRONLY|os.O_APPEND, 0o644)
	}
	if now, err := os.Lstat(f.path); err != nil || !SameFile(last, now) {
		return nil, errNotCached
	}
	file, err := os.OpenFile(f.path, os.O_WRONLY|os.O_APPEND, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errNotCached
	}
	return file, err
}

// Locate returns block i for a download that began at since. It verifies the block first, unless it is trusted. If another program
// has changed or deleted the file, Locate discards it and fails.
func (f *CachedFile) Locate(i int, since time.Time) (FileBlock, error) {
	b, err := f.block(i)
	if err != nil {
		return FileBlock{}, err
	}
	file, err := f.kept.Acquire()
	if err != nil {
		return FileBlock{}, f.reject(err)
	}
	last := f.lastInfo()
	changed := last != nil && f.kept.Changed(last, since) && f.lastInfo() == last // else the cache itself has written meanwhile
	trusted, more := f.trust(i, last, since)
	switch {
	case changed:
		err = errNotCached
	case !trusted:
		err = f.verify(file, i, b)
	}
	if err != nil {
		f.kept.Release()
		return FileBlock{}, f.reject(err)
	}
	return FileBlock{KeptFile: f.kept, File: file, Off: b.off, Size: b.size, More: more}, nil
}

func (f *CachedFile) lastInfo() os.FileInfo {
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	return f.info
}

// trust reports whether a download that began at since may send block i without verifying it, and returns FileBlock.More. The caller
// has compared the file with seen.
func (f *CachedFile) trust(i int, seen os.FileInfo, since time.Time) (trusted bool, more int) {
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	now := time.Now()
	atRest := seen != nil && seen == f.info
	isTrusted := func(b cachedBlock) bool {
		settled := atRest && b.checked.After(f.settled)
		return now.Sub(b.checked) <= TrustTime && (settled || b.checked.After(since))
	}
	end := f.blocks[i].off + int64(f.blocks[i].size)
	for _, next := range f.blocks[i+1 : min(i+1+MoreBlocks, len(f.blocks))] {
		if next.size == 0 || next.off != end+int64(more) || !isTrusted(next) {
			break
		}
		more += next.size
	}
	return isTrusted(f.blocks[i]), more
}

var verifyBuffers = sync.Pool{New: func() any { return new([128 << 10]byte) }}

// verify compares b, which is block i, with its checksum.
func (f *CachedFile) verify(file *os.File, i int, b cachedBlock) error {
	buffer := verifyBuffers.Get().(*[128 << 10]byte)
	defer verifyBuffers.Put(buffer)
	begun, sum := time.Now(), crc32.New(castagnoli)
	if _, err := io.CopyBuffer(sum, io.NewSectionReader(file, b.off, int64(b.size)), buffer[:]); err != nil {
		return err
	}
	if sum.Sum32() != b.crc {
		return errNotCached
	}
	f.c.mu.Lock()
	defer f.c.mu.Unlock()
	f.blocks[i].checked = begun
	return nil
}

// reject discards a file that cannot be read or has changed, and returns err.
func (f *CachedFile) reject(err error) error {
	if !f.Dropped() {
		f.c.log.Warn("discarded a file of the download cache", "path", f.path, "err", err)
		f.Discard()
	}
	return err
}

// ReadBlock reads block i into buf, which is large enough, and verifies it.
func (f *CachedFile) ReadBlock(buf []byte, i int) ([]byte, error) {
	b, err := f.block(i)
	if err != nil {
		return nil, err
	}
	file, err := f.kept.Acquire()
	if err != nil {
		return nil, err
	}
	defer f.kept.Release()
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
	f.kept.Retire()
	if info, err := os.Lstat(f.path); err == nil && !info.Mode().IsRegular() {
		return nil // someone has put something else in its place
	}
	if err := durable.Remove(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
