package deliver

import (
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
)

// A diskCopy is a file from which blocks can be sent without a buffer: a *blobstore.CachedFile or a *replicaFile.
type diskCopy interface {
	// Has reports whether the blocks from first to end-1 are available. It does not access the disk.
	Has(first, end int) bool
	// Locate returns a verified block for a download that began at since. It fails if the file has changed.
	Locate(i int, since time.Time) (blobstore.FileBlock, error)
	// Discard stops all use of the file after an error.
	Discard()
}

// A replicaFile is the packed file on this node. It offers the runs that a load has verified within blobstore.TrustTime.
type replicaFile struct {
	kept *blobstore.KeptFile
	info os.FileInfo // when it was opened
	body int64       // offset of the first run
	runs []cab.Run

	mu       sync.Mutex
	verified []time.Time // by run; nil after Discard
}

// newReplicaFile returns nil if the file cannot be examined.
func newReplicaFile(files *blobstore.KeptFiles, f *os.File, body int64, runs []cab.Run) *replicaFile {
	info, err := f.Stat()
	if err != nil {
		return nil
	}
	return &replicaFile{kept: files.File(f.Name()), info: info, body: body, runs: runs, verified: make([]time.Time, len(runs))}
}

// markVerified records that run i of the file that other describes was correct at some time. It ignores other files.
func (f *replicaFile) markVerified(other *replicaFile, i int, at time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.verified != nil && other != nil && blobstore.SameFile(f.info, other.info) {
		f.verified[i] = at
	}
}

// Has implements diskCopy.
func (f *replicaFile) Has(first, end int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	oldest := time.Now().Add(-blobstore.TrustTime)
	return f.verified != nil && !slices.ContainsFunc(f.verified[first:end], oldest.After)
}

var errChanged = errors.New("the file has changed since it was verified")

// Locate implements diskCopy.
func (f *replicaFile) Locate(i int, since time.Time) (blobstore.FileBlock, error) {
	file, err := f.kept.Acquire()
	if err != nil {
		return blobstore.FileBlock{}, err
	}
	if f.kept.Changed(f.info, since) {
		f.kept.Release()
		return blobstore.FileBlock{}, errChanged
	}
	block := blobstore.FileBlock{KeptFile: f.kept, File: file, Off: f.body + f.runs[i].Off, Size: f.runs[i].Size}
	for next := i + 1; next < min(i+1+blobstore.MoreBlocks, len(f.runs)) && f.Has(next, next+1); next++ {
		block.More += f.runs[next].Size
	}
	return block, nil
}

// Discard implements diskCopy.
func (f *replicaFile) Discard() {
	f.kept.Retire()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.verified = nil
}

// usable reports whether f is a file that has not been discarded.
func (f *replicaFile) usable() bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.verified != nil
}
