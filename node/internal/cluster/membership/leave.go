package membership

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/leader"
	"symkeep/raftfsm"
)

// JoinCluster makes a running node without data join a cluster. The request has gossip addresses of members. JoinCluster
// returns when the node is a member.
func (s *Service) JoinCluster(ctx context.Context, r api.ClusterJoinRequest) error {
	if runtime.GOOS == "windows" {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("to create one, restore a backup of this node on Linux"),
			"multi-node clusters are not supported on Windows")
	}
	if s.leader.Raft() != nil {
		return errmsg.New(catalog.ErrConflict, remedy.Say("to join another one, start it with an empty data directory"),
			"node %s already belongs to cluster %s", s.name, s.cfg.ClusterID())
	}
	if len(r.Addrs) == 0 {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("specify a member's gossip address"), "no address to join")
	}
	s.mu.Lock()
	s.seeds = r.Addrs
	s.mu.Unlock()
	if _, err := s.gossip.Join(ctx, r.Addrs); err != nil {
		return errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
	}
	for {
		if row, err := s.fsm.Member(s.self); err == nil && row.ID == s.self {
			return nil
		}
		if err := s.Refused(); err != nil {
			return err
		}
		if !sleep.For(ctx, memberPoll/4) {
			return errmsg.Errorf(catalog.ErrUnavailable, "not a member yet, still trying")
		}
	}
}

// LeaveCluster removes this node from the cluster. The data directory stays as it is, but no node can join with it again.
func (s *Service) LeaveCluster(ctx context.Context) error {
	if s.leader.Raft() == nil {
		return leader.ErrNoCluster
	}
	if len(s.members.All()) == 1 {
		return errmsg.New(catalog.ErrConflict, remedy.Say("stop it instead"), "node %s is the only member", s.name)
	}
	m, err := s.fsm.Member(s.self)
	if err != nil {
		return err
	}
	if err := s.checkCopiesWithout(ctx, m); err != nil {
		return err
	}
	s.leaving.Store(true) // otherwise Run would ask the members to admit this node again
	if err := s.askToRemove(ctx, peerapi.Departure{Node: m.ID, UnlessNeeded: true}); err != nil {
		s.leaving.Store(false)
		return err
	}
	s.log.Info("left the cluster", "node", s.name)
	defer s.cfg.Finish() // nothing is left to do for this process
	return s.gossip.Leave(5 * time.Second)
}

// askToRemove asks the leader to remove a member. If the leader itself is to be removed, it hands leadership over first.
func (s *Service) askToRemove(ctx context.Context, d peerapi.Departure) error {
	return s.leader.Ask(ctx, "remove member "+string(d.Node), func() error { return s.MemberLeaves(ctx, d) },
		func(ctx context.Context, addr string) error { return s.AskRemoval(ctx, addr, d) })
}

// AskRemoval asks the leader at addr to remove a member. If this node is that member, the leader closes its connections
// after the removal, often before the answer has arrived. So this node sends the request again: to a former member, the
// leader answers that there is no such route.
func (s *Service) AskRemoval(ctx context.Context, addr string, d peerapi.Departure) error {
	err := s.peers.Leave(ctx, addr, d)
	if d.Node != s.self {
		return err
	}
	if errors.Is(err, catalog.ErrUnavailable) {
		err = s.peers.Leave(ctx, addr, d)
	}
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	return err
}

// RemoveMember removes a member. Unless the request has Force, a living member must have been drained, and a dead member
// must not have the last copy of a blob.
func (s *Service) RemoveMember(ctx context.Context, r api.NodeRequest) error {
	m, err := s.members.Named(r.Node)
	if err != nil {
		return err
	}
	if r.Force {
		return s.askToRemove(ctx, peerapi.Departure{Node: m.ID})
	}
	if err := s.checkRemovable(ctx, m); err != nil { // gives a useful error even if there is no leader
		return err
	}
	if err := s.leader.ConfirmApplied(ctx); err != nil {
		return err
	}
	if err := s.checkRemovable(ctx, m); err != nil {
		return err
	}
	return s.askToRemove(ctx, peerapi.Departure{Node: m.ID, UnlessNeeded: true})
}

// checkRemovable returns an error if blobs need a member, or if the member is alive and not draining.
func (s *Service) checkRemovable(ctx context.Context, m catalog.Member) error {
	if !s.members.Alive(m.ID) && !s.answers(ctx, m) {
		return s.checkLastCopies(ctx, m)
	}
	err := s.checkCopiesWithout(ctx, m)
	if err == nil && !m.Draining {
		err = errmsg.New(catalog.ErrConflict, remedy.Say("first run `symkeep cluster drain %s --wait`", m.Name), "member %s is alive, and has not been drained", m.Name)
	}
	return s.retriableIfSilent(ctx, m, err)
}

