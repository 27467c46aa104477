package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/internal/panics"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// The rolling hash covers what the log said, not what a disk makes of it later:
// bbolt keeps no checksum of its pages. The digest of the contents does.

const (
	contentsKept  = 8
	contentsLimit = time.Hour // a read transaction keeps old pages from being used again

	// checkYields is how long a transaction may take while a digest is computed:
	// a file that outgrows its mapping waits for every reader.
	checkYields = 5 * time.Second
)

// Contents is the digest over every key and value of the catalog as it was after a
// log index. Nodes that applied the same log have the same one.
type Contents struct {
	Index  uint64
	Digest catalog.Digest
}

// contents is what an FSM knows of its own rows. The zero value is ready.
type contents struct {
	work   sync.WaitGroup
	doubts atomic.Uint64

	mu     sync.Mutex
	walk   *walk      // under way, or nil
	done   []Contents // newest first
	damage error
}

// A walk hashes one state.
type walk struct{ cancel context.CancelFunc }

// Contents returns the digests of the newest states that a CheckContents named, at
// most 8, newest first. The newest of all may still be in work. They are of the
// file as it is now: a restore forgets them.
func (f *FSM) Contents() []Contents {
	f.contents.mu.Lock()
	defer f.contents.mu.Unlock()
	return slices.Clone(f.contents.done)
}

// Damage returns an error that wraps ErrDamaged once a CheckContents met keys that
// are out of order, that cannot be found by themselves, or pages that cannot be
// read.
func (f *FSM) Damage() error {
	f.contents.mu.Lock()
	defer f.contents.mu.Unlock()
	return f.contents.damage
}

// Doubts counts the views that met a row they could not read. It says that the
// contents ought to be checked.
func (f *FSM) Doubts() uint64 { return f.contents.doubts.Load() }

// ContentsChecked is the cluster time of the newest CheckContents; 0: never.
func (f *FSM) ContentsChecked() catalog.ClusterTime { return f.head.Load().CheckedAt }

// AcceptsCheck reports whether enough cluster time has passed for another CheckContents.
func (f *FSM) AcceptsCheck() bool {
	h := f.head.Load()
	return h.CheckedAt == 0 || h.Clock-h.CheckedAt >= legacyAt(h.Feature).checkPause()
}

// doubt turns the panic of a view into an error. The fault of a page that is not
// where another one says it is counts among them.
func (c *contents) doubt(before bool, err *error) {
	debug.SetPanicOnFault(before)
	if r := recover(); r != nil {
		c.doubts.Add(1)
		*err = errmsg.Errorf(catalog.ErrUnavailable, "catalog: a row cannot be read: %v: %w", r, schema.ErrDamaged)
	}
}

// damagedPages turns the panic of a write into one with an error that wraps ErrDamaged if
// it is bbolt's, over pages that no bbolt has written. Any other goes on as it is, also one
// of bbolt with an error of its own.
func damagedPages(before bool) {
	debug.SetPanicOnFault(before)
	r := recover()
	if r == nil {
		return
	}
	_, isError := r.(error)
	_, fault := r.(runtime.Error)
	if (!isError || fault) && panics.BeganIn("go.etcd.io/bbolt.") {
		panic(fmt.Errorf("catalog: a row cannot be written: %v: %w", r, schema.ErrDamaged))
	}
	panic(r)
}

// beginContents hashes the state as it is now in the background, unless an earlier
// one is still in work. The caller holds swap and is the only writer.
func (f *FSM) beginContents(index uint64) {
	c := &f.contents
	ctx, cancel := context.WithTimeout(context.Background(), contentsLimit)
	w := &walk{cancel}
	c.mu.Lock()
	busy := c.walk != nil
	if !busy {
		c.walk = w
	}
	c.mu.Unlock()
	if busy {
		cancel()
		return
	}
	tx, err := f.db.Begin(false)
	if err != nil {
		c.end(w, Contents{}, err)
		return
	}
	buckets := bucketsOf(f.FeatureLevel())
	c.work.Go(func() {
		digest, err := view.DigestOf(ctx, tx, buckets)
		_ = tx.Rollback() // the only error is a second one
		c.end(w, Contents{index, digest}, err)
	})
}

// end records what a walk came to, unless the catalog was replaced meanwhile.
func (c *contents) end(w *walk, sum Contents, err error) {
	w.cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.walk != w {
		return
	}
	c.walk = nil
	switch {
	case err == nil:
		c.done = slices.Insert(c.done, 0, sum)
		c.done = c.done[:min(len(c.done), contentsKept)]
	case errors.Is(err, schema.ErrDamaged) && c.damage == nil:
		c.damage = err
	}
}

// yield gives a walk up that may be what a transaction waits for.
func (c *contents) yield() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.walk != nil {
		c.walk.cancel()
	}
}

// reset forgets what was learned of a file that is not the catalog any more.
func (c *contents) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.walk != nil {
		c.walk.cancel()
	}
	c.walk, c.done, c.damage = nil, nil, nil
}
