// Package livepeers decides which members work. Gossip only shows that a process is running, so this package adds what the nodes
// experience on the peer port. Replica choice, the leader's fitness, readiness and alarms all use its View.
//
// The leader and each member ping each other regularly. Other pairs of members do so only after a request has been slow, or when a third
// member reports a problem, so that the traffic doesn't grow quadratically. A member that fails two pings in a row is suspect until it
// responds to one. Each ping also carries the sender's observations, which is how a node learns that others can't reach it.
//
// Suspicion can be wrong, for example under overload. Use it to choose between members and to avoid waiting for one. Decisions that
// move replicas, remove votes or delete anything rely on members.Directory.DeadFor instead.
package livepeers

import (
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/node/internal/cluster/gossip"
)

const (
	suspectAfter = 2 // failed pings in a row
	// silentAfter is how long no ping may arrive from a member before this node believes that the member can't reach it. Under overload,
	// pings time out but still arrive.
	silentAfter   = 10 * time.Second
	strandedAfter = 2*pingTimeout + suspectTimeout // so even a patient ping has failed

	// settleAfter is how long gossip may take to show that other members were isolated at the same time as this node.
	settleAfter = 4 * time.Second
)

// Members is the member table, combined with gossip.
type Members interface {
	Others() []catalog.Member
	Alive(catalog.NodeID) bool
	Gossip(catalog.NodeID) (gossip.Peer, bool)
	AddrOf(catalog.Member) string
}

// A View is what one node knows about the other members. It is safe for concurrent use, and only Run blocks.
type View struct {
	self    catalog.NodeID
	members Members

	mu    sync.Mutex
	links map[catalog.NodeID]*link // Run adds and removes the entries
	disk  diskState

	isolatedSince time.Time // zero while this node is not isolated
}

// A link is the state of the connections between this node and one member.
type link struct {
	pinging  bool
	pinged   time.Time // when the last ping ended
	doubted  bool      // something since then suggests a problem
	failures int       // pings in a row
	failing  time.Time // when the first of them began
	failedAt string    // the peer address that gossip showed when the last of them began

	outlivedFailure bool // it has responded to gossip since then; gossip needs seconds to report a killed member

	heard time.Time // when the member's last ping arrived, or this node began to expect one

	// The member's own observations, from its last message. They are forgotten when a ping fails.
	reported    time.Time
	unreachable map[catalog.NodeID]time.Duration
	syncTime    time.Duration
}

func (l *link) isSuspect() bool { return l.failures >= suspectAfter }

func (l *link) isLost() bool { return l.isSuspect() && l.pinged.Sub(l.failing) >= strandedAfter }

// New returns the View of the node self. Until Run is called, it only reflects gossip.
func New(self catalog.NodeID, members Members) *View {
	return &View{self: self, members: members, links: map[catalog.NodeID]*link{}}
}

// Works reports whether a member is running, and whether it and this node can reach each other's peer ports.
func (v *View) Works(id catalog.NodeID) bool {
	if id == v.self {
		return true
	}
	l := v.link(id)
	fails := l.isSuspect() && l.failedAt == v.gossipedAddr(id) // a member that has moved since then may work at its new address
	return v.members.Alive(id) && !fails && !v.isCutOffFrom(l) && !v.announces(id, gossip.Isolated)
}

// Lost reports whether this node has been unable to reach a member's peer port for longer than overload or an election explains.
func (v *View) Lost(id catalog.NodeID) bool { return v.link(id).isLost() }

// Doubt says that a request to a member has failed or is slow, so that Run pings it soon.
func (v *View) Doubt(id catalog.NodeID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if l := v.links[id]; l != nil {
		l.doubted = true
	}
}

// Respond handles the ping of another member.
func (v *View) Respond(request peerapi.Ping) peerapi.Ping {
	v.mu.Lock()
	defer v.mu.Unlock()
	if l := v.links[request.Node]; l != nil {
		l.heard = time.Now()
		v.recordReport(l, request)
	}
	return v.report()
}

// ReachesMajority reports whether this node can send requests to a majority of the voters, which may include itself.
func (v *View) ReachesMajority(voters []catalog.NodeID) bool {
	reached := count(voters, func(id catalog.NodeID) bool { return v.members.Alive(id) && !v.link(id).isSuspect() })
	return reached > len(voters)/2
}

