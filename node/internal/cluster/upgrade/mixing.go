package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/members"
	"symkeep/raftfsm"
)

// askTimeout is how long a member may take to respond before it counts as down.
const askTimeout = 3 * time.Second

// ErrMixing is wrapped by the error of a node that refuses to run together with older nodes.
var ErrMixing = fmt.Errorf("this version cannot run together with older nodes below feature level %d", raftfsm.PreviousFeature)

func mixingError(older string, level int) error {
	return errmsg.New(nil, remedy.Say("stop all nodes, and then start them all with this version; or, to avoid downtime, run 03494812 on all of them first, and use `symkeep "+
		"cluster feature raise` to reach level %d", raftfsm.PreviousFeature),
		"%w, and %s at level %d", ErrMixing, older, level)
}

// describe names older members for mixingError.
func describe(old []catalog.Member) string {
	var names []string
	for _, m := range old {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return "an older version is running on " + strings.Join(names, ", ")
}

// outdated returns the members that respond, and don't support the highest feature level.
func outdated(ctx context.Context, others []catalog.Member, status func(context.Context, catalog.Member) (peerapi.Status, error)) (old []catalog.Member) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	for a := range members.Ask(ctx, others, status) {
		if a.Err == nil && a.Value.Feature < raftfsm.MaxFeature {
			old = append(old, a.Member)
		}
	}
	return old
}

// CheckCluster returns an error that wraps ErrMixing if an older version leads the cluster of the member at addr, at a legacy
// level. It returns nil if it cannot find out.
func CheckCluster(ctx context.Context, peers *peerapi.Client, addr string, self catalog.NodeID) error {
	level, known := clusterLevel(ctx, peers, addr, self)
	if known && level < raftfsm.PreviousFeature {
		return mixingError("an older version leads the cluster", level)
	}
	return nil
}

// clusterLevel asks the leader, through the member at addr, for the feature level in use. Releases tell that to a peer only
// when they refuse a node that doesn't support the level. So this sends a join request that supports no level, which every
// release refuses before it changes anything. A leader of this version responds only after the raise.
func clusterLevel(ctx context.Context, peers *peerapi.Client, addr string, self catalog.NodeID) (level int, known bool) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	const unused = "none"
	nobody := catalog.Member{ID: self, Name: unused, PeerAddr: unused, HTTPAddr: unused, GossipAddr: unused}
	_, err := peers.Join(ctx, addr, peerapi.JoinRequest{Member: nobody, Fresh: true})
	if !errors.Is(err, catalog.ErrConflict) {
		return 0, false
	}
	return catalog.LevelInRefusal(err.Error())
}
