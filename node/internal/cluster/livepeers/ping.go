package livepeers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/fanout"
)

const (
	roundEvery    = 500 * time.Millisecond
	pingsPerRound = 4 // the same limit as in package fanout

	voterInterval    = 3 * time.Second  // between the leader and a voter
	nonvoterInterval = 10 * time.Second // between the leader and another member
	suspectInterval  = time.Second

	pingTimeout    = 2 * time.Second
	suspectTimeout = 5 * time.Second // longer, so that a member that is merely slow doesn't stay suspect
)

// Roles are the roles in this node's latest Raft configuration.
type Roles struct {
	Leader catalog.NodeID // empty if this node knows none
	Voters []catalog.NodeID
}

// A Config has the parts of the node that Run needs.
type Config struct {
	Ping    func(ctx context.Context, addr string, p peerapi.Ping) (peerapi.Ping, error)
	Gossips func(catalog.NodeID) bool // reports whether a member responds on its gossip port now
	Roles   func() Roles
	Logger  *slog.Logger
}

// Run pings the other members until ctx ends. The node must belong to a cluster.
func (v *View) Run(ctx context.Context, cfg Config) {
	var pinging sync.WaitGroup
	defer pinging.Wait()
	for sleep.For(ctx, roundEvery) {
		roles := cfg.Roles()
		v.noteIsolation(roles.Voters)
		for _, m := range v.startRound(v.running(roles), roles) {
			pinging.Go(func() { v.ping(ctx, cfg, m) })
		}
	}
}

// running returns the members that are worth a ping. The leader is running even if gossip disagrees, because its heartbeats arrive.
func (v *View) running(roles Roles) []catalog.Member {
	isDead := func(m catalog.Member) bool { return m.ID != roles.Leader && !v.members.Alive(m.ID) }
	return slices.DeleteFunc(v.members.Others(), isDead)
}

// startRound returns the members to ping now, and marks them. It forgets the dead, so that they return without a suspicion.
func (v *View) startRound(running []catalog.Member, roles Roles) (due []catalog.Member) {
	v.mu.Lock()
	defer v.mu.Unlock()
	maps.DeleteFunc(v.links, func(id catalog.NodeID, _ *link) bool {
		return !slices.ContainsFunc(running, func(m catalog.Member) bool { return m.ID == id })
	})
	for _, m := range running {
		if v.links[m.ID] == nil {
			v.links[m.ID] = &link{heard: time.Now()}
		}
	}
	for _, m := range running {
		if v.isDue(m.ID, roles) {
			due = append(due, m)
		}
	}
	slices.SortStableFunc(due, func(a, b catalog.Member) int { return v.links[a.ID].pinged.Compare(v.links[b.ID].pinged) })
	due = due[:min(len(due), pingsPerRound)]
	for _, m := range due {
		v.links[m.ID].pinging = true
	}
	return due
}

// isDue reports whether it is time to ping a member. The caller holds v.mu.
func (v *View) isDue(id catalog.NodeID, roles Roles) bool {
	l := v.links[id]
	since := time.Since(l.pinged)
	switch {
	case l.pinging:
		return false
	case l.isSuspect():
		return since >= suspectInterval
	case l.failures > 0:
		return true
	case (l.doubted || v.isCutOffFrom(l)) && since >= fanout.Interval(voterInterval, len(v.links)):
		return true
	case !v.pingsRegularly(id, roles):
		return false
	case slices.Contains(roles.Voters, id) && slices.Contains(roles.Voters, v.self):
		return since >= voterInterval
	}
	return since >= nonvoterInterval
}

// pingsRegularly reports whether this node pings a member without a doubt. A node that can't reach a leader pings all voters, to find
// out whether it is the one with the problem. The caller holds v.mu.
func (v *View) pingsRegularly(id catalog.NodeID, roles Roles) bool {
	if roles.Leader == v.self || roles.Leader == id {
		return true
	}
	leader := v.links[roles.Leader]
	reachesLeader := leader != nil && leader.failures == 0
	return !reachesLeader && slices.Contains(roles.Voters, id)
}

func (v *View) ping(ctx context.Context, cfg Config, m catalog.Member) {
	before := v.link(m.ID)
	timeout := pingTimeout
	if before.isSuspect() {
		timeout = suspectTimeout
	}
	v.mu.Lock()
	request := v.report()
	v.mu.Unlock()

	begun, addr := time.Now(), v.gossipedAddr(m.ID)
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := cfg.Ping(limited, v.members.AddrOf(m), request)
	switch {
	case ctx.Err() != nil:
		return
	case errors.Is(err, catalog.ErrNotFound): // the peer has responded, but does not list this node as a member
		response, err = peerapi.Ping{}, nil
	case err == nil && response.Node != m.ID:
		err = fmt.Errorf("node %s responded instead", response.Node)
	}
	isRunning := err != nil && cfg.Gossips(m.ID)
	v.recordPing(m.ID, addr, begun, response, err, isRunning)

	switch after := v.link(m.ID); {
	case after.isSuspect() && !before.isSuspect():
		cfg.Logger.Warn("member is not responding on its peer port", "peer", m.Name, "err", err)
	case before.isSuspect() && err == nil:
		cfg.Logger.Info("member is responding on its peer port again", "peer", m.Name)
	}
}

func (v *View) recordPing(id catalog.NodeID, addr string, begun time.Time, response peerapi.Ping, err error, isRunning bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	l := v.links[id]
	if l == nil || !l.pinging { // the member has died meanwhile
		return
	}
	l.pinging, l.pinged, l.doubted = false, time.Now(), false
	if err == nil {
		l.failures, l.outlivedFailure = 0, false
		v.recordReport(l, response)
		return
	}
	if l.failures == 0 {
		l.failing = begun
	}
	l.failures++
	l.failedAt = addr
	l.outlivedFailure = l.outlivedFailure || isRunning
	l.unreachable, l.syncTime = nil, 0
}
