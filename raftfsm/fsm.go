package raftfsm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/boltdb"
	"symkeep/internal/sys/lockfile"
	"symkeep/raftfsm/internal/feed"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// ErrClosed is what views answer once the FSM is closed.
var ErrClosed = errors.New("catalog is closed")

type views = view.Views // unexported, so that an FSM has the methods and no field

// An FSM is the replicated catalog of one node. Make one with Open.
type FSM struct {
	views
	path     string
	readLock lockfile.Holder // set by OpenReadOnly

	swap    sync.RWMutex // guards db against Restore and Close; readers hold it for one short transaction
	db      *boltdb.DB   // nil once closed
	retired sync.WaitGroup

	writing    sync.Mutex // held for each write transaction
	growFailed time.Time  // see growAhead; only the writer uses it

	head     atomic.Pointer[schema.Head] // immutable; published after each commit
	lookups  view.Sharer
	feed     feed.Feed[Event]
	contents contents
	retries  atomic.Uint64 // see NoticeRetries

	waitMu  sync.Mutex
	advance chan struct{} // closed and replaced whenever the applied index moves
}

var _ raft.BatchingFSM = (*FSM)(nil)

var adviceOnDamage = remedy.Say("check the disk, and restore a backup only if fsck advises it")

// Open opens or creates the catalog at path. It waits at most a second for
// another process to let go of the file, and refuses a schema it does not know.
// The caller closes it after raft has stopped. If the file is corrupt, the error wraps ErrDamaged.
func Open(path string) (*FSM, error) {
	f, err := open(path)
	if errors.Is(err, schema.ErrDamaged) {
		return nil, errmsg.Advise(err, adviceOnDamage)
	}
	return f, err
}

func open(path string) (*FSM, error) {
	db, err := openDB(path)
	if err != nil {
		return nil, err
	}
	h, err := firstHead(db, prepare)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("catalog %s: %w", path, err), db.Close())
	}
	if err := removeIfThere(path + restoreSuffix); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	f := newFSM(path, db, h)
	f.indexIfSmall()
	return f, nil
}

// firstHead calls load on a file that was just opened. A panic or a row that is not JSON gives an error that wraps ErrDamaged.
func firstHead(db *boltdb.DB, load func(*bolt.DB) (*schema.Head, error)) (h *schema.Head, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			h, err = nil, fmt.Errorf("%w: %v", schema.ErrDamaged, r)
		}
	}()
	h, err = load(db.DB)
	if errors.As(err, new(*json.SyntaxError)) || errors.Is(err, catalog.ErrInvalid) {
		return nil, fmt.Errorf("%w: %w", schema.ErrDamaged, err)
	}
	return h, err
}

func newFSM(path string, db *boltdb.DB, h *schema.Head) *FSM {
	f := &FSM{path: path, db: db, advance: make(chan struct{})}
	f.head.Store(h)
	f.views = view.New(f.view, f.head.Load)
	return f
}

// Close waits for readers and snapshots under way, then closes the file.
func (f *FSM) Close() error {
	f.swap.Lock()
	db := f.db
	f.db = nil
	f.lookups.Close()
	f.swap.Unlock()
	if db == nil {
		return nil
	}
	f.contents.reset()
	f.contents.work.Wait()
	f.retired.Wait()
	f.readLock.Release()
	return closeDB(db)
}

// AppliedIndex returns the log index of the newest command or configuration that
// is durable here. Raft's no-ops and barriers never reach an FSM: when they are
// the last entries of the log this stays below raft's own applied index.
func (f *FSM) AppliedIndex() uint64 { return f.head.Load().AppliedIndex }

// NoticeRetries counts the commands RetryNotices that this process has applied. When the number changes, the leader plans
// again when to send each notice.
func (f *FSM) NoticeRetries() uint64 { return f.retries.Load() }

// WaitApplied returns nil once AppliedIndex is at or past index, else ctx's error.
func (f *FSM) WaitApplied(ctx context.Context, index uint64) error {
	for {
		f.waitMu.Lock()
		advance := f.advance
		f.waitMu.Unlock()
		if f.AppliedIndex() >= index {
			return nil
		}
		select {
		case <-advance:
		case <-ctx.Done():
			return fmt.Errorf("this node has applied the log up to index %d and was waiting for index %d: %w", f.AppliedIndex(), index, ctx.Err())
		}
	}
}

// publish makes a committed head visible and wakes whoever waits for it.
func (f *FSM) publish(h *schema.Head) {
	f.head.Store(h)
	f.waitMu.Lock()
	close(f.advance)
	f.advance = make(chan struct{})
	f.waitMu.Unlock()
}

// view runs fn in a read transaction. fn copies what it keeps. A panic of fn is an
// error that wraps catalog.ErrUnavailable: a row that cannot be read says nothing.
func (f *FSM) view(fn func(tx *bolt.Tx) error) (err error) {
	f.swap.RLock()
	defer f.swap.RUnlock()
	if f.db == nil {
		return ErrClosed
	}
	defer f.contents.doubt(debug.SetPanicOnFault(true), &err)
	return f.db.View(fn)
}

// Find returns the file to serve for a request. It tries keys in their order, and returns the first result of Lookup for the first
// key that has a file. A symbol_index.json may assign the same path to one file that another file has because of its own id. Then
// Find returns the other file, even if its key is not in keys. If no key has a file, Find allocates no memory.
func (f *FSM) Find(keys []symid.Key) (c catalog.Candidate, found bool, err error) {
	return f.FindWithin(catalog.Scope{}, keys)
}

// FindWithin is Find among the files that a scope allows.
func (f *FSM) FindWithin(scope catalog.Scope, keys []symid.Key) (c catalog.Candidate, found bool, err error) {
	f.swap.RLock()
	defer f.swap.RUnlock()
	if f.db == nil {
		return c, false, ErrClosed
	}
	tx, err := f.lookups.Begin(f.db.DB)
	if err != nil {
		return c, false, err
	}
	defer tx.Release()
	defer f.contents.doubt(debug.SetPanicOnFault(true), &err)
	c, found = tx.FindWithin(scope, keys)
	return c, found, nil
}
