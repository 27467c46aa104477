package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"syscall"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/quietlog"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/members"
)

// peerDialer returns the dialer for all connections to the peer addresses of other nodes.
func (n *Node) peerDialer() peerapi.Dialer {
	return peerapi.Dialer{Cluster: n.ClusterID, Keys: n.keys, DialContext: n.cfg.network.dial}
}

func (n *Node) listen() (err error) {
	if n.httpLn, err = n.cfg.network.listen("tcp", n.cfg.HTTPAddr); err != nil {
		return ListenError("--http-addr", n.cfg.HTTPAddr, err)
	}
	if n.peerLn, err = n.cfg.network.listen("tcp", n.cfg.PeerAddr); err != nil {
		return ListenError("--peer-addr", n.cfg.PeerAddr, err)
	}
	if n.advertise, err = members.ParseAdvertisement(n.cfg.Advertise); err != nil {
		return err
	}
	n.httpAdvertised = n.advertise.Addr(n.httpLn.Addr().String(), n.advertise.HTTP)
	toPeers := n.peerAdvertisement()
	n.peerAdvertised = toPeers.Addr(n.peerLn.Addr().String(), toPeers.Peer)
	n.name = n.cfg.nodeName(n.peerAdvertised)
	log := slog.New(slog.DiscardHandler) // no other host has to reach this one
	if n.cfg.keyConfig().Reachable() {
		log = n.log.With("node", n.name)
	}
	n.address, err = members.FindOwnAddress(context.Background(), toPeers.Host, n.cfg.GossipAddr, n.gossipAddrs, log)
	if mapsPorts := n.advertise.Gossip != ""; err == nil && !mapsPorts {
		n.address.Remember(n.cfg.DataDir)
	}
	return err
}

// Windows has its own numbers for socket errors.
const (
	windowsAddrInUse    = syscall.Errno(10048)
	windowsAddrNotAvail = syscall.Errno(10049)
)

// ListenError explains why a node cannot listen at the address of a flag. It is no part of the public API.
func ListenError(flag, addr string, err error) error {
	switch errno, _ := errors.AsType[syscall.Errno](err); errno {
	case syscall.EADDRINUSE, windowsAddrInUse:
		return errmsg.New(errno, remedy.Say("choose a free port with %s", flag), "cannot listen on %s: address already in use", addr)
	case syscall.EADDRNOTAVAIL, windowsAddrNotAvail:
		return errmsg.New(errno, remedy.Say("set %s to one of its addresses", flag), "cannot listen on %s: this machine does not have that IP address", addr)
	case syscall.EACCES:
		return errmsg.New(errno, remedy.Say("choose a port above 1023 with %s", flag), "cannot listen on %s: permission denied", addr)
	}
	return fmt.Errorf("%s: %w", flag, err)
}

// gossipAddrs returns gossip addresses of other nodes.
func (n *Node) gossipAddrs() (addrs []string) {
	for _, m := range n.fsm.Members() {
		if m.ID != n.id.Node {
			addrs = append(addrs, m.GossipAddr)
		}
	}
	if n.gossip != nil { // a node that wants to join may reach this one only after it has told another address
		for _, p := range n.gossip.Peers() {
			addrs = append(addrs, p.GossipAddr)
		}
	}
	if len(addrs) == 0 {
		return n.cfg.Join
	}
	return addrs
}

// runAddress tells the other nodes of each change of this node's address.
func (n *Node) runAddress(ctx context.Context) error {
	return n.address.Run(ctx, func(otherIP bool) error {
		if otherIP {
			if err := n.gossip.Readdress(n.address.IP()); err != nil {
				return err
			}
			n.peers.Close() // no answer would come to the old address
		}
		return n.gossip.SetMeta(func(m *gossip.Meta) { m.PeerAddr = n.address.PeerAddr(n.peerAdvertised) })
	})
}

func (n *Node) gossipConfig() gossip.Config {
	port, _ := strconv.ParseUint(n.advertise.Gossip, 10, 16) // 0 if there is none
	return gossip.Config{
		Self: gossip.Meta{
			NodeID: n.id.Node, ClusterID: n.id.Cluster, Name: n.name, PeerAddr: n.address.PeerAddr(n.peerAdvertised),
			HTTPAddr: n.httpAdvertised, Zone: n.cfg.Zone, Version: n.cfg.Version,
		},
		BindAddr:  n.cfg.GossipAddr,
		Advertise: netip.AddrPortFrom(n.address.IP(), uint16(port)),
		Seeds:     n.cfg.Join,
		Known:     func() []string { return n.memberChanges.Seeds() },
		Keys:      n.keys,
		Listen:    n.cfg.network.listenGossip,
		Logger:    quietlog.Omit(n.log), // memberlist logs every packet from another cluster
	}
}

// localPorts returns a problem description if this node advertises an address to other hosts, and listens for other nodes on
// one address that they can reach and on one that they cannot. With both on loopback, it is a single server.
func (n *Node) localPorts() string {
	if n.advertise.Host == "" || n.advertise.IsLoopback() {
		return ""
	}
	var flags []string
	for _, listener := range [][2]string{{"--peer-addr", n.cfg.PeerAddr}, {"--gossip-addr", n.cfg.GossipAddr}} {
		if host, _, err := net.SplitHostPort(listener[1]); err == nil && catalog.IsLoopback(host) {
			flags = append(flags, listener[0]+" "+listener[1])
		}
	}
	if len(flags) != 1 {
		return ""
	}
	return fmt.Sprintf("it advertises %s, but other hosts cannot reach %s", n.advertise.Host, flags[0])
}

func (n *Node) warnOfLocalPorts() {
	if problem := n.localPorts(); problem != "" {
		n.log.Warn("nodes on other hosts cannot join this one: set --peer-addr and --gossip-addr to addresses that they can reach", "node", n.name, "err", problem)
	}
}
