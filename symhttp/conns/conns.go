package conns

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/serve/deliver"
)

// A Config has the limits for the connections of a server.
type Config struct {
	MaxOpen           int           // connections at the same time
	Read, Write, Idle time.Duration // ReadTimeout, WriteTimeout and IdleTimeout of symhttp.Config
	Handshake         time.Duration // HandshakeTimeout of symhttp.Config
	Stall             time.Duration // StallTimeout of symhttp.Config
	Pace              deliver.Pace  // for long answers
}

// Conns are the open connections of one server. If there are MaxOpen, a new one waits until an idle connection or a stalled
// download has been closed, and further ones wait in the queue of the kernel.
type Conns struct {
	cfg     Config
	slots   chan struct{}
	stopped chan struct{}
	once    sync.Once
	tls     *tls.Config // nil: only plain HTTP
	fresh   *freshConns // nil: no limit per address

	refused        func(netip.Addr)                // see OnRefusal
	brokenDownload func(deliver.Cause, netip.Addr) // see OnBrokenDownload

	tick  time.Duration
	ticks atomic.Int64 // that Watch has counted

	mu      sync.Mutex
	open    map[*Conn]struct{}
	closing map[*Conn]struct{} // see closeLater
	none    sync.Cond          // broadcast when open is empty
}

// New returns the connections of a new server.
func New(cfg Config) *Conns {
	c := &Conns{
		cfg:     cfg,
		slots:   make(chan struct{}, cfg.MaxOpen),
		stopped: make(chan struct{}),
		// A phase may last two ticks longer than its limit.
		tick:    max(time.Millisecond, min(250*time.Millisecond, min(cfg.Read, cfg.Write, cfg.Idle)/8)),
		open:    map[*Conn]struct{}{},
		closing: map[*Conn]struct{}{},
	}
	c.none.L = &c.mu
	return c
}

// Public prepares for unknown clients. The server accepts HTTPS on the same port, but refuses handshakes if it has no certificate.
// One address may have half of all connections before it sends requests on them.
func (c *Conns) Public(certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error), log *slog.Logger) {
	c.tls = serverTLS(certificate)
	c.fresh = newFreshConns(c.cfg.MaxOpen/2, log)
}

// Changed is the ConnState hook of the server. Only connections that will be reset are hijacked.
func (c *Conns) Changed(conn net.Conn, state fasthttp.ConnState) {
	client := conn.(*Conn) // as Limit accepts them
	switch state {
	case fasthttp.StateNew:
		client.enter(connected)
		c.add(client)
		c.fresh.add(client)
	case fasthttp.StateClosed, fasthttp.StateHijacked:
		c.reportBroken(client)
		if c.remove(client) {
			c.release()
		}
		c.fresh.remove(client)
	case fasthttp.StateActive:
		client.beforeRequest()
		client.enter(reading)
	case fasthttp.StateIdle:
		client.download = download{}
		client.enter(idle)
	}
}

func (c *Conns) add(conn *Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[conn] = struct{}{}
}

func (c *Conns) remove(conn *Conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.removeLocked(conn)
}

func (c *Conns) removeLocked(conn *Conn) bool {
	if _, ok := c.open[conn]; !ok {
		return false
	}
	delete(c.open, conn)
	if len(c.open) == 0 {
		c.none.Broadcast()
	}
	return true
}

// Count returns how many connections are open.
func (c *Conns) Count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

// Stop makes a waiting Accept return.
func (c *Conns) Stop() { c.once.Do(func() { close(c.stopped) }) }

func (c *Conns) isStopped() bool {
	select {
	case <-c.stopped:
		return true
	default:
		return false
	}
}

// CloseAll aborts every open connection, and waits until their handlers have returned. The caller has called Stop.
func (c *Conns) CloseAll() {
	for _, conn := range c.list() {
		conn.Abort(deliver.CauseShutdown)
		if !conn.orderly.Load() { // otherwise its own goroutine has to end TLS
			conn.reset()
		}
	}
	for _, conn := range c.listClosing() {
		c.closeNow(conn)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.open) > 0 {
		c.none.Wait()
	}
}

// list returns the open connections.
func (c *Conns) list() []*Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]*Conn, 0, len(c.open))
	for conn := range c.open {
		all = append(all, conn)
	}
	return all
}

// Limit returns ln with an Accept that also waits until one more connection is allowed.
func (c *Conns) Limit(ln net.Listener) net.Listener {
	speedUpLoopback(ln)
	return &limitedListener{ln, c}
}

type limitedListener struct {
	net.Listener
	conns *Conns
}

// Accept implements net.Listener and returns a *Conn. After temporary errors, such as too many open files, it tries again, because
// fasthttp would stop serving.
func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err == nil {
			return l.admit(conn)
		}
		if !isTemporary(err) || !l.pause() {
			return nil, err
		}
	}
}

// admit comes after the kernel's accept, so that no connection is closed to make room unless a client is waiting.
func (l *limitedListener) admit(conn net.Conn) (net.Conn, error) {
	c := &Conn{Conn: conn, server: l.conns, client: ClientAddr(conn)}
	c.setLinger(lingerNone)
	if !l.conns.admit() {
		c.reset()
		return nil, net.ErrClosed
	}
	speedUpLocal(conn)
	return c, nil
}

// isTemporary reports whether Accept may succeed after err. On Linux, Accept also returns errors of single connections and of the
// network, see accept(2). So only the errors of a broken socket are permanent.
func isTemporary(err error) bool {
	var no syscall.Errno
	return errors.As(err, &no) && no != syscall.EBADF && no != syscall.EINVAL && no != syscall.ENOTSOCK
}

// pause waits for a moment. It returns false if the server stops.
func (l *limitedListener) pause() bool {
	select {
	case <-time.After(50 * time.Millisecond):
		return true
	case <-l.conns.stopped:
		return false
	}
}
