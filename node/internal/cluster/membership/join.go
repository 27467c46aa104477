package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/quietlog"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/fanout"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/upgrade"
	"symkeep/raftfsm"
)

const (
	memberPoll    = 500 * time.Millisecond // between two checks of the membership
	refusedPoll   = time.Second            // between two attempts to join after a refusal, because its cause may disappear
	configTimeout = 10 * time.Second       // for one change of the Raft configuration
	firstContact  = 5 * time.Second        // for gossip to find a member after the start
	maxContacts   = 2                      // members that get a join request in one attempt
)

var errNoContact = errmsg.Errorf(catalog.ErrUnavailable, "gossip has not found a member")

// Run makes this node a member, and updates its row in the member table when its addresses change, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	log, started := quietlog.Omit(s.log), time.Now()
	for {
		err := s.requestMembership(ctx)
		if errors.Is(err, errNoContact) && time.Since(started) < firstContact {
			err = nil
		}
		isCopy := errors.Is(err, api.ErrElsewhere) // if two nodes vote with the same id, there could be two leaders
		if isCopy || errors.Is(err, upgrade.ErrMixing) {
			s.cfg.Fail(err)
			return nil
		}
		wait := memberPoll
		if errors.Is(err, catalog.ErrConflict) {
			wait = refusedPoll
		}
		if err != nil && ctx.Err() == nil {
			log.Warn("not a member yet", "err", err)
			if errors.Is(err, catalog.ErrConflict) {
				s.setRefused(err)
			}
		} else {
			s.setRefused(nil)
		}
		if !sleep.For(ctx, wait) {
			return nil
		}
	}
}

