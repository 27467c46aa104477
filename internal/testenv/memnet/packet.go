package memnet

import (
	"bytes"
	"net"
	"net/netip"
)

// A Packet is one datagram.
type Packet struct {
	From  net.Addr
	Bytes []byte
}

// A PacketSocket sends and receives datagrams, like a UDP socket.
type PacketSocket struct {
	network *Network
	host    *Host
	at      netip.AddrPort
	queue   chan Packet
}

// ListenPacket opens a socket at an address like those of Listen. Its ports are separate from the ports of listeners.
func (n *Network) ListenPacket(addr string) (*PacketSocket, error) {
	return n.NewHost().ListenPacket(addr)
}

// ListenPacket is Network.ListenPacket for a socket of this host.
func (h *Host) ListenPacket(addr string) (*PacketSocket, error) {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	at, err := bind(n, n.sockets, addr)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "udp", Err: err}
	}
	s := &PacketSocket{network: n, host: h, at: at, queue: make(chan Packet, backlog)}
	if n.sockets == nil {
		n.sockets = map[netip.AddrPort]*PacketSocket{}
	}
	n.sockets[at] = s
	return s, nil
}

// Packets returns the packets that arrive. Close closes the channel.
func (s *PacketSocket) Packets() <-chan Packet { return s.queue }

// Send sends a copy of b. It drops the packet if no socket can be reached at addr, or if the backlog of that socket is full.
func (s *PacketSocket) Send(b []byte, addr string) error {
	to, err := parse(addr)
	if err != nil {
		return err
	}
	from := s.at
	if from.Addr().IsUnspecified() {
		from = netip.AddrPortFrom(loopback, from.Port())
	}
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	if s.network.sockets[s.at] != s {
		return &net.OpError{Op: "write", Net: "udp", Err: net.ErrClosed}
	}
	if receiver := find(s.network.sockets, to); receiver != nil && len(receiver.queue) < backlog && s.host.partitionFrom(receiver.host) == nil {
		receiver.queue <- Packet{From: net.UDPAddrFromAddrPort(from), Bytes: bytes.Clone(b)}
	}
	return nil
}

// Close frees the address. Later calls do nothing.
func (s *PacketSocket) Close() {
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	if s.network.sockets[s.at] == s {
		delete(s.network.sockets, s.at)
		close(s.queue)
	}
}
