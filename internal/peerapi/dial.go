package peerapi

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
)

const dialTimeout = 5 * time.Second

// A Dialer opens connections to the peer addresses of members.
type Dialer struct {
	Cluster     func() catalog.ClusterID // called for each connection; returns an empty id until the node has joined a cluster
	Keys        *nodeauth.Keys           // authenticate the connections; nil means plain connections
	DialContext api.DialFunc             // nil means TCP
}

// Dial connects to a peer address, which may be a result of AddrOf, and writes the preamble.
func (d Dialer) Dial(ctx context.Context, addr string, kind Kind) (net.Conn, error) {
	pre, err := preamble(kind, d.Cluster())
	if err != nil {
		return nil, err
	}
	id, hostPort := SplitAddr(addr)
	conn, err := d.connect(ctx, hostPort)
	if err != nil {
		return nil, err
	}
	if conn, err = d.Keys.Dial(ctx, conn, id); err != nil {
		return nil, err
	}
	conn.SetWriteDeadline(time.Now().Add(preambleTimeout))
	if _, err := conn.Write(pre); err != nil {
		conn.Close()
		return nil, fmt.Errorf("peer %s: preamble: %w", addr, err)
	}
	conn.SetWriteDeadline(time.Time{})
	return conn, nil
}

func (d Dialer) connect(ctx context.Context, hostPort string) (net.Conn, error) {
	dial := d.DialContext
	if dial == nil {
		dial = (&net.Dialer{KeepAlive: 15 * time.Second}).DialContext
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return dial(ctx, "tcp", hostPort)
}

// maxDials is how many HTTP connections to one member are opened at the same time. A member closes new connections of a host that has
// 64 which have not authenticated. Those of Raft, and of other nodes on this host, count too.
const maxDials = 16

// A pacedDialer opens HTTP connections, maxDials for each address at the same time. The others wait, which counts for dialTimeout.
type pacedDialer struct {
	dialer Dialer

	mu    sync.Mutex
	turns map[string]chan struct{} // by address
}

func (p *pacedDialer) dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	turns := p.turnsOf(addr)
	select {
	case turns <- struct{}{}:
		defer func() { <-turns }()
		return p.dialer.Dial(ctx, addr, KindHTTP)
	case <-ctx.Done():
		return nil, fmt.Errorf("peer %s: %d earlier connections are still being opened: %w", addr, maxDials, ctx.Err())
	}
}

func (p *pacedDialer) turnsOf(addr string) chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.turns[addr] == nil {
		p.turns[addr] = make(chan struct{}, maxDials)
	}
	return p.turns[addr]
}

// AddrOf returns a peer address that includes the id of the node. If the cluster has a key, Dial refuses any other node at
// this address.
func AddrOf(id catalog.NodeID, addr string) string {
	if id == "" || addr == "" {
		return addr
	}
	return string(id) + "@" + addr
}

// SplitAddr splits a result of AddrOf. id is empty if any node may answer.
func SplitAddr(addr string) (id catalog.NodeID, hostPort string) {
	node, rest, ok := strings.Cut(addr, "@")
	if !ok {
		return "", addr
	}
	return catalog.NodeID(node), rest
}