// retriableIfSilent returns the refusal to remove a member. If the member does not answer, it returns an error that wraps
// catalog.ErrUnavailable instead, because the member may count as dead in some seconds.
func (s *Service) retriableIfSilent(ctx context.Context, m catalog.Member, refusal error) error {
	if !errors.Is(refusal, catalog.ErrConflict) || m.ID == s.self || s.answers(ctx, m) {
		return refusal
	}
	return errmsg.New(catalog.ErrUnavailable, remedy.Say("try again in a few seconds"),
		"member %s is not responding but may still be alive, in which case it cannot be removed yet (%v)", m.Name, refusal)
}

// MemberLeaves removes a member from Raft and then from the member table. Errors wrap api.ErrNotLeader if this node does not
// lead. If this node itself is to be removed, it hands over leadership and returns the same error, so that the caller asks
// the next leader.
//
// The leader checks again that no blob needs the member, because two members that leave at the same time must not rely on
// each other's copies.
func (s *Service) MemberLeaves(ctx context.Context, d peerapi.Departure) error {
	r, err := s.leader.Ready()
	if err != nil {
		return err
	}
	if err := s.cfg.Unconfirmed(); err != nil {
		return err
	}
	s.changing.lock()
	defer s.changing.unlock()
	id := d.Node
	check := func() error {
		m, err := s.fsm.Member(id)
		if err != nil || !d.UnlessNeeded {
			return nil
		}
		return s.checkUnneeded(ctx, m)
	}
	if err := check(); err != nil {
		return err
	}
	if id == s.self {
		if err := s.ensureSuccessor(ctx, r); err != nil {
			return err
		}
		if err := s.GiveUpLeadership(ctx); err != nil {
			return err
		}
		return errmsg.Errorf(api.ErrNotLeader, "node %s has transferred leadership", s.name)
	}
	if _, err := s.fsm.Member(id); err != nil {
		return s.updateServers(ctx, r) // a repeated request
	}
	if err := s.removeServer(ctx, r, id); err != nil {
		return err
	}
	if err := check(); err != nil { // a package that was committed meanwhile may need the copies
		return err
	}
	_, err = s.leader.Propose(ctx, raftfsm.RemoveMember{ID: id})
	return err
}

// DrainMember marks a member as draining, so that its copies move to other members, or removes the mark.
func (s *Service) DrainMember(ctx context.Context, r api.NodeRequest) error {
	m, err := s.members.Named(r.Node)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(slices.Clone(s.members.All()), func(o catalog.Member) bool { return o.ID == m.ID })
	switch {
	case r.Undo:
	case len(others) == 0:
		return errmsg.New(catalog.ErrConflict, remedy.Say("first add another node"), "member %s is the only node that can store replicas", m.Name)
	case !slices.ContainsFunc(others, func(o catalog.Member) bool { return !o.Draining }):
		return errmsg.New(catalog.ErrConflict, remedy.Say("first run `symkeep cluster undrain %s`", others[0].Name),
			"member %s is the only node that can store replicas, because the others are draining", m.Name)
	}
	_, err = s.leader.Propose(ctx, raftfsm.SetDraining{Node: m.ID, Draining: !r.Undo})
	return err
}

// defaultMaintenance is the length of a maintenance if the request names none.
const defaultMaintenance = time.Hour

// MaintainMember begins the maintenance of a member, during which its copies are not replaced, or ends it.
func (s *Service) MaintainMember(ctx context.Context, r api.NodeRequest) error {
	m, err := s.members.Named(r.Node)
	if err != nil {
		return err
	}
	millis := r.For
	switch {
	case r.Undo:
		millis = 0
	case millis == 0:
		millis = defaultMaintenance.Milliseconds()
	case millis < 0 || millis > raftfsm.MaxMaintenance:
		return errmsg.Errorf(catalog.ErrInvalid, "member %s: a maintenance window of %s is out of range; the maximum is %s", m.Name, time.Duration(millis)*time.Millisecond,
			raftfsm.MaxMaintenance*time.Millisecond)
	}
	_, err = s.leader.Propose(ctx, raftfsm.SetMaintenance{Node: m.ID, Millis: millis})
	return err
}

// WasRemoved reports whether a node that presents itself as a member was removed from the cluster. If this node does not
// know the caller, the caller may have joined a moment ago. So a leader has to confirm that this node is up to date. Without
// a leader the cluster key is enough, because the caller may become the next leader.
func (s *Service) WasRemoved(ctx context.Context, id catalog.NodeID) bool {
	unknown := func() bool {
		_, err := s.fsm.Member(id)
		return err != nil
	}
	r := s.leader.Raft()
	if r == nil || len(s.members.All()) == 0 || !unknown() {
		return false
	}
	if _, leader := r.LeaderWithID(); leader == "" || leader == raft.ServerID(id) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return s.leader.ConfirmApplied(ctx) == nil && unknown()
}

// DisconnectRemoved closes the connections of nodes that were removed from the member table since before. It returns the
// present table.
func (s *Service) DisconnectRemoved(before []catalog.Member) []catalog.Member {
	table := s.members.All()
	in := func(ms []catalog.Member, id catalog.NodeID) bool {
		return slices.ContainsFunc(ms, func(m catalog.Member) bool { return m.ID == id })
	}
	s.keys.Dismiss(func(id catalog.NodeID) bool { return in(before, id) && !in(table, id) })
	return table
}
