// Package gossip tells which nodes are reachable now and at which addresses. It
// is the only package that imports hashicorp/memberlist.
//
// What it says is a hint: membership is decided by the committed member table,
// never here. Nodes of another cluster are refused; a node without a cluster id
// is a joiner, is shown and counts for nothing.
//
// memberlist forgets a dead node after half a minute and never reconnects two
// halves of a healed partition, so this package remembers the dead for status and
// Run rejoins whoever is missing. All methods are safe for concurrent use; none
// blocks but Join, Leave and Run.
package gossip

import (
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// Config of a Gossip.
type Config struct {
	// Self is what this node says of itself. NodeID is required; ClusterID is
	// empty until the node has joined a cluster.
	Self Meta
	// BindAddr is the host:port to listen on, TCP and UDP. Port 0 picks one.
	BindAddr string
	// Advertise is the address others reach this node at. Its IP is required when
	// BindAddr is a wildcard. Port 0 stands for the one of BindAddr.
	Advertise netip.AddrPort
	// Seeds are gossip addresses of members, host:port, as given to --join.
	Seeds []string
	// Known returns the gossip addresses of the committed members. It is called
	// from Run and may be nil.
	Known func() []string
	// RejoinEvery is the interval of the rejoin loop; 0 means 15 s.
	RejoinEvery time.Duration
	// ProbeInterval is the interval of failure detection; 0 means 1 s. A silent
	// node is dead after 4 to 8 of them, and the time to notice.
	ProbeInterval time.Duration
	// Keys authenticate nodes to each other and encrypt what they say; nil stands for neither.
	Keys *nodeauth.Keys
	// Logger receives memberlist's own lines too, at debug and warn.
	Logger *slog.Logger
	// Now is the clock of LastSeen; nil means time.Now.
	Now func() time.Time
	// Listen opens the sockets at an address; nil means those of the operating system.
	Listen func(addr string) (Sockets, error)
}

// A Gossip is this node's view of who is reachable.
type Gossip struct {
	cfg   Config
	log   *slog.Logger
	table *table
	kick  chan struct{} // the meta changed

	current atomic.Pointer[instance]

	locked chan struct{} // see lock
	closed bool

	unjoined atomic.Pointer[error] // why the newest attempt of Run to join reached nobody
}

// An instance is a running memberlist. It cannot change its address: Readdress replaces it.
type instance struct {
	*memberlist.Memberlist
	cfg   *memberlist.Config
	addr  string // as advertised
	start time.Time
}

func newInstance(mc *memberlist.Config) (*instance, error) {
	list, err := memberlist.Create(mc)
	if err != nil {
		return nil, err
	}
	return &instance{list, mc, list.LocalNode().Address(), time.Now()}, nil
}

// New listens and starts answering. Call Run, which also stops it; Close stops a
// Gossip that was never run.
func New(cfg Config) (*Gossip, error) {
	if cfg.RejoinEvery <= 0 {
		cfg.RejoinEvery = 15 * time.Second
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg.Self.Flags &^= Leaving
	encoded, err := cfg.Self.Encode()
	if err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	g := &Gossip{cfg: cfg, log: cfg.Logger, kick: make(chan struct{}, 1), locked: make(chan struct{}, 1)}
	g.table = newTable(cfg.Self, encoded, cfg.Now)
	mc, err := memberlistConfig(cfg, g.table)
	if err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	if err = listen(mc, cfg); err != nil {
		return nil, fmt.Errorf("gossip on %s: %w", cfg.BindAddr, err)
	}
	list, err := newInstance(mc)
	if err != nil {
		return nil, fmt.Errorf("gossip on %s: %w", cfg.BindAddr, errors.Join(err, mc.Transport.Shutdown()))
	}
	g.current.Store(list)
	return g, nil
}

func memberlistConfig(cfg Config, t *table) (*memberlist.Config, error) {
	host, portText, err := net.SplitHostPort(cfg.BindAddr)
	if err != nil {
		return nil, fmt.Errorf("bind address %q: %w", cfg.BindAddr, err)
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("bind address %q: port %q is not a number from 0 to 65535", cfg.BindAddr, portText)
	}
	bind, err := resolve(host)
	if err != nil {
		return nil, fmt.Errorf("bind address %q: %w", cfg.BindAddr, err)
	}
	advertise := bind.String()
	if ip := cfg.Advertise.Addr(); ip.IsValid() {
		advertise = ip.String()
	} else if bind.IsUnspecified() {
		return nil, errmsg.New(nil, remedy.Say("set --advertise to the address that other hosts use to reach this node"),
			"bind address %q is a wildcard", cfg.BindAddr)
	}
	mc := memberlist.DefaultLANConfig()
	mc.Name = string(cfg.Self.NodeID)
	mc.BindAddr, mc.BindPort = bind.String(), int(port)
	mc.AdvertiseAddr, mc.AdvertisePort = advertise, int(cfg.Advertise.Port())
	if cfg.ProbeInterval > 0 {
		mc.ProbeInterval = cfg.ProbeInterval
	}
	// Then TCP and the other nodes are tried, for the rest of the interval; until its end an answer over UDP counts, too.
	mc.ProbeTimeout = mc.ProbeInterval / 2
	mc.SuspicionMaxTimeoutMult = 2       // not 6: in a small cluster hardly anybody is there to confirm
	mc.TCPTimeout = 3 * time.Second      // Run waits for at most one dial
	mc.DeadNodeReclaimTime = time.Second // names are random: who comes with one has its data directory
	mc.GossipToTheDeadTime = 30 * time.Second
	mc.Delegate, mc.Events, mc.Alive, mc.Ping = t, t, t, t
	mc.LogOutput = nil
	mc.Logger = log.New(&logWriter{cfg.Logger, t}, "", 0)
	return mc, nil
}

// resolve returns an address to listen on, IPv4 before IPv6; all of them for no host.
func resolve(host string) (net.IP, error) {
	if host == "" {
		return net.IPv4zero, nil
	}
	if ip := net.ParseIP(host); ip != nil {
		return ip, nil
	}
	ips, err := net.LookupIP(host)
	if err != nil {
		return nil, err
	}
	for _, ip := range ips {
		if ip.To4() != nil {
			return ip, nil
		}
	}
	return ips[0], nil
}

// lock guards closed, so that no announcement follows Close. Its holder waits for the network, so it uses a channel: a goroutine that
// waits for a sync.Mutex stops the virtual time of tests.
func (g *Gossip) lock() (unlock func()) {
	g.locked <- struct{}{}
	return func() { <-g.locked }
}

// Addr returns the advertised host:port.
func (g *Gossip) Addr() string { return g.current.Load().addr }

const leaveTimeout = time.Second

// Readdress changes the advertised IP. memberlist accepts another address only of a node that has left or is dead, so
// this one leaves first. Nodes that do not hear of that take some ten seconds.
func (g *Gossip) Readdress(ip netip.Addr) error {
	defer g.lock()()
	if g.closed {
		return nil
	}
	old := g.current.Load()
	mc := *old.cfg
	mc.AdvertiseAddr = ip.String()
	if err := old.Memberlist.Leave(leaveTimeout); err != nil {
		g.log.Debug("peers did not acknowledge the departure from the old address", "err", err)
	}
	if err := mc.Transport.(*transport).handOver(old.Shutdown); err != nil {
		return fmt.Errorf("gossip: new address %s: %w", ip, err)
	}
	list, err := newInstance(&mc)
	if err != nil {
		return fmt.Errorf("gossip: new address %s: %w", ip, err)
	}
	g.current.Store(list)
	return nil
}

// Self returns what this node says of itself.
func (g *Gossip) Self() Meta { return g.table.selfMeta() }

// Peers returns every other node ever heard of, sorted by node id: the reachable
// ones and up to 256 that are gone. Nodes of another cluster are never among them.
func (g *Gossip) Peers() []Peer { return g.table.peers() }

// Peer returns one element of Peers, without copying the others.
func (g *Gossip) Peer(id catalog.NodeID) (Peer, bool) { return g.table.peer(id) }

// Responds sends a node one UDP ping, and waits for up to half the probe interval. Unlike Peers, it notices a death at once.
func (g *Gossip) Responds(id catalog.NodeID) bool {
	p, known := g.Peer(id)
	addr, err := netip.ParseAddrPort(p.GossipAddr)
	if !known || err != nil {
		return false
	}
	_, err = g.current.Load().Ping(string(id), net.UDPAddrFromAddrPort(addr))
	return err == nil
}

// Changed receives a value after Peers has changed; changes coalesce. There is
// one channel: give it to one reader.
func (g *Gossip) Changed() <-chan struct{} { return g.table.changed }

// SetMeta lets edit change what this node says of itself; the node id stays. Run
// spreads it. Errors wrap ErrBadMeta and leave the meta as it was.
func (g *Gossip) SetMeta(edit func(*Meta)) error {
	if err := g.table.setMeta(edit); err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	select {
	case g.kick <- struct{}{}:
	default:
	}
	return nil
}

// Leave tells the others that this node goes for good, waiting up to timeout
// until the word is out. They show it as left at once. A node that restarts must
// not call it.
func (g *Gossip) Leave(timeout time.Duration) error {
	defer g.lock()()
	if g.closed {
		return errors.New("gossip: leave: already stopped")
	}
	// memberlist does not tell its event delegate a departure from a failure:
	// the flag does, so it is sent first.
	if err := g.table.setMeta(func(m *Meta) { m.Flags |= Leaving }); err != nil {
		return fmt.Errorf("gossip: leave: %w", err)
	}
	if err := g.current.Load().UpdateNode(timeout / 2); err != nil {
		g.log.Warn("peers did not acknowledge that this node is leaving", "err", err)
	}
	if err := g.current.Load().Leave(timeout / 2); err != nil {
		return fmt.Errorf("gossip: leave: %w", err)
	}
	return nil
}

// Close stops listening without a word: the others find this node dead.
func (g *Gossip) Close() error {
	defer g.lock()()
	if g.closed {
		return nil
	}
	g.closed = true
	return g.current.Load().Shutdown()
}
