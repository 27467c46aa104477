package node

import (
	"cmp"
	"context"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/serve/lookup"
	"symkeep/raftfsm"
)

// This file combines the reasons that several parts have for refusing a request.

// leftOut returns an error that wraps api.ErrWrongServer if the other members refuse this node because it was removed. It
// knows no leader then, although they may have one.
func (n *Node) leftOut() error {
	if err := n.memberChanges.Refused(); err != nil {
		return errmsg.Errorf(api.ErrWrongServer, "node %s is excluded from its cluster: %v", n.name, err)
	}
	return nil
}

// incomplete returns why rows may be missing in this node's catalog although it is up to date.
func (n *Node) incomplete() error { return cmp.Or(n.founding.Mistaken(), n.rows.Unconfirmed()) }

// vouch returns nil when the catalog is up to date, and belongs to the right cluster.
func (n *Node) vouch(ctx context.Context, c cluster.Client) error {
	if err := n.founding.Mistaken(); err != nil {
		return errmsg.Errorf(lookup.ErrUndecided, "%v", err) // there is nobody else to ask
	}
	return c.ConfirmApplied(ctx)
}

// refusesPushes returns why this node accepts no pushes now.
func (n *Node) refusesPushes() error {
	return cmp.Or(n.founding.RefusesPushes(), n.founding.Mistaken(), n.disk.FullError())
}

// refusesCommand returns why this node refuses a command now although it leads, or nil.
func (n *Node) refusesCommand(cmd raftfsm.Command) error {
	if err := n.rows.Refuses(cmd); err != nil {
		return err
	}
	if _, acknowledges := cmd.(raftfsm.CommitPackage); acknowledges {
		return n.founding.RefusesPushes()
	}
	return n.roomFor(cmd)
}

// roomFor returns an error that wraps catalog.ErrFull if a command makes the catalog larger, and the disk is nearly full.
func (n *Node) roomFor(cmd raftfsm.Command) error {
	switch cmd.(type) {
	case raftfsm.OpenPackage, raftfsm.AddFiles:
		return n.disk.FullError()
	}
	return nil
}
