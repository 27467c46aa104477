package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/fanout"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/cluster/membership"
)

// A peer opens several new connections to check this node, so the probe asks few peers at a time, and rarely asks one again.
const (
	reachTimeout  = 15 * time.Second // for a peer to try its connections
	reachParallel = 4
	reachValidFor = 5 * time.Minute
)

const reachAdvice = "if this persists, check --advertise and the firewall"

// A reach records that a peer has connected to this node.
type reach struct {
	announced peerapi.ReachRequest
	at        time.Time
}

// findResponding divides the other members by whether they respond to this node.
func (p *Probe) findResponding(ctx context.Context) (responding, silent []catalog.Member) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	for a := range members.Ask(ctx, p.cfg.Members.Others(), p.cfg.Members.AwaitStatus) {
		if a.Err == nil {
			responding = append(responding, a.Member)
		} else {
			silent = append(silent, a.Member)
		}
	}
	return responding, silent
}

// checkPeers returns an error unless this node and every running member can reach each other. A member that nobody reaches is down,
// and doesn't count.
func (p *Probe) checkPeers(ctx context.Context, responding, silent []catalog.Member) error {
	if len(responding) == 0 && len(silent) > 0 && !p.cfg.Leader.Leads() {
		return errors.New("no other member is responding")
	}
	if err := p.checkConnections(ctx, responding, silent); err != nil {
		return errmsg.Advise(err, remedy.Say(reachAdvice))
	}
	return nil
}

func (p *Probe) checkConnections(ctx context.Context, responding, silent []catalog.Member) error {
	for _, m := range responding {
		if !p.cfg.Members.Alive(m.ID) { // its blobs would count as lost
			return fmt.Errorf("%s is responding, but gossip still reports it as dead", m.Name)
		}
	}
	for _, m := range silent {
		delete(p.reachedBy, m.ID)
	}
	announced := peerapi.ReachRequest{Node: p.cfg.Self, PeerAddr: p.cfg.Gossip.Self().PeerAddr, GossipAddr: p.cfg.Gossip.Addr()}
	hasReached := func(m catalog.Member) bool {
		last := p.reachedBy[m.ID]
		return last.announced == announced && time.Since(last.at) < reachValidFor
	}
	ask := func(ctx context.Context, m catalog.Member) (struct{}, error) {
		return struct{}{}, p.checkPeer(ctx, m, announced)
	}
	for some := range slices.Chunk(slices.DeleteFunc(slices.Clone(responding), hasReached), reachParallel) {
		var failure error
		for a := range members.Ask(ctx, some, ask) {
			if a.Err == nil {
				p.reachedBy[a.Member.ID] = reach{announced, time.Now()}
			}
			failure = cmp.Or(failure, a.Err)
		}
		if failure != nil {
			return failure
		}
	}
	return p.checkSilent(ctx, fanout.Sample(responding, reachParallel), silent)
}

// checkSilent returns an error if one of the witnesses can reach a member that doesn't respond to this node.
func (p *Probe) checkSilent(ctx context.Context, witnesses, silent []catalog.Member) error {
	if len(silent) == 0 {
		return nil
	}
	var targets []catalog.NodeID
	for _, m := range silent {
		targets = append(targets, m.ID)
	}
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	ask := func(ctx context.Context, m catalog.Member) (peerapi.Check, error) {
		return p.cfg.Peers.Check(ctx, p.cfg.Members.AddrOf(m), targets)
	}
	for a := range members.Ask(ctx, witnesses, ask) {
		if a.Err != nil {
			return fmt.Errorf("%s did not check its connections: %v", a.Member.Name, a.Err)
		}
		for _, m := range silent {
			if a.Value.ReachError(peerapi.PortPeer, m.ID) == nil {
				return fmt.Errorf("this node cannot reach %s, although %s can", m.Name, a.Member.Name)
			}
		}
	}
	return nil
}

// checkPeer has one member connect to this node, both at the addresses that this node announces and at those that the member knows.
// They differ until the member has learned of a change.
func (p *Probe) checkPeer(ctx context.Context, peer catalog.Member, announced peerapi.ReachRequest) error {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	addr := p.cfg.Members.AddrOf(peer)
	if err := p.cfg.Peers.Reach(ctx, addr, announced); err != nil {
		return fmt.Errorf("%s cannot reach this node: %v", peer.Name, err)
	}

	check, err := p.cfg.Peers.Check(ctx, addr, []catalog.NodeID{p.cfg.Self})
	if err != nil {
		return fmt.Errorf("%s did not check its connections: %v", peer.Name, err)
	}
	for _, port := range []string{peerapi.PortPeer, peerapi.PortGossipTCP} {
		if err := check.ReachError(port, p.cfg.Self); err != nil {
			return fmt.Errorf("%s cannot reach this node's %s port: %v", peer.Name, port, err)
		}
	}
	return nil
}

// Reach is the other end of peerapi.Client.Reach.
func (p *Probe) Reach(ctx context.Context, r peerapi.ReachRequest) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	fresh := p.cfg.Peers.Fresh()
	defer fresh.Close()
	status, err := fresh.Status(ctx, peerapi.AddrOf(r.Node, r.PeerAddr))
	if err == nil && status.ID != r.Node {
		err = fmt.Errorf("node %s responded instead", status.Name)
	}
	if err != nil {
		return errmsg.Errorf(catalog.ErrConflict, "peer address %s: %v", r.PeerAddr, err)
	}
	if err := p.cfg.Gossip.ReachTCP(ctx, r.GossipAddr); err != nil {
		return errmsg.Errorf(catalog.ErrConflict, "%v", err)
	}
	if !p.cfg.Members.Alive(r.Node) {
		return errmsg.Errorf(catalog.ErrConflict, "gossip still reports it as dead")
	}
	return nil
}

// checkQuorum returns an error unless a majority of the voters responds, and this node has the vote that it is due. A node that
// replaces a voter joins without a vote.
func (p *Probe) checkQuorum(responding []catalog.Member) error {
	self, err := p.cfg.Members.Named(string(p.cfg.Self))
	if err != nil {
		return errors.New("this node has not received the member list yet")
	}
	voters := p.cfg.Leader.Voters()
	running, candidates := 0, 0
	for _, m := range append([]catalog.Member{self}, responding...) {
		switch {
		case slices.Contains(voters, m.ID):
			running++
		case !m.Draining:
			candidates++
		}
	}
	if majority := len(voters)/2 + 1; running < majority {
		return fmt.Errorf("%d of %d voters are responding, but %d are needed", running, len(voters), majority)
	}
	isCandidate := !slices.Contains(voters, self.ID) && !self.Draining
	if target := membership.TargetVoters(len(voters) + candidates); isCandidate && len(voters) < target {
		return fmt.Errorf("the cluster has %d of %d voters, waiting for this node to become one", len(voters), target)
	}
	return nil
}
