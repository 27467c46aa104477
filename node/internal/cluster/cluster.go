// Package cluster declares Client, through which the parts of a node change the catalog and reach other nodes.
// node/internal/cluster/leader.Link implements it, and node passes it to each part.
package cluster

import (
	"context"
	"errors"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm"
)

// A Client commits commands and finds other members. It is safe for concurrent use.
type Client interface {
	// Propose commits a command through the leader, and returns when this node has applied it. It retries for some
	// seconds while there is no leader. If Apply refused the command, the error wraps the catalog error of the refusal,
	// and the result may still have a value.
	Propose(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error)
	// ProposeForAgent is Propose for a client that can ask another node instead. It does not retry if this node has known
	// no leader, or has been unable to reach it, for longer than an election takes.
	ProposeForAgent(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error)
	// ProposeBasedOn is Propose for a command that was derived from a revision of the settings. If that revision is no longer
	// current, nothing is committed, and the error wraps catalog.ErrOutdated. See ChangeSettings.
	ProposeBasedOn(ctx context.Context, cmd raftfsm.Command, base catalog.Revision) (raftfsm.Result, error)
	// LeaderMissing returns an error that wraps catalog.ErrUnavailable if this node has known no leader for longer than an
	// election takes.
	LeaderMissing() error
	// ConfirmApplied returns when the local catalog has every command that was committed before the call. Errors wrap
	// catalog.ErrUnavailable.
	ConfirmApplied(ctx context.Context) error
	// ConfirmComplete is ConfirmApplied for a caller that did not find a row. When it returns nil, a row that the local
	// catalog lacks does not exist. After an error a row may still have come.
	ConfirmComplete(ctx context.Context) error
	// Alive reports whether a member runs, as far as gossip knows. This node is always alive. For the parts that receive and validate
	// pushes, the member's peer port must work too.
	Alive(id catalog.NodeID) bool
	// PeerAddr returns the present address of a member, in the form of peerapi.AddrOf.
	PeerAddr(id catalog.NodeID) string
}

// FindRow reads a row of the catalog. If there is none, another node may have just added it, so FindRow reads again when the
// catalog is up to date. It returns an error that wraps catalog.ErrNotFound only if the catalog is complete.
func FindRow[T any](ctx context.Context, c Client, read func() (T, error)) (T, error) {
	row, err := read()
	if !errors.Is(err, catalog.ErrNotFound) {
		return row, err
	}
	unsure := c.ConfirmComplete(ctx)
	if row, err = read(); unsure != nil && errors.Is(err, catalog.ErrNotFound) {
		err = errmsg.Errorf(catalog.ErrUnavailable, "%v on this node, which may be out of date: %v", err, unsure)
	}
	return row, err
}

// Value decodes the value of a result, whether the command was refused or not. It is the zero value if the result has
// none. Its arguments are what Propose returns:
//
//	claim, res, err := cluster.Value[catalog.Claim](c.Propose(ctx, cmd))
func Value[T any](res raftfsm.Result, err error) (T, raftfsm.Result, error) {
	var v T
	if len(res.Value) > 0 {
		if decodeErr := res.Into(&v); decodeErr != nil && err == nil {
			err = decodeErr
		}
	}
	return v, res, err
}
