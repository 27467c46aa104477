package cluster

import (
	"context"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// MaxReceipts is how many receipts one command has at most.
const MaxReceipts = 400

// PutReceipts records which members hold blobs. propose is Client.Propose or Client.ProposeForAgent.
func PutReceipts(ctx context.Context, propose func(context.Context, raftfsm.Command) (raftfsm.Result, error), receipts []catalog.Receipt) error {
	for len(receipts) > 0 {
		k := receiptsPerCommand(receipts)
		if _, err := propose(ctx, raftfsm.PutReceipts{Receipts: receipts[:k]}); err != nil {
			return err
		}
		receipts = receipts[k:]
	}
	return nil
}

// Copies records which members hold blobs. It is the replication.Proposer of a node.
type Copies struct{ Client }

// PutReceipts records members that hold blobs.
func (c Copies) PutReceipts(ctx context.Context, receipts []catalog.Receipt) error {
	return PutReceipts(ctx, c.Propose, receipts)
}

// DropHolders records that a member does not hold some blobs.
func (c Copies) DropHolders(ctx context.Context, node catalog.NodeID, digests []catalog.Digest) error {
	_, err := c.Propose(ctx, raftfsm.DropHolders{Node: node, Digests: digests})
	return err
}

// receiptsPerCommand returns how many of the first receipts fit into one command. A command is limited in bytes, and a
// receipt names every member that holds the blob.
func receiptsPerCommand(receipts []catalog.Receipt) (k int) {
	const each, holder = 256, 40 // upper bounds of their JSON, in bytes
	for left := raftfsm.MaxCommandBytes; k < min(len(receipts), MaxReceipts); k++ {
		if left -= each + holder*len(receipts[k].Holders); left < 0 {
			break
		}
	}
	return max(k, 1)
}

// RequireRaised returns an error that wraps catalog.ErrConflict until an operator has raised the cluster from the previous feature
// level. The leader refuses the new commands anyway, so call it only to fail early, or to name the feature in the message.
func RequireRaised(fsm *raftfsm.FSM) error {
	if fsm.Raised() {
		return nil
	}
	return raftfsm.NotRaised(fsm.FeatureLevel())
}