// Isolated reports whether this node can't reach a majority of the voters, and dead voters aren't the only reason.
func (v *View) Isolated(voters []catalog.NodeID) bool {
	hangs := func(id catalog.NodeID) bool {
		l := v.link(id)
		return v.members.Alive(id) && l.isSuspect() && l.outlivedFailure
	}
	return !v.ReachesMajority(voters) && slices.ContainsFunc(voters, hangs)
}

// Unreachable reports whether a majority of the voters respond to this node, but say that they can't reach it. Only such a majority can
// elect and keep another leader without this node.
func (v *View) Unreachable(voters []catalog.NodeID) bool {
	cutOff := count(voters, func(id catalog.NodeID) bool { return v.isCutOffFrom(v.link(id)) })
	return cutOff > len(voters)/2
}

// Stranded reports whether this node has been unable to reach a majority of the voters for some time, although they work among themselves.
// A leader can be stranded if only its small packets arrive.
func (v *View) Stranded(voters []catalog.NodeID) bool {
	lost := count(voters, func(id catalog.NodeID) bool {
		return v.Lost(id) && v.announces(id, gossip.Connected)
	})
	return lost > len(voters)/2
}

// Substitute returns another member that, according to gossip, is ready and reaches a majority of the voters, while this node is isolated.
// It returns none in the first seconds, because nodes that are isolated together would each rely on an outdated claim of another.
func (v *View) Substitute() (catalog.Member, bool) {
	v.mu.Lock()
	isSettled := !v.isolatedSince.IsZero() && time.Since(v.isolatedSince) >= settleAfter
	v.mu.Unlock()
	if !isSettled {
		return catalog.Member{}, false
	}
	for _, m := range v.members.Others() {
		if v.announces(m.ID, gossip.Connected) {
			return m, true
		}
	}
	return catalog.Member{}, false
}

func (v *View) noteIsolation(voters []catalog.NodeID) {
	isIsolated := v.Isolated(voters)
	v.mu.Lock()
	defer v.mu.Unlock()
	if !isIsolated {
		v.isolatedSince = time.Time{}
	} else if v.isolatedSince.IsZero() {
		v.isolatedSince = time.Now()
	}
}

// link returns a copy of the state of a member. It is the zero value for this node and for unknown ones.
func (v *View) link(id catalog.NodeID) *link {
	v.mu.Lock()
	defer v.mu.Unlock()
	var copied link
	if l := v.links[id]; l != nil {
		copied = *l
	}
	return &copied
}

// isCutOffFrom reports whether the member of a link can't reach this node.
func (v *View) isCutOffFrom(l *link) bool {
	_, complains := l.unreachable[v.self]
	return complains && l.reported.Sub(l.heard) >= silentAfter
}

// announces reports whether gossip shows a member as running, and with a flag.
func (v *View) announces(id catalog.NodeID, flag gossip.Flags) bool {
	p, seen := v.members.Gossip(id)
	return seen && p.Flags&flag != 0 && v.members.Alive(id)
}

// gossipedAddr returns the peer address that gossip shows for a member. It is empty until gossip has seen the member.
func (v *View) gossipedAddr(id catalog.NodeID) string {
	p, _ := v.members.Gossip(id)
	return p.PeerAddr
}

// report returns this node's observations. The caller holds v.mu.
func (v *View) report() peerapi.Ping {
	p := peerapi.Ping{
		Node: v.self, UnreachableMS: map[catalog.NodeID]int64{},
		SyncMicros: v.disk.syncTime.Microseconds(), HandOverPauseMS: max(0, time.Until(v.disk.pausedUntil).Milliseconds()),
	}
	for id, l := range v.links {
		if l.isSuspect() {
			p.UnreachableMS[id] = time.Since(l.failing).Milliseconds()
		}
	}
	return p
}

// recordReport stores the observations of a member. This node doesn't adopt its suspicions, but tests them. The caller holds v.mu.
func (v *View) recordReport(l *link, p peerapi.Ping) {
	l.reported, l.syncTime = time.Now(), time.Duration(p.SyncMicros)*time.Microsecond
	l.unreachable = map[catalog.NodeID]time.Duration{} // a new map, because copies of the link share the old one
	for id, ms := range p.UnreachableMS {
		other := v.links[id]
		if other != nil {
			other.doubted = true
		}
		if other != nil || id == v.self {
			l.unreachable[id] = time.Duration(ms) * time.Millisecond
		}
	}
	v.disk.adoptPause(time.Duration(p.HandOverPauseMS) * time.Millisecond)
}

func count(ids []catalog.NodeID, matches func(catalog.NodeID) bool) (n int) {
	for _, id := range ids {
		if matches(id) {
			n++
		}
	}
	return n
}
