package raftfsm

import (
	"context"
	"runtime/debug"

	"symkeep/raftfsm/internal/integrity"
)

// ErrMiscounted is wrapped by errors about a catalog whose counters differ from its rows, and itself wraps schema.ErrDamaged.
// Earlier versions could apply log entries twice after a failed sync. The second time changes no row, and so it saves the old counters.
var ErrMiscounted = integrity.ErrMiscounted

// AdviceOnMiscount tells an operator what to do about ErrMiscounted. Members compare their catalogs, so they must all be repaired
// or all be intact.
const AdviceOnMiscount = "stop the node and run `symkeep fsck --repair`; in a cluster, do that on all members at once if all " +
	"report this, and otherwise replace this node"

// CheckCounters counts the packages, blobs, pending notices and tokens, and returns an error that wraps ErrMiscounted if the
// catalog has other numbers. Commands can be applied meanwhile.
func (f *FSM) CheckCounters(ctx context.Context) (err error) {
	defer f.contents.doubt(debug.SetPanicOnFault(true), &err)
	tx, err := f.begin()
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // fails only if the transaction has already ended
	head, err := loadHead(tx)
	if err != nil {
		return err
	}
	return integrity.Counters(ctx, tx, head)
}

// RepairCounters sets the counters from the rows, which must be readable. It changes nothing else. The Raft log does not contain
// this change, so the node must be stopped, and needs a new snapshot afterwards.
func (f *FSM) RepairCounters(ctx context.Context) error {
	tx, err := f.begin()
	if err != nil {
		return err
	}
	right := f.head.Load().Clone()
	err = integrity.Recount(ctx, tx, right)
	_ = tx.Rollback() // fails only if the transaction has already ended
	if err != nil {
		return err
	}
	return f.edit(func(s *state) { *s.head = *right })
}
