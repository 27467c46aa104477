package conns

import (
	"container/list"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
)

// freshConns has the connections on which the client has not sent a whole request yet, by remote address. If one address has too
// many, the oldest one is reset. So a single client cannot use all connections of the server. Many clients behind one load balancer
// or gateway are not affected, because they send their requests soon.
type freshConns struct {
	most  int // of one address
	quiet *slog.Logger

	mu        sync.Mutex
	addresses map[netip.Prefix]*list.List // of *Conn, oldest first
}

func newFreshConns(most int, quiet *slog.Logger) *freshConns {
	return &freshConns{most: most, quiet: quiet, addresses: map[netip.Prefix]*list.List{}}
}

var errFresh = errors.New("too many open connections have not sent a request")

// add adds a new connection. It does nothing if s is nil.
func (s *freshConns) add(c *Conn) {
	from := Network(c.client)
	if s == nil || !from.IsValid() {
		return
	}
	if oldest := s.put(c, from); oldest != nil {
		s.quiet.Warn("connection reset", "err", &net.OpError{Op: "accept", Net: "tcp", Addr: oldest.RemoteAddr(), Err: errFresh})
		oldest.reset()
	}
}

// put adds a connection and returns the one to reset, or nil.
func (s *freshConns) put(c *Conn, from netip.Prefix) (oldest *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	conns := s.addresses[from]
	if conns == nil {
		conns = list.New()
		s.addresses[from] = conns
	}
	c.fresh, c.from = conns.PushBack(c), from
	if conns.Len() > s.most {
		oldest = conns.Front().Value.(*Conn)
		s.drop(oldest)
	}
	return oldest
}

// remove removes a connection on which a request has arrived, or that is closed.
func (s *freshConns) remove(c *Conn) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop(c)
}

// drop is remove for a caller that holds s.mu.
func (s *freshConns) drop(c *Conn) {
	if c.fresh == nil {
		return
	}
	conns := s.addresses[c.from]
	conns.Remove(c.fresh)
	c.fresh = nil
	if conns.Len() == 0 {
		delete(s.addresses, c.from)
	}
}

// Network returns the addresses that one host may use: an IPv4 address alone, or the /64 network of an IPv6 address. For an invalid
// ip it returns the zero Prefix.
func Network(ip netip.Addr) netip.Prefix {
	bits := 64
	if ip.Is4() {
		bits = 32
	}
	p, _ := ip.Prefix(bits) // without its zone
	return p
}
