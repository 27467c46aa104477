package deliver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sort"
	"sync"
	"syscall"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/cab"
)

// maxOthers bounds the copies that a source opens after the first one.
const maxOthers = 3

// A replica is the open packed file of a source. If its copy fails, it continues with another one at the same byte, because some
// debuggers use an incomplete file if the response ends early.
type replica struct {
	src    *source
	packed *cab.Reader
	info   cab.Info
	runs   []cab.Run
	remote bool         // the first copy is not a local file
	file   *replicaFile // the first copy; nil if it is remote

	mu        sync.Mutex
	copies    []Blob // the current one comes last
	exhausted bool   // a read has failed, and there is no other copy
	closed    bool
}

// openReplica opens a packed blob and reads its header.
func openReplica(ctx context.Context, s *source) (*replica, error) {
	b, err := s.st.blobs.OpenBlob(ctx, s.digest)
	if err != nil {
		return nil, err
	}
	r, err := cab.Open(b, b.Size())
	if err == nil && r.Info().RawSHA256 != s.digest {
		err = fmt.Errorf("blob %s: the file contains blob %x instead: %w", s.digest, r.Info().RawSHA256, cab.ErrCorrupt)
	}
	if err != nil {
		b.Close()
		s.st.suspect(s.digest, err)
		return nil, err
	}
	rep := &replica{src: s, packed: r, info: r.Info(), runs: r.Runs(), remote: b.File() == nil, copies: []Blob{b}}
	if !rep.remote {
		rep.file = newReplicaFile(s.st.files, b.File(), r.Body(), rep.runs)
	}
	r.SetAnother(rep.openAnother)
	return rep, nil
}

// openAnother returns another copy after the current one has failed, or nil.
func (rep *replica) openAnother(why error) io.ReaderAt {
	s := rep.src
	rep.mu.Lock()
	current := rep.copies[len(rep.copies)-1]
	rep.exhausted = rep.exhausted || len(rep.copies) > maxOthers
	hopeless := rep.exhausted
	rep.mu.Unlock()
	if hopeless || s.stopped() != nil {
		return nil
	}
	s.fail(why)
	if b, ok := current.(Distruster); ok && isDamage(why) {
		b.Distrust()
	}
	b := rep.openIdentical()

	rep.mu.Lock()
	defer rep.mu.Unlock()
	if b == nil {
		rep.exhausted = true
		return nil
	}
	if rep.closed {
		b.Close()
		return nil
	}
	rep.copies = append(rep.copies, b)
	return b
}

// openIdentical opens the blob again. It returns nil unless the copy has the same packed bytes.
func (rep *replica) openIdentical() Blob {
	s := rep.src
	ctx, cancel := context.WithTimeout(s.ctx, s.st.cfg.ReachTimeout)
	defer cancel()
	b, err := s.st.blobs.OpenBlob(ctx, s.digest)
	if err != nil {
		return nil
	}
	if r, err := cab.Open(b, b.Size()); err != nil || r.Info() != rep.info {
		b.Close()
		return nil
	}
	return b
}

// hasFailed reports whether some block could not be read from any copy.
func (rep *replica) hasFailed() bool {
	rep.mu.Lock()
	defer rep.mu.Unlock()
	return rep.exhausted
}

// retry lets the next failed read look for another copy again.
func (rep *replica) retry() {
	rep.mu.Lock()
	defer rep.mu.Unlock()
	rep.exhausted = false
}

// usesFirstCopy reports whether all reads so far came from the copy that was opened first.
func (rep *replica) usesFirstCopy() bool {
	rep.mu.Lock()
	defer rep.mu.Unlock()
	return len(rep.copies) == 1
}

// sequential reports whether the current copy arrives as one stream.
func (rep *replica) sequential() bool {
	rep.mu.Lock()
	defer rep.mu.Unlock()
	b, ok := rep.copies[len(rep.copies)-1].(Sequencer)
	return ok && b.Sequential()
}

// runOf returns the index of the run that contains a group.
func (rep *replica) runOf(group int) int {
	return sort.Search(len(rep.runs), func(i int) bool { return rep.runs[i].End > group })
}

func (rep *replica) close() {
	rep.mu.Lock()
	copies, closed := rep.copies, rep.closed
	rep.closed = true
	rep.mu.Unlock()
	if closed {
		return
	}
	for _, b := range copies {
		b.Close()
	}
}

// isDamage reports whether an error means that a copy cannot be read, or has wrong bytes.
func isDamage(err error) bool {
	return errors.Is(err, cab.ErrCorrupt) || errors.Is(err, cab.ErrFormat) || isFileError(err)
}

// isFileError reports whether the bytes of a file could not be read.
func isFileError(err error) bool {
	var disk *fs.PathError
	return errors.As(err, &disk) || errors.Is(err, syscall.EIO)
}

// errRepacked means that the blob has been stored in another packed form since an answer was created. A retry gets the new one.
var errRepacked = errmsg.Errorf(catalog.ErrUnavailable, "the stored file has been replaced")
