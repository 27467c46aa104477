package blobstore

import (
	"fmt"
	"os"
	"sync"
	"time"

	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/lru"
)

const (
	// maxKeptFiles bounds the idle descriptors of one KeptFiles.
	maxKeptFiles = 16
	// keepFilesFor bounds how long a descriptor stays idle, because it keeps the disk space of a file that has been deleted.
	keepFilesFor = 2 * time.Second
	// recheckAfter is how long a running download uses a file without looking at its attributes again.
	recheckAfter = 5 * time.Millisecond
)

// KeptFiles keeps the most recently used files open, so that the next request doesn't have to open them again. The zero value is
// ready, and safe for concurrent use.
type KeptFiles struct {
	mu      sync.Mutex // also guards the state of each KeptFile
	idle    lru.Map[*KeptFile, *KeptFile]
	closing bool // a timer is going to call CloseIdle
}

// A KeptFile is a file that all its readers open through one descriptor. They must read at offsets, and not seek.
type KeptFile struct {
	all  *KeptFiles
	path string

	file    *os.File // nil while it is closed
	users   int
	matched time.Time // when Changed last found the open file unchanged
	retired bool      // the descriptor is closed as soon as it is idle
}

// File returns a new KeptFile. It does not access the disk.
func (all *KeptFiles) File(path string) *KeptFile { return &KeptFile{all: all, path: path} }

// CloseIdle closes the descriptors that nobody is using.
func (all *KeptFiles) CloseIdle() {
	all.mu.Lock()
	files := all.takeIdle(0)
	all.mu.Unlock()
	closeFiles(files)
}

// takeIdle removes all but the newest n idle descriptors, and returns them for closing. The caller holds all.mu.
func (all *KeptFiles) takeIdle(n int64) (files []*os.File) {
	for _, k := range all.idle.Trim(n) {
		files = append(files, k.file)
		k.file = nil
	}
	return files
}

// closeIdleLater starts the timer that closes idle descriptors, unless it is running. The caller holds all.mu.
func (all *KeptFiles) closeIdleLater() {
	if all.closing {
		return
	}
	all.closing = true
	time.AfterFunc(keepFilesFor, func() {
		all.mu.Lock()
		all.closing = false
		all.mu.Unlock()
		all.CloseIdle()
	})
}

func closeFiles(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}

// Acquire returns the open file. Unless it fails, the caller must call Release, and should do so before it waits for a client.
func (k *KeptFile) Acquire() (*os.File, error) {
	k.all.mu.Lock()
	k.users++
	k.all.idle.Delete(k)
	file := k.file
	k.all.mu.Unlock()
	if file != nil {
		return file, nil
	}
	file, err := k.open()
	if err != nil {
		k.Release()
	}
	return file, err
}

// Changed reports whether the acquired file no longer matches want, for a download that began at since. Each download looks at
// least once, unless another one has done so meanwhile.
func (k *KeptFile) Changed(want os.FileInfo, since time.Time) bool {
	now := time.Now()
	k.all.mu.Lock()
	file, matched := k.file, k.matched
	k.all.mu.Unlock()
	if matched.After(since) && now.Sub(matched) < recheckAfter {
		return false
	}
	if info, err := file.Stat(); err != nil || !SameFile(want, info) {
		return true
	}
	k.all.mu.Lock()
	defer k.all.mu.Unlock()
	k.matched = now
	return false
}

func (k *KeptFile) open() (*os.File, error) {
	info, err := os.Stat(k.path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() { // opening a named pipe would block
		return nil, fmt.Errorf("%s is not a regular file", k.path)
	}
	opened, err := durable.Open(k.path)
	if err != nil {
		return nil, err
	}
	k.all.mu.Lock()
	if k.file == nil {
		k.file, k.matched = opened, time.Time{}
	}
	file := k.file
	k.all.mu.Unlock()
	if file != opened { // another reader was faster
		opened.Close()
	}
	return file, nil
}

// Release ends one use of the descriptor.
func (k *KeptFile) Release() {
	k.all.mu.Lock()
	k.users--
	surplus := k.settle()
	k.all.mu.Unlock()
	closeFiles(surplus)
}

// Retire closes the descriptor once its readers have released it, and stops keeping it open.
func (k *KeptFile) Retire() {
	k.all.mu.Lock()
	k.retired = true
	surplus := k.settle()
	k.all.mu.Unlock()
	closeFiles(surplus)
}

// settle keeps the descriptor if it has become idle, and returns the descriptors to close. The caller holds all.mu.
func (k *KeptFile) settle() []*os.File {
	if k.users > 0 || k.file == nil {
		return nil
	}
	if k.retired {
		file := k.file
		k.file = nil
		k.all.idle.Delete(k)
		return []*os.File{file}
	}
	k.all.idle.Put(k, k, 1)
	k.all.closeIdleLater()
	return k.all.takeIdle(maxKeptFiles)
}

// MoreBlocks bounds the blocks in FileBlock.More.
const MoreBlocks = 3

// A FileBlock is the position of a verified block in an open file. The caller must call Release.
type FileBlock struct {
	*KeptFile
	File *os.File
	Off  int64
	Size int
	// More is the size of the verified blocks that directly follow, both in the file and in the form. One call can send them too.
	More int
}
