package raftstore

import (
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/raftfsm"
)

// FSM returns the catalog in the form that Raft uses.
func (g *Guard) FSM(fsm *raftfsm.FSM) raft.BatchingFSM { return guardedFSM{fsm, g} }

type guardedFSM struct {
	fsm   *raftfsm.FSM
	guard *Guard
}

// Apply implements raft.FSM.
func (f guardedFSM) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM. If it fails because the disk is full, it frees space and applies the remaining
// entries, which the catalog refuses if the failed commit is in doubt. For entries whose results were lost, it returns a result
// that says so.
func (f guardedFSM) ApplyBatch(logs []*raft.Log) []any {
	f.guard.setApplying(time.Now())
	defer f.guard.setApplying(time.Time{})
	if f.guard.failed() != nil {
		return unknownResults(logs)
	}
	out, err := f.apply(logs)
	if err == nil {
		return out
	}
	if durable.IsFull(err) && f.guard.actions.FreeSpace(err.Error()) {
		applied := 0
		for applied < len(logs) && logs[applied].Index <= f.fsm.AppliedIndex() {
			applied++
		}
		if out, err = f.apply(logs[applied:]); err == nil {
			return append(unknownResults(logs[:applied]), out...)
		}
	}
	f.guard.fail(err)
	return unknownResults(logs)
}

// apply calls ApplyBatch of the catalog. The catalog panics with an error if the disk fails, and apply returns this error.
func (f guardedFSM) apply(logs []*raft.Log) (out []any, err error) {
	defer func() {
		if r := recover(); r != nil {
			cause, disk := r.(error)
			if _, bug := r.(interface{ RuntimeError() }); !disk || bug {
				panic(r)
			}
			out, err = nil, cause
		}
	}()
	return f.fsm.ApplyBatch(logs), nil
}

func unknownResults(logs []*raft.Log) (out []any) {
	for _, l := range logs {
		out = append(out, raftfsm.Result{Index: l.Index, Code: codeUnavailable,
			Error: fmt.Sprintf("log index %d: the node's disk failed, so the result of the command is unknown", l.Index)})
	}
	return out
}

// codeUnavailable is the code of catalog.ErrUnavailable in a raftfsm.Result.
const codeUnavailable = "unavailable"

// applyLimit is how long the catalog may take to apply a batch of entries.
const applyLimit = time.Minute

func (g *Guard) setApplying(since time.Time) {
	g.mu.Lock()
	g.applying = since
	g.mu.Unlock()
}

// Stalled returns an error if the catalog has been applying the same entries for more than a minute.
func (g *Guard) Stalled() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if since := g.applying; !since.IsZero() && time.Since(since) > applyLimit {
		return errmsg.New(nil, remedy.Say("restart the node"), "applying log entries has been blocked for %s", time.Since(since).Round(time.Second))
	}
	return nil
}

// Snapshot implements raft.FSM. It returns an error if CheckSnapshot does, because the catalog may lack rows, and snapshots
// would spread the loss to other nodes. It also returns an error after entries were not applied: Raft would still store
// their index with the snapshot, and a node that is restored from it would never apply them.
func (f guardedFSM) Snapshot() (raft.FSMSnapshot, error) {
	if err := f.guard.failed(); err != nil {
		return nil, err
	}
	if err := f.guard.actions.CheckSnapshot(); err != nil {
		return nil, err
	}
	return f.fsm.Snapshot()
}

// Restore implements raft.FSM. Raft calls it at the start of the node, and for each snapshot that the leader sends.
func (f guardedFSM) Restore(r io.ReadCloser) error {
	before := f.fsm.AppliedIndex()
	err := f.fsm.Restore(r)
	switch {
	case err == nil:
		f.guard.countRestore(before, f.fsm.AppliedIndex())
	case durable.IsFull(err):
		f.guard.actions.FreeSpace(err.Error()) // the leader sends the snapshot again
	}
	return err
}

// countRestore counts the snapshots in a row between which no entry was applied. before and after are the applied indexes
// around the restore.
func (g *Guard) countRestore(before, after uint64) {
	g.mu.Lock()
	if g.restores > 0 && before <= g.restored {
		g.restores++
	} else {
		g.restores = 1
	}
	g.restored = after
	restores := g.restores
	g.mu.Unlock()
	if g.actions.Restored != nil {
		g.actions.Restored(restores, after)
	}
}
