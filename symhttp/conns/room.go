package conns

import (
	"cmp"
	"slices"
	"time"

	"symkeep/internal/serve/deliver"
)

const (
	// idleLeast is how long a connection stays open between two requests even if others wait.
	idleLeast = time.Second
	// stalledLeast is how long a download may stand still even if others wait.
	stalledLeast = 5 * time.Second
)

// admit waits until one more connection is allowed, and makes room for it if there are too many. It returns false if the server stops.
func (c *Conns) admit() bool {
	for {
		select {
		case c.slots <- struct{}{}:
			return true
		default:
		}
		if !c.closeLongestIdle() {
			c.closeLongestStalled()
		}
		select {
		case c.slots <- struct{}{}:
			return true
		case <-c.stopped:
			return false
		case <-time.After(250 * time.Millisecond):
		}
	}
}

// release allows another connection.
func (c *Conns) release() { <-c.slots }

// closeLongestIdle closes the connection that has been idle for the longest time, and reports whether it did.
func (c *Conns) closeLongestIdle() bool {
	type candidate struct {
		conn  *Conn
		since moment
	}
	var all []candidate
	for _, conn := range c.list() {
		if m := moment(conn.entered.Load()); m.phase() == connected || m.phase() == idle {
			all = append(all, candidate{conn, m})
		}
	}
	slices.SortFunc(all, func(a, b candidate) int { return cmp.Compare(a.since, b.since) })
	for _, longest := range all {
		if _, hasBacklog := longest.conn.backlogAge(); hasBacklog { // its download is still running
			continue
		}
		if c.age(longest.since) < idleLeast {
			return false
		}
		longest.conn.expire(longest.since)
		return true
	}
	return false
}

// closeLongestStalled closes the download that has been stalled for the longest time.
func (c *Conns) closeLongestStalled() {
	var longest *Conn
	longestAge := stalledLeast
	for _, conn := range slices.Concat(c.list(), c.listClosing()) {
		if age := c.stalledFor(conn); age >= longestAge {
			longest, longestAge = conn, age
		}
	}
	if longest != nil && !c.closeNow(longest) {
		longest.Abort(deliver.CauseConnections)
	}
}

// stalledFor returns how long the client of a download has accepted nothing, or 0. The kernel knows that best, because it wakes a
// writer only after a third of the socket's buffer has been sent, which takes a slow client minutes.
func (c *Conns) stalledFor(conn *Conn) time.Duration {
	if age, hasBacklog := conn.backlogAge(); hasBacklog {
		return age
	}
	if m := moment(conn.entered.Load()); m.phase() == awaitingRoom {
		return c.age(m)
	}
	return 0
}
