// Package memnet is a network in memory, for tests that run in virtual time with testing/synctest. Virtual time stands still
// while a goroutine waits for a real socket, but it advances while a goroutine waits for a connection of this package.
//
// Connections behave like TCP on the loopback interface of Linux: they have buffers and deadlines, and they can be reset.
// Bytes and packets arrive without delay, unless a partition separates their hosts. Only tests import this package.
// All types are safe for concurrent use.
package memnet

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"syscall"
)

// backlog is how many connections may wait for Accept, and how many packets for their receiver.
const backlog = 1024

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// A Network has its own ports. Like on a real machine, a port that is bound with a wildcard address answers at
// every address. The zero value is ready for use. Several bubbles of synctest may share a Network, but each must
// connect only to its own addresses.
type Network struct {
	mu        sync.Mutex
	bound     ports // of listeners and packet sockets; separate, so that dials do not cause the reuse of an address
	dialed    ports
	listeners map[netip.AddrPort]*listener
	sockets   map[netip.AddrPort]*PacketSocket

	partitionsMu sync.RWMutex // locked after mu, and after the lock of a connection
	partitions   []*partition
}

// ports hands out the ports from 10000 to 65535 in turn.
type ports struct{ count int }

func (p *ports) next() uint16 {
	const first = 10000
	p.count++
	return uint16(first + p.count%(1<<16-first))
}

// Listen is like net.Listen for TCP. The host of addr is an IP address, "localhost" or empty.
func (n *Network) Listen(network, addr string) (net.Listener, error) {
	return n.NewHost().Listen(network, addr)
}

// Listen is Network.Listen for a listener of this host.
func (h *Host) Listen(network, addr string) (net.Listener, error) {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	at, err := bind(n, n.listeners, addr)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	l := &listener{Host: h, at: at, queue: make(chan *conn, backlog), closed: make(chan struct{})}
	if n.listeners == nil {
		n.listeners = map[netip.AddrPort]*listener{}
	}
	n.listeners[at] = l
	return l, nil
}

// DialContext is like the method of net.Dialer for TCP. It never waits: if nobody listens at addr, or the backlog is full,
// the connection is refused. The connection also has the methods SetLinger and CloseWrite of net.TCPConn.
func (n *Network) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return n.NewHost().DialContext(ctx, network, addr)
}

// DialContext is like Network.DialContext, but waits while a partition separates this host from the listener.
func (h *Host) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	n := h.network
	to, err := parse(addr)
	if err == nil {
		err = h.awaitRoute(ctx, to)
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := find(n.listeners, to)
	if l == nil || len(l.queue) == backlog {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: net.TCPAddrFromAddrPort(to), Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	client, server := connect(netip.AddrPortFrom(loopback, n.dialed.next()), to)
	client.host, server.host = h, l.Host
	l.queue <- server
	return client, nil
}

// awaitRoute waits while a partition separates this host from the listener at an address.
func (h *Host) awaitRoute(ctx context.Context, to netip.AddrPort) error {
	h.network.mu.Lock()
	l := find(h.network.listeners, to)
	h.network.mu.Unlock()
	for l != nil && ctx.Err() == nil {
		p := h.partitionFrom(l.Host)
		if p == nil {
			break
		}
		select {
		case <-p.lasts.Done():
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// Client returns an HTTP client that connects through this network, and closes each connection after one request.
func (n *Network) Client() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: n.DialContext, DisableKeepAlives: true}}
}

// bind returns the address for a new entry of bound. For port 0 it chooses a free port. The caller holds mu.
func bind[T any](n *Network, bound map[netip.AddrPort]*T, addr string) (netip.AddrPort, error) {
	at, err := parse(addr)
	if err != nil {
		return at, err
	}
	if at.Port() != 0 && inUse(bound, at) {
		return at, os.NewSyscallError("bind", syscall.EADDRINUSE)
	}
	for at.Port() == 0 || inUse(bound, at) {
		at = netip.AddrPortFrom(at.Addr(), n.bound.next())
	}
	return at, nil
}

func inUse[T any](bound map[netip.AddrPort]*T, at netip.AddrPort) bool {
	for other := range bound {
		if other.Port() == at.Port() && (other == at || other.Addr().IsUnspecified() || at.Addr().IsUnspecified()) {
			return true
		}
	}
	return false
}

// find returns the entry that answers at an address, or nil.
func find[T any](bound map[netip.AddrPort]*T, to netip.AddrPort) *T {
	if exact := bound[to]; exact != nil {
		return exact
	}
	return bound[netip.AddrPortFrom(netip.IPv4Unspecified(), to.Port())]
}

func parse(addr string) (netip.AddrPort, error) {
	host, portText, err := net.SplitHostPort(addr)
	if err != nil {
		return netip.AddrPort{}, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return netip.AddrPort{}, &net.AddrError{Err: "invalid port", Addr: addr}
	}
	ip, err := netip.ParseAddr(host)
	switch {
	case host == "localhost":
		ip = loopback
	case host == "" || ip.IsUnspecified():
		ip = netip.IPv4Unspecified()
	case err != nil:
		return netip.AddrPort{}, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return netip.AddrPortFrom(ip.Unmap(), uint16(port)), nil
}

type listener struct {
	*Host
	at     netip.AddrPort
	queue  chan *conn
	closed chan struct{}
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.queue:
		return c, nil
	case <-l.closed:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
}

// Close implements net.Listener. It resets the connections that were not accepted.
func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if l.network.listeners[l.at] != l {
		return &net.OpError{Op: "close", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
	delete(l.network.listeners, l.at)
	close(l.closed)
	for {
		select {
		case c := <-l.queue:
			_ = c.SetLinger(0) // it has no errors
			c.Close()
		default:
			return nil
		}
	}
}
