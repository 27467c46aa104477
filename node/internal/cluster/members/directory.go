// Package members lists the members, says which of them are alive and how to reach them, and finds the address at which
// others reach this node. Package node/internal/cluster/membership changes the membership.
package members

import (
	"context"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/livepeers"
	"symkeep/raftfsm"
)

const (
	askTimeout    = time.Second      // for a member to answer
	gossipSettles = 10 * time.Second // a member that gossip has not seen this long after the start counts as dead
)

// A Directory combines the member table of the catalog with the information from gossip. It is safe for concurrent use.
type Directory struct {
	self    catalog.NodeID
	addr    string // peer address of this node, as others use it
	fsm     *raftfsm.FSM
	gossip  *gossip.Gossip
	peers   *peerapi.Client
	started time.Time
	health  *livepeers.View
}

// New returns the directory of the node self, which others reach at addr. Gossip has been running since started.
func New(self catalog.NodeID, addr string, fsm *raftfsm.FSM, g *gossip.Gossip, peers *peerapi.Client, started time.Time) *Directory {
	d := &Directory{self: self, addr: addr, fsm: fsm, gossip: g, peers: peers, started: started}
	d.health = livepeers.New(self, d)
	return d
}

// All returns the member table of the catalog.
func (d *Directory) All() []catalog.Member { return d.fsm.Members() }

// Others returns all members except this node.
func (d *Directory) Others() []catalog.Member {
	return slices.DeleteFunc(d.All(), func(m catalog.Member) bool { return m.ID == d.self })
}

// Named returns the member with a name or id.
func (d *Directory) Named(name string) (catalog.Member, error) {
	for _, m := range d.All() {
		if m.Name == name || string(m.ID) == name {
			return m, nil
		}
	}
	return catalog.Member{}, errmsg.New(catalog.ErrNotFound, remedy.Say("`symkeep cluster status` lists all members"), "there is no member %q", name)
}

// NameOf returns the name of a member, or the id if that member was removed.
func (d *Directory) NameOf(id catalog.NodeID) string {
	if m, err := d.fsm.Member(id); err == nil {
		return m.Name
	}
	return string(id)
}

// DeadFor returns how long a member has been dead, and 0 if it is alive. The parts of a node that act on it use this rule:
//
//   - Gossip decides. A member that gossip only suspects to be dead is alive.
//   - A member that gossip has not seen since the start of this node has been dead since then, but counts as alive in the
//     first 10 seconds.
//
// Gossip may be wrong if its ports are blocked and the peer port is not. Callers that remove or replace a member must check
// that Status fails, too.
func (d *Directory) DeadFor(id catalog.NodeID) time.Duration {
	if id == d.self {
		return 0
	}
	if p, seen := d.Gossip(id); seen {
		if p.State == gossip.Alive || p.State == gossip.Suspect {
			return 0
		}
		return max(time.Since(p.LastSeen), 1)
	}
	if up := time.Since(d.started); up > gossipSettles {
		return up
	}
	return 0
}

// Alive reports whether DeadFor is 0.
func (d *Directory) Alive(id catalog.NodeID) bool { return d.DeadFor(id) == 0 }

// Works reports whether a member is alive, and its peer port works in both directions. It may be wrong for a few seconds, so use it only
// to choose between members, or to avoid waiting for one.
func (d *Directory) Works(id catalog.NodeID) bool { return d.health.Works(id) }

// Health returns the view on which Works is based. The node must run it.
func (d *Directory) Health() *livepeers.View { return d.health }

// Emptied reports whether a node with an empty data directory is running in the place of a member.
func (d *Directory) Emptied(m catalog.Member) bool {
	return slices.ContainsFunc(d.gossip.Peers(), func(p gossip.Peer) bool {
		isEmpty := p.Joiner() && p.NodeID != m.ID && (p.State == gossip.Alive || p.State == gossip.Suspect)
		hasAddress := p.PeerAddr == m.PeerAddr || p.GossipAddr == m.GossipAddr
		return isEmpty && (hasAddress || p.Name == m.Name && !d.Alive(m.ID))
	})
}

// PlannedAbsence returns how much longer a member is in maintenance, and 0 if it is not.
func (d *Directory) PlannedAbsence(m catalog.Member) time.Duration {
	return max(0, time.Duration(m.Maintenance-d.fsm.ClusterTime())*time.Millisecond)
}

// Gossip returns the information from gossip about a member, and whether gossip has seen it since the start of this node.
func (d *Directory) Gossip(id catalog.NodeID) (gossip.Peer, bool) { return d.gossip.Peer(id) }

// PeerAddr returns the present peer address of a member in the form of peerapi.AddrOf, so that the node there has to prove its
// identity if the cluster has a key.
func (d *Directory) PeerAddr(id catalog.NodeID) string { return d.AddrOf(catalog.Member{ID: id}) }

// AddrOf is PeerAddr for a node that may be missing in the member table. It returns m.PeerAddr if neither gossip nor the
// table has an address.
func (d *Directory) AddrOf(m catalog.Member) string {
	if m.ID == d.self {
		return d.addr
	}
	if p, seen := d.Gossip(m.ID); seen && (p.State == gossip.Alive || p.State == gossip.Suspect) && p.PeerAddr != "" {
		return peerapi.AddrOf(m.ID, p.PeerAddr)
	}
	if row, err := d.fsm.Member(m.ID); err == nil {
		m = row
	}
	return peerapi.AddrOf(m.ID, m.PeerAddr)
}

// GossipAddr returns the present gossip address of a member.
func (d *Directory) GossipAddr(m catalog.Member) string {
	if p, seen := d.Gossip(m.ID); seen && p.GossipAddr != "" {
		return p.GossipAddr
	}
	return m.GossipAddr
}

// Status asks another member for its status, and waits for a second at most. It is an error if another node answers.
func (d *Directory) Status(ctx context.Context, m catalog.Member) (peerapi.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return d.AwaitStatus(ctx, m)
}

// AwaitStatus is Status, and waits until ctx ends. A busy member may take seconds to answer.
func (d *Directory) AwaitStatus(ctx context.Context, m catalog.Member) (peerapi.Status, error) {
	st, err := d.peers.Status(ctx, d.AddrOf(m))
	if err == nil && st.ID != m.ID {
		err = errmsg.Errorf(catalog.ErrUnavailable, "node %s responded at the address of member %s", st.ID, m.ID)
	}
	return st, err
}

// DeadForLong returns the members that have been dead for longer than the cluster waits before it replaces their copies. A
// member in maintenance is not among them.
func (d *Directory) DeadForLong() (ids []catalog.NodeID) {
	delay := d.fsm.Settings().RepairAfter()
	for _, m := range d.Others() {
		if d.PlannedAbsence(m) == 0 && d.DeadFor(m.ID) > delay {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
