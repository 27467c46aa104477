// Package founding creates a cluster, and notices if one was created by mistake.
//
// A new cluster has a single member, so it would acknowledge pushes with one replica. With --bootstrap-expect, it therefore accepts none
// until the expected nodes have joined. The founder records this state in its data directory, and announces it through gossip. It is
// not in the catalog, because a restored catalog keeps the feature level of its backup.
package founding

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/gossip/bootstrap"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
)

const foundingPoll = 250 * time.Millisecond

// A Config has the settings and the parts of the node that a Service needs.
type Config struct {
	Identity         *datadir.Identity
	Name             string
	PeerAddr         string
	DataDir, RaftDir string
	Started          time.Time // of the node
	NewCluster       bool      // the operator has asked for a new cluster
	Bootstrap        bootstrap.Settings
	MustBeEmpty      []string // gossip addresses of further nodes that must have no cluster

	Catalog *raftfsm.FSM
	Members *members.Directory
	Gossip  *gossip.Gossip
	Logger  *slog.Logger

	ClusterID  func() catalog.ClusterID
	SetCluster func(catalog.ClusterID) error // records the cluster in the data directory
	Enter      func(catalog.ClusterID) error // starts Raft
	Fail       func(error)                   // stops the node
	Stopping   func() error                  // returns the error because of which the node is stopping, or nil
}

// A Service is safe for concurrent use.
type Service struct {
	cfg      Config
	election *bootstrap.Election
	foreign  foreignCalls
}

// New returns the service of a node.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	s.election = bootstrap.New(bootstrap.Config{
		Others: cfg.MustBeEmpty, Gossip: cfg.Gossip, Logger: cfg.Logger,
		Called: func() bool { return s.foreign.lately(time.Now()) },
	})
	return s
}

// Found creates a cluster with this node as its first voter. If the process dies on the way, the next start completes it.
func (s *Service) Found() error {
	id, err := s.cfg.Identity.BeginFounding()
	if err != nil {
		return err
	}
	if err := s.cfg.SetCluster(id); err != nil {
		return err
	}
	s.cfg.Logger.Info("creating a cluster", "node", s.cfg.Name)
	if err := s.Resume(); err != nil {
		return err
	}
	return s.cfg.Enter(id)
}

// Resume begins the Raft log if this node is founding its cluster. That completes the cluster unless more nodes are expected.
func (s *Service) Resume() error {
	founding, err := s.cfg.Identity.IsFounding()
	if err != nil || !founding {
		return err
	}
	if err := raftstore.Create(s.cfg.RaftDir, s.cfg.Logger); err != nil {
		return err
	}
	if err := raftstore.Bootstrap(s.cfg.RaftDir, raftstore.Voter(s.cfg.Identity.Node, s.cfg.PeerAddr), s.cfg.Logger); err != nil {
		return err
	}
	if s.cfg.Bootstrap.Expect > 1 {
		return nil
	}
	return s.endFounding()
}

// RunCompletion completes the cluster that this node has created, once the expected nodes have joined it.
func (s *Service) RunCompletion(ctx context.Context) error {
	if !awaitsNodes(s.cfg.Gossip.Self()) {
		return nil
	}
	s.cfg.Logger.Info("pushes are rejected until the expected nodes have joined", "expected", s.cfg.Bootstrap.Expect)
	for sleep.For(ctx, foundingPoll) {
		if s.cfg.Catalog.MemberCount() >= s.cfg.Bootstrap.Expect && s.countWorkingMembers(ctx) >= s.cfg.Bootstrap.Expect {
			s.cfg.Logger.Info("the expected nodes have joined", "expected", s.cfg.Bootstrap.Expect)
			return s.endFounding()
		}
	}
	return nil
}

// countWorkingMembers counts this node and the members that it can reach and that receive the Raft log. A node can become a member
// although its own peer port is blocked.
func (s *Service) countWorkingMembers(ctx context.Context) int {
	working := 1
	for a := range members.Ask(ctx, s.cfg.Members.Others(), s.cfg.Members.Status) {
		if a.Err == nil && a.Value.AppliedIndex > 0 {
			working++
		}
	}
	return working
}

func (s *Service) endFounding() error {
	if err := s.cfg.Identity.EndFounding(); err != nil {
		return err
	}
	return s.cfg.Gossip.SetMeta(func(m *gossip.Meta) { m.Bootstrap = gossip.Bootstrap{} })
}

// awaitsNodes reports whether a node has created a cluster, and is waiting for the expected nodes.
func awaitsNodes(m gossip.Meta) bool { return m.ClusterID != "" && m.Bootstrap.Expect > 0 }

// Incomplete returns an error until the expected nodes have first joined a new cluster.
func (s *Service) Incomplete() error {
	nodes := []gossip.Meta{s.cfg.Gossip.Self()}
	for _, p := range s.cfg.Gossip.Peers() {
		if p.State == gossip.Alive || p.State == gossip.Suspect { // a dead founder's announcement may be outdated
			nodes = append(nodes, p.Meta)
		}
	}
	for _, founder := range nodes {
		if awaitsNodes(founder) {
			return fmt.Errorf("the new cluster accepts no pushes until the %d nodes that --bootstrap-expect requires have joined, and node %s can reach their peer ports",
				founder.Bootstrap.Expect, founder.Name)
		}
	}
	return nil
}

// RefusesPushes is Incomplete for a client, which should try again.
func (s *Service) RefusesPushes() error {
	if err := s.Incomplete(); err != nil {
		return errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
	}
	return nil
}
