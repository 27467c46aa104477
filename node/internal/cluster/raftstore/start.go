package raftstore

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/durable"
	"symkeep/raftfsm"
)

// CanReplay reports whether the log can be applied to the catalog as it is. Otherwise the snapshot has to be restored first.
// It compares the applied index of the catalog with the indexes of the newest snapshot and of the log, and returns an error
// if they contradict each other. Call it before Raft starts.
func (s *Store) CanReplay(state raftfsm.Info) (bool, error) {
	list, err := s.Snapshots.List()
	if err != nil {
		return false, err
	}
	var snapshot uint64
	if err := s.checkStart(list); err != nil {
		return false, err
	}
	if len(list) > 0 {
		if snapshot = list[0].Index; snapshot > state.AppliedIndex && isSnapshotOf(s.dir, list[0].ID, state) {
			snapshot = state.AppliedIndex // the index of the snapshot includes Raft's own entries, which the catalog does not apply
		}
	}
	last, err := s.LastIndex()
	if err != nil {
		return false, err
	}
	return canReplay(state.AppliedIndex, snapshot, last)
}

// checkStart returns an error if the log begins after the end of the newest snapshot. Raft would panic.
func (s *Store) checkStart(snapshots []*raft.SnapshotMeta) error {
	var snapshot uint64
	if len(snapshots) > 0 {
		snapshot = snapshots[0].Index
	}
	first, err := s.FirstIndex()
	if err == nil && first > snapshot+1 {
		err = adviseOnDamage(fmt.Errorf("%w: it begins at index %d, but the snapshot of the earlier entries is missing", ErrDamaged, first))
	}
	return err
}

// canReplay is CanReplay for the last indexes of the catalog, the newest snapshot and the log. An index is 0 if there is no
// snapshot or no log. The error wraps catalog.ErrConflict if the catalog is ahead of both. Then the log was lost, and the
// node must not start.
func canReplay(applied, snapshot, last uint64) (bool, error) {
	if applied > max(snapshot, last) {
		return false, adviseOnDamage(errmsg.Errorf(catalog.ErrConflict, "%w: the catalog is at log index %d, but the log ends at %d and its latest snapshot at %d: "+
			"the raft directory was lost or replaced", ErrDamaged, applied, last, snapshot))
	}
	return applied >= snapshot, nil
}

// isSnapshotOf reports whether a snapshot has exactly this state of the catalog, according to its header. Then the node does
// not have to restore it.
func isSnapshotOf(dir, id string, state raftfsm.Info) bool {
	f, err := durable.Open(filepath.Join(dir, snapshotsDir, id, stateFile)) // SnapshotStore.Open would read the whole file
	if err != nil {
		return false
	}
	defer f.Close()
	info, err := raftfsm.ReadSnapshotInfo(f)
	return err == nil && info.Same(state)
}

// DropConflicting deletes the log if Conflicts returns true, and reports whether it did. The entries after a conflicting one
// were never committed, and the entries before it are in the snapshot. The Raft paper requires the same when a node installs
// a snapshot. Raft 1.7 does not do it, and then refuses all further entries. A log without a conflict is not deleted,
// because other members may rely on its entries.
func (s *Store) DropConflicting() (bool, error) {
	bad, err := s.Conflicts()
	if err != nil || !bad {
		return false, err
	}
	return true, s.deleteEntries()
}

// Conflicts reports whether the log has a different entry at the index of the newest snapshot than the log from which the
// snapshot was made.
func (s *Store) Conflicts() (bool, error) {
	list, err := s.Snapshots.List()
	if err != nil || len(list) == 0 {
		return false, err
	}
	var e raft.Log
	err = s.ReadEntry(list[0].Index, &e)
	if errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, ErrDamaged) {
		return false, nil // Raft reads a damaged entry later, and Guard.Log reports it
	}
	return err == nil && e.Term != list[0].Term, err
}
