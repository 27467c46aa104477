package node

import (
	"context"
	"errors"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/fault"
	"symkeep/raftfsm/backup"
	"symkeep/symhttp/apiv1"
)

// OpenBackup begins a backup file of this node's catalog, once the leader has
// confirmed that nothing acknowledged is missing in it.
func (n *Node) OpenBackup(ctx context.Context) (apiv1.BackupFile, error) {
	if err := n.leader.ConfirmApplied(ctx); err != nil {
		return nil, err
	}
	n.reporter.BackupBegun()
	b, err := backup.New(n.fsm, fault.Now())
	if err != nil {
		return nil, err
	}
	n.log.Info("backup started", "node", n.name, "index", b.Info().AppliedIndex, "bytes", b.Size())
	return b, nil
}

// BlobStates says where the cluster has blobs. Retired ones and those it knows
// nothing of have a zero state.
func (n *Node) BlobStates(ctx context.Context, digests []catalog.Digest) ([]api.BlobState, error) {
	if err := n.leader.ConfirmApplied(ctx); err != nil {
		return nil, err
	}
	states := make([]api.BlobState, len(digests))
	for i, d := range digests {
		b, err := n.fsm.Blob(d)
		switch {
		case errors.Is(err, catalog.ErrNotFound) || err == nil && b.Retired:
		case err != nil:
			return nil, err
		default:
			states[i] = api.BlobState{Packed: b.Packed, Holders: b.Holders, InBucket: b.InBucket, Cold: b.Cold}
		}
	}
	return states, nil
}
