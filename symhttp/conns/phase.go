package conns

import (
	"context"
	"time"

	"github.com/valyala/fasthttp"
)

// A phase says what a connection is doing. Watch ends connections that stay in one phase for too long. Fasthttp has time limits, too,
// but sets three deadlines per request, which needs a tenth of the processor time of a miss.
type phase int64

const (
	connected    phase = iota // the client has sent nothing yet
	idle                      // the last answer was sent, and the next request has not begun
	reading                   // the client sends the head of a request
	handling                  // the handler runs, or a file is sent. The connection has its own deadlines, and Watch ignores it
	sending                   // the client receives a short answer
	awaitingRoom              // a download waits until its client accepts more bytes
	expired                   // the connection was in a phase for too long
	phases
)

// A moment is a phase and the tick at which it began.
type moment int64

func (m moment) phase() phase { return phase(m % moment(phases)) }
func (m moment) tick() int64  { return int64(m / moment(phases)) }

// enter begins a phase.
func (c *Conn) enter(p phase) {
	last := moment(c.entered.Swap(c.server.ticks.Load()*int64(phases) + int64(p)))
	if last.phase() == expired { // the client was just in time: remove the deadline that expire set
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.cause == "" {
			c.Conn.SetDeadline(time.Time{}) // fails only if the connection is closed
		}
	}
}

// expire ends a connection that is in the same phase since m: the read or write that waits for the client fails. An idle connection
// then ends in order, and all others are aborted. Otherwise debuggers would remember a miss for a file that they did not get.
func (c *Conn) expire(m moment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entered.CompareAndSwap(int64(m), int64(expired)) {
		c.Conn.SetDeadline(time.Now()) // fails only if the connection is closed
	}
}

// Watch enforces the time limits of phases until ctx ends. It counts ticks instead of reading the clock. So the time in which this
// process was suspended does not count.
func (c *Conns) Watch(ctx context.Context) error {
	limits := [phases]time.Duration{connected: c.cfg.Read, idle: c.cfg.Idle, reading: c.cfg.Read, sending: c.cfg.Write, awaitingRoom: c.cfg.Stall}
	ticker := time.NewTicker(c.tick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		c.ticks.Add(1)
		c.finishClosing()
		for _, conn := range c.list() {
			m := moment(conn.entered.Load())
			if limit := limits[m.phase()]; limit > 0 && c.age(m) >= limit {
				conn.expire(m)
			}
		}
	}
}

// age returns how long ago a moment was, at least.
func (c *Conns) age(m moment) time.Duration { return c.tick * time.Duration(c.ticks.Load()-m.tick()-1) }

// BeforeHandler is called with each request before its handler runs. It sets a deadline for the body. A handler that reads a
// long body has to extend the deadline.
func (c *Conns) BeforeHandler(rc *fasthttp.RequestCtx) {
	conn, ok := rc.Conn().(*Conn)
	if !ok {
		return
	}
	if !conn.asked {
		conn.asked = true
		c.fresh.remove(conn)
	}
	conn.enter(handling)
	if rc.Request.IsBodyStream() {
		_ = rc.SetReadDeadline(time.Now().Add(c.cfg.Read)) // fails only if the connection is closed
	}
}

// BeforeContinue is called when a client waits for the permission to send a body, and done after the decision. The time between them
// does not count for the client.
func (c *Conns) BeforeContinue(rc *fasthttp.RequestCtx) (done func()) {
	conn, ok := rc.Conn().(*Conn)
	if !ok {
		return func() {}
	}
	conn.enter(handling)
	return func() { conn.enter(reading) }
}

// shortAnswer is the largest answer for which the limit of the phase sending is long enough.
const shortAnswer = 64 << 10

// AfterHandler is called after the handler, before the answer is sent. For long answers it sets a deadline, except for downloads of
// known length. If the answer is a stream, its body has to extend the deadline.
func (c *Conns) AfterHandler(rc *fasthttp.RequestCtx) {
	conn, ok := rc.Conn().(*Conn)
	if !ok {
		return
	}
	if conn.download.active && rc.Response.Header.ContentLength() >= 0 {
		return
	}
	n, isFile := int64(0), rc.Response.IsBodyStream()
	if !isFile { // Body would read the whole file
		n = int64(len(rc.Response.Body()))
	}
	if rc.IsHead() || rc.Hijacked() || !isFile && n <= shortAnswer {
		conn.enter(sending)
		return
	}
	_ = rc.SetWriteDeadline(time.Now().Add(c.cfg.Write + c.cfg.Pace.SendTime(n))) // fails only if the connection is closed
}
