package report

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/cluster/members"
)

const (
	reachTimeout  = 3 * time.Second
	reachParallel = 48
)

// CheckNode describes the disk of this node, and checks whether it can connect to each port of the named members. This takes
// a few seconds if a member cannot be reached.
func (r *Reporter) CheckNode(ctx context.Context, ask []catalog.NodeID) (peerapi.Check, error) {
	out := peerapi.Check{SyncMS: r.cfg.Disk.Status().SyncMS, Reaches: map[string]string{}, LocalPorts: r.cfg.LocalPorts}
	// A new client opens new connections. Existing connections would work even if a firewall blocks the port.
	fresh := r.cfg.Peers.Fresh()
	defer fresh.Close()
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(reachParallel)
	try := func(port string, id catalog.NodeID, f func(context.Context) error) {
		g.Go(func() error {
			tctx, cancel := context.WithTimeout(ctx, reachTimeout)
			defer cancel()
			text := ""
			if err := f(tctx); err != nil {
				text = err.Error()
			}
			mu.Lock()
			defer mu.Unlock()
			out.Reaches[peerapi.ReachKey(port, id)] = text
			return nil
		})
	}
	for _, id := range ask {
		m, err := r.fsm.Member(id)
		if err != nil || id == r.self {
			continue
		}
		gossipAddr := r.members.GossipAddr(m)
		try(peerapi.PortPeer, id, func(ctx context.Context) error {
			st, err := fresh.Status(ctx, r.members.AddrOf(m))
			if err == nil && st.ID != m.ID {
				err = fmt.Errorf("node %s responded instead", st.ID)
			}
			return err
		})
		try(peerapi.PortGossipTCP, id, func(ctx context.Context) error { return r.cfg.Gossip.ReachTCP(ctx, gossipAddr) })
		try(peerapi.PortGossipUDP, id, func(ctx context.Context) error { return r.cfg.Gossip.ReachUDP(ctx, id, gossipAddr) })
	}
	if slices.Contains(ask, r.self) {
		out.ForeignSeeds = r.foreignSeeds(ctx)
	}
	err := g.Wait()
	out.NowMS = fault.Now().UnixMilli()
	return out, err
}

// askChecks makes each member that has answered check its connections to the others.
func (r *Reporter) askChecks(ctx context.Context, views []memberView) map[catalog.NodeID]memberCheck {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	var all []catalog.NodeID
	var asked []catalog.Member
	for _, v := range views {
		all = append(all, v.member.ID)
		if v.answered {
			asked = append(asked, v.member)
		}
	}
	checks := map[catalog.NodeID]memberCheck{}
	for a := range members.Ask(ctx, asked, func(ctx context.Context, m catalog.Member) (peerapi.Check, error) {
		if m.ID == r.self {
			return r.CheckNode(ctx, all)
		}
		return r.cfg.Peers.Check(ctx, r.members.AddrOf(m), all)
	}) {
		checks[a.Member.ID] = memberCheck{a.Value, a.Err}
	}
	return checks
}

// checkTimeout is how long one member may take for its checks.
const checkTimeout = 15 * time.Second

// A memberCheck is the result of the check on one member, or the error that prevented it.
type memberCheck struct {
	peerapi.Check
	err error
}
