package node

import (
	"net"

	"symkeep/internal/api"
	"symkeep/node/internal/cluster/gossip"
)

// A network opens the sockets of a node. Tests replace the sockets of the operating system by a network in memory.
type network struct {
	listen       func(network, addr string) (net.Listener, error)
	listenLocal  func(dataDir string) (net.Listener, error)
	listenGossip func(addr string) (gossip.Sockets, error) // nil: TCP and UDP
	dial         api.DialFunc                              // to peers, upstreams and the mail relay; nil: TCP
}

var systemNetwork = &network{listen: net.Listen, listenLocal: api.ListenLocal}

// UseSockets replaces the sockets of the operating system. It is for this module's tests, and no part of the public API.
func (c *Config) UseSockets(
	listen func(network, addr string) (net.Listener, error),
	listenLocal func(dataDir string) (net.Listener, error),
	listenGossip func(addr string) (gossip.Sockets, error),
	dial api.DialFunc,
) {
	c.network = &network{listen: listen, listenLocal: listenLocal, listenGossip: listenGossip, dial: dial}
}
