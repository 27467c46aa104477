package raftstore

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/raftfsm/schema"
)

// Actions are functions of the node that a Guard calls. They may be called from several goroutines.
type Actions struct {
	// FreeSpace is called when the disk is full. It reports whether it has freed space. Then the write is repeated.
	FreeSpace func(cause string) bool
	// Disconnect closes all connections between this node's Raft and the other nodes, for good.
	Disconnect func()
	// Stop makes the node stop, and does not wait until it has stopped.
	Stop func(error)
	// UseDamaged reports whether Raft should use a damaged command, because the cluster cannot continue without this node.
	UseDamaged func(error) bool
	// CheckSnapshot returns why this node must not make a snapshot of its catalog now, or nil.
	CheckSnapshot func() error
	// Restored is called after a snapshot has replaced the catalog. times counts the restores in a row between which no
	// entry was applied. It may be nil.
	Restored func(times int, index uint64)
}

// A Guard handles errors of the disk for Raft. If the disk is full, it frees some space and repeats the write. If the write
// still fails or is in doubt, it stops the node, because Raft cannot handle the error: it panics if it cannot store its term, is elected
// again and again if it cannot store its log, and the catalog must not skip an entry. The Guard disconnects the node first,
// so that other nodes receive no answer that is not on the disk.
type Guard struct {
	actions Actions

	mu       sync.Mutex
	failure  error     // why the node was disconnected; nil if it was not
	applying time.Time // when the catalog began to apply the present entries; zero: it is not applying any
	restored uint64    // applied index at the last restore
	restores int       // restores in a row without an applied entry between them
}

// NewGuard returns a Guard for one node.
func NewGuard(actions Actions) *Guard { return &Guard{actions: actions} }

// write calls op, which writes something that Raft needs. After a failure, isVisible reports whether readers see the change
// anyway. Then the write must not be repeated, as package boltdb explains, and the freed space is for the next start.
func (g *Guard) write(what string, op func() error, isVisible func() bool) error {
	if err := g.failed(); err != nil {
		return err
	}
	err := op()
	if durable.IsFull(err) && g.actions.FreeSpace(err.Error()) && !isVisible() {
		err = op()
	}
	if err != nil {
		g.fail(fmt.Errorf("%s: %w", what, err))
	}
	return err
}

// failed returns why the node was disconnected, or nil.
func (g *Guard) failed() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.failure
}

// fail disconnects the node and stops it. Later calls do nothing.
func (g *Guard) fail(err error) {
	switch {
	case durable.IsFull(err):
		err = errmsg.New(nil, remedy.Say("free or add disk space, then restart the node"), "the disk is full: %w", err)
	case errors.Is(err, schema.ErrDamaged), errors.Is(err, ErrDamaged):
		err = adviseOnDamage(err)
	default:
		err = errmsg.New(nil, remedy.Say("check the kernel log and the disk"), "disk failure: %w", err)
	}
	g.mu.Lock()
	first := g.failure == nil
	if first {
		g.actions.Disconnect() // before failure is set, because later writes then return without writing
		g.failure = err
	}
	g.mu.Unlock()
	if first {
		g.actions.Stop(err)
	}
}

// Log returns the log that Raft uses. It stores entries with checksums.
func (g *Guard) Log(log raft.LogStore) raft.LogStore { return guardedLog{log, g} }

type guardedLog struct {
	raft.LogStore
	guard *Guard
}

// GetLog implements raft.LogStore. A damaged entry ends the node, so that it is neither applied nor sent to others.
func (l guardedLog) GetLog(index uint64, e *raft.Log) error {
	err := readEntry(l.LogStore, index, e)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	err = fmt.Errorf("log index %d: %w", index, err)
	if e.Index == index && e.Type == raft.LogCommand && l.guard.actions.UseDamaged(err) {
		return nil
	}
	l.guard.fail(err)
	*e = raft.Log{Index: index, Type: raft.LogNoop} // Raft would panic because of an error, and the node is disconnected, so this entry does no harm
	return nil
}

func (l guardedLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

func (l guardedLog) StoreLogs(es []*raft.Log) error {
	stored := make([]*raft.Log, len(es))
	for i, e := range es {
		stored[i] = addChecksum(e)
	}
	isVisible := func() bool { return !l.lacks(es[0].Index) } // Raft has deleted any conflicting entries before
	return l.guard.write("raft log", func() error { return l.LogStore.StoreLogs(stored) }, isVisible)
}

func (l guardedLog) DeleteRange(from, to uint64) error {
	isVisible := func() bool { return l.lacks(from) }
	return l.guard.write("raft log", func() error { return l.LogStore.DeleteRange(from, to) }, isVisible)
}

func (l guardedLog) lacks(index uint64) bool {
	return errors.Is(l.LogStore.GetLog(index, new(raft.Log)), raft.ErrLogNotFound)
}

// Votes returns the store that Raft uses for its term and its vote. Writes return no error, because Raft would panic. After
// a failed write Raft may rely on a vote that is not on the disk, but this does no harm, because the node is disconnected.
func (g *Guard) Votes(votes raft.StableStore) raft.StableStore { return guardedVotes{votes, g} }

type guardedVotes struct {
	raft.StableStore
	guard *Guard
}

func (s guardedVotes) Set(key, value []byte) error {
	isVisible := func() bool {
		stored, err := s.Get(key)
		return err == nil && bytes.Equal(stored, value)
	}
	_ = s.guard.write("raft vote", func() error { return s.StableStore.Set(key, value) }, isVisible)
	return nil
}

func (s guardedVotes) SetUint64(key []byte, value uint64) error {
	isVisible := func() bool {
		stored, err := s.GetUint64(key)
		return err == nil && stored == value
	}
	_ = s.guard.write("raft term", func() error { return s.StableStore.SetUint64(key, value) }, isVisible)
	return nil
}