// requestMembership asks the members to admit this node, or to record its new addresses. If its row is up to date, it checks that the
// node is still a member.
func (s *Service) requestMembership(ctx context.Context) error {
	if s.leaving.Load() {
		return nil
	}
	if r := s.leader.Raft(); r != nil {
		row, err := s.fsm.Member(s.self)
		if err == nil && sameMember(row, s.Self()) {
			return s.checkStillMember(ctx)
		}
		if r.State() == raft.Leader {
			_, err := s.AdmitMember(ctx, peerapi.JoinRequest{Member: s.Self(), Feature: raftfsm.MaxFeature})
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, configTimeout)
	defer cancel()
	// This client is new, because connections that s.peers opened without a cluster id can only be used to join.
	asker := s.peers.Fresh()
	defer asker.Close()
	var errs []error
	for _, p := range s.contacts() {
		addr := peerapi.AddrOf(p.NodeID, p.PeerAddr)
		if s.cfg.ClusterID() == "" {
			if err := upgrade.CheckCluster(ctx, asker, addr, s.self); err != nil {
				return err
			}
		}
		r, err := asker.Join(ctx, addr, peerapi.JoinRequest{Member: s.Self(), Fresh: s.cfg.ClusterID() == "", Feature: raftfsm.MaxFeature})
		if err != nil {
			errs = append(errs, fmt.Errorf("member %s: %w", p.Name, err))
			continue
		}
		if s.cfg.ClusterID() == "" {
			if err := s.adoptKeys(r.Keys); err != nil {
				return err
			}
		}
		return s.cfg.EnterCluster(r.ClusterID)
	}
	if len(errs) == 0 && s.leader.Raft() == nil && len(s.Seeds()) > 0 {
		if err := s.gossip.JoinError(); err != nil {
			return errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
		}
		return errmsg.Errorf(errNoContact, "no member of a cluster has responded at %s", strings.Join(s.Seeds(), ", "))
	}
	return errors.Join(errs...)
}

// contacts returns the members to send a join request to. They all forward it to the leader, so a few are enough.
func (s *Service) contacts() []gossip.Peer {
	running := slices.DeleteFunc(s.gossip.Peers(), func(p gossip.Peer) bool { return p.Joiner() || p.State != gossip.Alive })
	return fanout.Sample(running, maxContacts)
}

// removedAfter is how long this node knows no leader before it asks whether it is still a member. The cluster does not
// notify a node that it removes.
const removedAfter = 4 * leader.HeartbeatTimeout

// checkStillMember returns an error that wraps catalog.ErrConflict if this node was removed from the cluster.
func (s *Service) checkStillMember(ctx context.Context) error {
	if time.Since(s.leader.LastKnown()) < removedAfter {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, configTimeout)
	defer cancel()
	for _, p := range s.contacts() {
		_, err := s.peers.Join(ctx, peerapi.AddrOf(p.NodeID, p.PeerAddr), peerapi.JoinRequest{Member: s.Self(), Feature: raftfsm.MaxFeature})
		if errors.Is(err, catalog.ErrConflict) {
			return fmt.Errorf("member %s: %w", p.Name, err)
		}
	}
	return nil // this node is still a member, or no member could answer
}

func sameMember(a, b catalog.Member) bool {
	return a.Name == b.Name && a.PeerAddr == b.PeerAddr && a.HTTPAddr == b.HTTPAddr &&
		a.GossipAddr == b.GossipAddr && a.Zone == b.Zone && a.Version == b.Version
}

// AdmitMember admits a node as a member without a vote, or records the new addresses of a member. Any member accepts the
// request, and forwards it to the leader.
func (s *Service) AdmitMember(ctx context.Context, req peerapi.JoinRequest) (out peerapi.JoinResponse, err error) {
	if err := checkMember(req.Member); err != nil {
		return out, err
	}
	err = s.leader.AskOnce(ctx, configTimeout, func() (err error) {
		out, err = s.admitHere(ctx, req)
		return err
	}, func(ctx context.Context, addr string) (err error) {
		if req.Forwarded {
			return errmsg.Errorf(api.ErrNotLeader, "node %s is not the leader", s.name)
		}
		req.Forwarded = true
		out, err = s.peers.Join(ctx, addr, req)
		return err
	})
	if req.Fresh && errors.Is(err, leader.ErrNoLeader) {
		err = s.explainNoLeader(err)
	}
	return out, err
}

// admitHere is AdmitMember on the leader.
func (s *Service) admitHere(ctx context.Context, req peerapi.JoinRequest) (peerapi.JoinResponse, error) {
	m := req.Member
	r, err := s.leader.Ready()
	if err := cmp.Or(err, s.cfg.Unconfirmed()); err != nil {
		return peerapi.JoinResponse{}, err
	}
	s.changing.lock() // one change of the membership at a time
	defer s.changing.unlock()
	if _, err := s.fsm.Member(m.ID); err != nil && !req.Fresh {
		return peerapi.JoinResponse{}, errmsg.New(catalog.ErrConflict, remedy.Say("start it with an empty data directory"),
			"node %s (%s) is no longer a member, because it left or was removed", m.Name, m.ID)
	}
	if have := req.Feature; have < s.fsm.FeatureLevel() { // package upgrade reads the level from this message
		// Nodes of other versions read this text; see catalog.LevelInRefusal.
		return peerapi.JoinResponse{}, errmsg.Errorf(catalog.ErrConflict, "node %s runs version %s, which only supports feature levels up to %d, but the cluster uses %d: start it with the same version as the other members",
			m.Name, m.Version, have, s.fsm.FeatureLevel())
	}
	if err := s.admit(ctx, r, m); err != nil {
		return peerapi.JoinResponse{}, err
	}
	out := peerapi.JoinResponse{ClusterID: s.cfg.ClusterID(), Leader: s.self, Peers: s.members.All()}
	if req.Fresh {
		out.Keys = s.keys.Ring().Secret()
	}
	return out, nil
}

func checkMember(m catalog.Member) error {
	for what, value := range map[string]string{"id": string(m.ID), "name": m.Name, "peer address": m.PeerAddr, "http address": m.HTTPAddr, "gossip address": m.GossipAddr} {
		if value == "" || len(value) > 128 {
			return errmsg.Errorf(catalog.ErrInvalid, "member %q: %s %.40q, expected 1 to 128 bytes", m.Name, what, value)
		}
	}
	return nil
}

// admit changes the member table and then the configuration of Raft. The caller has locked changing, and this node leads.
func (s *Service) admit(ctx context.Context, r *raft.Raft, m catalog.Member) error {
	if old, err := s.fsm.Member(m.ID); err == nil {
		if sameMember(old, m) {
			return s.updateServers(ctx, r)
		}
		if err := s.checkMoved(ctx, old, m); err != nil {
			return err
		}
	}
	replaces, err := s.replacedBy(ctx, m)
	if err != nil {
		return err
	}
	if err := s.checkAddress(m, replaces); err != nil {
		return err
	}
	if replaces != "" {
		if old, err := s.fsm.Member(replaces); err == nil && m.Zone == "" {
			m.Zone = old.Zone
		}
		s.log.Info("replacing a dead member of the same name", "node", m.Name, "peer", string(replaces), "by", string(m.ID))
		if err := s.removeServer(ctx, r, replaces); err != nil {
			return err
		}
	}
	if _, err := s.leader.Propose(ctx, raftfsm.PutMember{Member: m, Replaces: replaces}); err != nil {
		return err
	}
	fault.Point("member-added")
	return s.updateServers(ctx, r)
}

// CheckCopied returns an error that wraps api.ErrElsewhere if the data directory of this node is a copy, and the original
// node runs at another address.
func (s *Service) CheckCopied(ctx context.Context) error {
	row, err := s.fsm.Member(s.self)
	if err != nil {
		return nil // this node is not a member yet
	}
	return s.checkMoved(ctx, row, s.Self())
}

// checkMoved returns an error that wraps api.ErrElsewhere if a member seems to have moved, but still runs at its old
// address. Then one of the two nodes runs on a copy of the data directory of the other one. It is no error if the node at
// the old address reports the new address, because then both addresses lead to the same process.
func (s *Service) checkMoved(ctx context.Context, old, moved catalog.Member) error {
	if old.PeerAddr == moved.PeerAddr {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	st, err := s.peers.Status(ctx, peerapi.AddrOf(old.ID, old.PeerAddr)) // gossip may already have the new address
	if err != nil || st.ID != old.ID || st.PeerAddr != old.PeerAddr {
		return nil
	}
	return errmsg.Errorf(api.ErrElsewhere, "node %s at %s and node %s, which is running at %s, use copies of the same data directory", moved.Name, moved.PeerAddr, old.Name, old.PeerAddr)
}

// replacedBy returns the dead member that m replaces because it has the same name, or an empty id. It returns an error if a
// member with this name is alive, or if m is already a member.
func (s *Service) replacedBy(ctx context.Context, m catalog.Member) (catalog.NodeID, error) {
	_, err := s.fsm.Member(m.ID)
	member := err == nil
	for _, old := range s.members.All() {
		if old.Name != m.Name || old.ID == m.ID {
			continue
		}
		switch {
		case member || s.answers(ctx, old):
			return "", errmsg.New(catalog.ErrConflict, remedy.Say("start the node with a different --name"),
				"name %q belongs to member %s at %s, which is alive", m.Name, old.ID, old.PeerAddr)
		case s.members.Alive(old.ID):
			return "", errmsg.Errorf(catalog.ErrUnavailable, "name %q belongs to member %s, which is not responding but may still be alive; if it is dead, this node will replace it in a few seconds",
				m.Name, old.ID)
		}
		return old.ID, nil
	}
	return "", nil
}

// checkAddress returns an error if another member has the peer address, because Raft allows one server per address.
func (s *Service) checkAddress(m catalog.Member, replaces catalog.NodeID) error {
	for _, old := range s.members.All() {
		if old.PeerAddr == m.PeerAddr && old.ID != m.ID && old.ID != replaces {
			return errmsg.New(catalog.ErrConflict, remedy.Say("start the node with --name %s to replace this member, or remove the member first", old.Name),
				"peer address %s belongs to member %s (%s)", m.PeerAddr, old.Name, old.ID)
		}
	}
	return nil
}
