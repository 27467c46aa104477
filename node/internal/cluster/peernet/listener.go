// Package peernet handles the connections between nodes on the peer address. A Listener accepts and authenticates them, and
// passes each of them to Raft, to the /peer/v1 API, or to the API for nodes that join. A Stream and a Transport connect Raft
// to other nodes.
//
// Package symhttp implements the APIs. Keys and certificates belong to internal/auth/nodeauth, and the first bytes of a connection
// to internal/api. All types are safe for concurrent use.
package peernet

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/sleep"
)

// A Config has the parts of the node that a Listener needs.
type Config struct {
	Listener net.Listener
	Cluster  func() catalog.ClusterID // returns the cluster of this node, empty before it is in one
	Keys     *nodeauth.Keys
	Logger   *slog.Logger

	// OtherCluster is called when another node expects a member of another cluster at this address. It may be nil.
	OtherCluster func(err error)
	// WasRemoved reports whether a node was removed from the cluster. It may be nil.
	WasRemoved func(ctx context.Context, id catalog.NodeID) bool
	// OwnAccountOnly reports whether other accounts on this machine need the cluster key. It may be nil.
	OwnAccountOnly func() bool
}

// A Listener accepts connections on the peer address. If there is a cluster key, it authenticates the other node. It does
// not wrap plain connections, because the kernel can send files only on the original connection.
type Listener struct {
	cfg Config

	Raft *Queue // connections of members for raft
	HTTP *Queue // connections of members for /peer/v1
	Join *Queue // HTTP connections of nodes that are not members: they may only ask to join
}

// NewListener returns a Listener. Run accepts the connections.
func NewListener(cfg Config) *Listener {
	addr := cfg.Listener.Addr()
	return &Listener{cfg: cfg, Raft: newQueue(addr), HTTP: newQueue(addr), Join: newQueue(addr)}
}

// acceptPause is how long Run waits after an error, such as a lack of file descriptors.
const acceptPause = 200 * time.Millisecond

// Run accepts connections until ctx ends or the socket is closed. Then it closes the three queues.
func (l *Listener) Run(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { l.cfg.Listener.Close() })
	defer stop()
	var wg sync.WaitGroup
	defer func() {
		l.Raft.Close()
		l.HTTP.Close()
		l.Join.Close()
		wg.Wait()
	}()
	for {
		conn, err := l.cfg.Listener.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, net.ErrClosed) {
			return fmt.Errorf("peer address: %w", err)
		}
		if err != nil {
			l.cfg.Logger.Warn("cannot accept a peer connection", "err", err)
			sleep.For(ctx, acceptPause)
			continue
		}
		wg.Go(func() { l.dispatch(ctx, conn) })
	}
}

// dispatch authenticates the other node, reads the preamble, and passes the connection to its queue.
func (l *Listener) dispatch(ctx context.Context, raw net.Conn) {
	stop := context.AfterFunc(ctx, func() { raw.Close() }) // ends a read if the other node sends nothing
	defer stop()
	conn, caller, done, err := l.cfg.Keys.Accept(ctx, raw)
	defer done()
	if l.wantsOtherCluster(caller, raw) || err != nil && !errors.Is(err, nodeauth.ErrPlain) {
		if errors.Is(err, nodeauth.ErrKey) || errors.Is(err, nodeauth.ErrCrowded) || errors.Is(err, nodeauth.ErrOtherCluster) {
			l.cfg.Logger.Warn("rejected peer connection", "err", err)
		}
		raw.Close()
		return
	}
	plain := err // nodeauth.ErrPlain if the cluster has a key and the other node does not
	kind, joins, err := peerapi.ReadPreamble(conn, l.cfg.Cluster())
	if err == nil && plain != nil {
		l.cfg.Logger.Warn("rejected peer connection", "peer", raw.RemoteAddr().String(), "err", plain)
		if kind == peerapi.KindHTTP {
			refuseRequest(nodeauth.Bare(conn), nodeauth.ErrPlain)
		}
		raw.Close()
		return
	}
	if err != nil {
		l.refuse(raw, err)
		return
	}
	if caller.Node == "" && !l.admitAccount(raw, kind) {
		raw.Close()
		return
	}
	if caller.Node != "" && !joins && l.cfg.WasRemoved != nil && l.cfg.WasRemoved(ctx, caller.Node) {
		joins = true // it may only ask whether it is still a member
	}
	if !stop() {
		return
	}
	q := l.HTTP
	switch {
	case joins && kind == peerapi.KindHTTP:
		q = l.Join
	case joins:
		conn.Close() // only members take part in raft
		return
	case kind == peerapi.KindRaft:
		q = l.Raft
	}
	done()
	q.put(nodeauth.Bare(conn))
}

