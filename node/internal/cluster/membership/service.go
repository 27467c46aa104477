// Package membership changes the members of the cluster: nodes join, leave, are drained and get a vote. It also chooses the
// next leader, and changes the layout of copies, the feature level and the cluster key.
//
// The leader makes all these changes, one at a time. If the member table in the catalog and the configuration of Raft
// differ, it changes the configuration to match the table. Package node/internal/cluster/members says which members are alive.
package membership

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/raftfsm"
)

// A Config has the parts and settings of the node that a Service needs.
type Config struct {
	Self    catalog.Member // as configured; Zone is empty if the member stays in its present zone, and NoZone if it leaves it
	Join    []string       // gossip addresses of members
	DataDir string
	Catalog *raftfsm.FSM
	Members *members.Directory
	Leader  *leader.Link
	Gossip  *gossip.Gossip
	Peers   *peerapi.Client
	Keys    *nodeauth.Keys
	Logger  *slog.Logger

	LeaseTime    time.Duration                 // a member that receives no commits for this time sends no 404 any more
	ClusterID    func() catalog.ClusterID      // returns the cluster of this node, empty before it is in one
	EnterCluster func(catalog.ClusterID) error // makes this node part of a cluster
	Unconfirmed  func() error                  // returns why this node cannot change the membership now although it leads, or nil
	Fail         func(error)                   // stops the node because of an error
	Finish       func()                        // stops the node after it left the cluster
}

// NoZone is the zone in Config.Self of a member that leaves its zone.
const NoZone = "-"

// A Service changes the membership. It is safe for concurrent use.
type Service struct {
	cfg     Config
	self    catalog.NodeID
	name    string
	fsm     *raftfsm.FSM
	members *members.Directory
	leader  *leader.Link
	gossip  *gossip.Gossip
	peers   *peerapi.Client
	keys    *nodeauth.Keys
	log     *slog.Logger

	changing turn // one change of the membership at a time
	leaving  atomic.Bool
	drains   drainTable

	keysMu   sync.Mutex // one change of the cluster key at a time
	keysStep time.Time  // when this process last changed it

	mu      sync.Mutex
	seeds   []string // gossip addresses given by JoinCluster
	refused error
}

// A turn is a lock that its holder keeps during calls to other nodes. It is a channel with room for one value, because a
// goroutine that waits for a sync.Mutex stops the virtual time of tests.
type turn chan struct{}

func (t turn) lock()   { t <- struct{}{} }
func (t turn) unlock() { <-t }

// New returns the Service of a node. Call Run.
func New(cfg Config) *Service {
	return &Service{
		cfg: cfg, self: cfg.Self.ID, name: cfg.Self.Name, fsm: cfg.Catalog, members: cfg.Members, leader: cfg.Leader,
		gossip: cfg.Gossip, peers: cfg.Peers, keys: cfg.Keys, log: cfg.Logger, changing: make(turn, 1),
	}
}

// Self returns the row that this node should have in the member table. If no zone is configured, the member stays in its
// present zone, because another zone would move copies.
func (s *Service) Self() catalog.Member {
	m := s.cfg.Self
	m.GossipAddr, m.JoinedAt = s.gossip.Addr(), fault.Now().UTC()
	switch m.Zone {
	case "":
		row, _ := s.fsm.Member(s.self)
		m.Zone = row.Zone
	case NoZone:
		m.Zone = ""
	}
	return m
}

// Leaving reports whether this node is leaving the cluster or has left it.
func (s *Service) Leaving() bool { return s.leaving.Load() }

// Refused returns why the other members refuse this node, or nil.
func (s *Service) Refused() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refused
}

func (s *Service) setRefused(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused = err
}

// Seeds returns the gossip addresses at which members may answer: the configured addresses, the addresses given to
// JoinCluster, and those in the member table. A dead member may have got a new address, so Seeds also combines the host of
// its peer address with its gossip port.
func (s *Service) Seeds() []string {
	s.mu.Lock()
	addrs := slices.Concat(s.cfg.Join, s.seeds)
	s.mu.Unlock()
	for _, m := range s.members.Others() {
		addrs = append(addrs, m.GossipAddr)
		host, _, _ := net.SplitHostPort(m.PeerAddr)
		if _, port, err := net.SplitHostPort(m.GossipAddr); err == nil && !s.members.Alive(m.ID) {
			addrs = append(addrs, net.JoinHostPort(host, port))
		}
	}
	return addrs
}

// unreachable is an address that cannot be dialled.
const unreachable = "no longer a member"

// ServerAddr implements raft.ServerAddressProvider. It returns present addresses, so that Raft can still reach a majority
// after all addresses have changed. Raft continues to send to a removed server for some time. The node that replaced it may
// listen at the same address, and must not receive these logs and snapshots, so removed servers get an address that cannot
// be dialled. If this node knows no member yet, Raft uses the address in its own configuration.
func (s *Service) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if addr := s.members.PeerAddr(catalog.NodeID(id)); addr != "" {
		return raft.ServerAddress(addr), nil
	}
	if len(s.members.All()) > 0 {
		return unreachable, nil
	}
	return "", errmsg.Errorf(catalog.ErrNotFound, "node %s: no address known", id)
}

// answers reports whether a member answers now. Gossip may report a member as dead only because its gossip port is blocked.
func (s *Service) answers(ctx context.Context, m catalog.Member) bool {
	_, err := s.members.Status(ctx, m)
	return err == nil
}
