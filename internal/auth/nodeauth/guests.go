package nodeauth

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"symkeep/internal/catalog"
)

const (
	maxUnknown = 64               // connections per address that have not authenticated
	farewell   = 15 * time.Second // for requests under way on a connection that is to end
)

// ErrCrowded is wrapped by the error about a host that has too many connections which have not authenticated.
var ErrCrowded = errors.New("connection limit reached")

// guests are the connections that this node has accepted.
type guests struct {
	mu      sync.Mutex
	unknown map[string]int // per host, those that have not authenticated
	known   map[net.Conn]guest
	sweep   int // size of known at which closed connections are looked for
}

// A guest is the other end of an accepted connection.
type guest struct {
	key  Key
	node catalog.NodeID // empty with Plain
}

func newGuests() guests {
	return guests{unknown: map[string]int{}, known: map[net.Conn]guest{}, sweep: 64}
}

// enter counts a connection of a host until leave is called, or returns an error if the host has too many.
func (g *guests) enter(host string) (leave func(), err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.unknown[host] >= maxUnknown {
		return nil, fmt.Errorf("%s has %d unauthenticated connections: %w", host, maxUnknown, ErrCrowded)
	}
	g.unknown[host]++
	return sync.OnceFunc(func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.unknown[host]--; g.unknown[host] == 0 {
			delete(g.unknown, host)
		}
	}), nil
}

// add notes an open connection. Nobody says when it is closed, since a plain one is handed out bare.
func (g *guests) add(conn net.Conn, who guest) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.known) >= g.sweep {
		for c := range g.known {
			if closed(c) {
				delete(g.known, c)
			}
		}
		g.sweep = 2*len(g.known) + 64
	}
	g.known[conn] = who
}

func closed(conn net.Conn) bool {
	c, ok := conn.(syscall.Conn)
	if !ok {
		return false // only tests have others, and dismiss has to find those, too
	}
	raw, err := c.SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}

// dismiss closes the connections that match.
func (g *guests) dismiss(match func(guest) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for c, who := range g.known {
		if match(who) {
			c.Close()
			delete(g.known, c)
		}
	}
}

func (g *guests) dismissLater(match func(guest) bool) {
	time.AfterFunc(farewell, func() { g.dismiss(match) })
}

func hostOf(addr net.Addr) string {
	host, _, err := net.SplitHostPort(addr.String())
	if err != nil {
		return addr.String()
	}
	return host
}
