package conns

import (
	"maps"
	"slices"

	"symkeep/internal/serve/deliver"
)

// The last megabytes of a download may still be in the kernel when the server has finished with the connection. If the socket is
// closed then, Linux gives a paused client only a few minutes, and resets it afterwards. So such a connection is only shut down for
// writing, and keeps its slot until the bytes have left.

// closeLater takes over a connection that is to end in order, and reports whether it did.
func (c *Conns) closeLater(conn *Conn) bool {
	if _, hasBacklog := conn.backlogAge(); !hasBacklog {
		return false
	}
	if cause := conn.abortCause(); cause == deliver.CauseStalled || cause == deliver.CauseConnections {
		return false
	}
	tcp, ok := tcpOf(conn.Conn).(interface{ CloseWrite() error })
	if !ok || tcp.CloseWrite() != nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isStopped() || !c.removeLocked(conn) {
		return false
	}
	c.closing[conn] = struct{}{}
	return true
}

// finishClosing closes the connections of closeLater whose bytes have left, or whose clients are stalled for too long.
func (c *Conns) finishClosing() {
	for _, conn := range c.listClosing() {
		if age, hasBacklog := conn.backlogAge(); !hasBacklog || age >= c.cfg.Stall {
			c.closeNow(conn)
		}
	}
}

// closeNow closes a connection of closeLater, and reports whether it was one. The kernel still tries to send the rest.
func (c *Conns) closeNow(conn *Conn) bool {
	c.mu.Lock()
	_, ok := c.closing[conn]
	delete(c.closing, conn)
	c.mu.Unlock()
	if ok {
		tcpOf(conn.Conn).Close()
		c.release()
	}
	return ok
}

func (c *Conns) listClosing() []*Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Keys(c.closing))
}