// wantsOtherCluster reports whether the other node expects a member of another cluster. Nodes name the cluster before they
// authenticate, because the key of another cluster would be refused here.
func (l *Listener) wantsOtherCluster(caller nodeauth.Caller, conn net.Conn) bool {
	ours := l.cfg.Cluster()
	if caller.Named == "" || caller.Named == string(ours) {
		return false
	}
	if l.cfg.OtherCluster != nil {
		l.cfg.OtherCluster(fmt.Errorf("peer %s: expects cluster %.36q, but this node belongs to cluster %q: %w", conn.RemoteAddr(), caller.Named, ours, peerapi.ErrOtherCluster))
	}
	return ours != "" // otherwise this node may be joining that cluster
}

// refuse closes a connection whose preamble is invalid or names another cluster.
func (l *Listener) refuse(conn net.Conn, err error) {
	if errors.Is(err, peerapi.ErrHTTP) {
		answerError(conn, api.CodeWrongServer, fmt.Sprintf("%s is a node's peer address, which is only for other nodes; use the node's HTTP address as the server", conn.LocalAddr()))
	}
	if errors.Is(err, peerapi.ErrOtherCluster) && l.cfg.OtherCluster != nil {
		l.cfg.OtherCluster(err)
	}
	conn.Close()
	if errors.Is(err, peerapi.ErrForeign) && l.cfg.Cluster() != "" { // while this node joins, the leader may call before the join has returned
		l.cfg.Logger.Warn("rejected peer connection", "err", err)
	}
}

// refuseRequest refuses a request of a node without a cluster key. It reads the request first, because HTTP clients ignore an
// answer that arrives before they have sent the request.
func refuseRequest(conn net.Conn, reason error) {
	conn.SetDeadline(time.Now().Add(time.Second))
	if _, err := http.ReadRequest(bufio.NewReader(io.LimitReader(conn, 64<<10))); err == nil {
		answerError(conn, api.CodeRefused, errmsg.Line(reason))
	}
}

// answerError sends an error to an HTTP client. If the connection were only closed, the client would retry for a long time.
func answerError(conn net.Conn, code, message string) {
	conn.SetDeadline(time.Now().Add(time.Second))
	body, _ := json.Marshal(api.ErrorBody{Error: &api.Error{Code: code, Message: message}})
	fmt.Fprintf(conn, "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s", len(body), body)
	if c, ok := conn.(interface{ CloseWrite() error }); ok && c.CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, io.LimitReader(conn, 64<<10)) // closing with unread bytes would reset the connection, and the answer with it
	}
}

// A Queue is a net.Listener for connections that a Listener has accepted.
type Queue struct {
	addr  net.Addr
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func newQueue(addr net.Addr) *Queue {
	return &Queue{addr: addr, conns: make(chan net.Conn), done: make(chan struct{})}
}

// put waits until Accept returns conn. If the queue is closed first, it closes conn.
func (q *Queue) put(conn net.Conn) {
	select {
	case q.conns <- conn:
	case <-q.done:
		conn.Close()
	}
}

// Accept implements net.Listener.
func (q *Queue) Accept() (net.Conn, error) {
	select {
	case conn := <-q.conns:
		return conn, nil
	case <-q.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. Accepted connections stay open.
func (q *Queue) Close() error {
	q.once.Do(func() { close(q.done) })
	return nil
}

// Addr implements net.Listener.
func (q *Queue) Addr() net.Addr { return q.addr }
