package memnet

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// BufferSize is how many bytes a connection stores for a reader. When the buffer is full, Write waits.
const BufferSize = 256 << 10

// A conn is one end of a connection.
type conn struct {
	addr  *net.TCPAddr
	host  *Host
	other *conn

	changed       *sync.Cond   // shared by both ends; its lock guards the fields below
	unread        bytes.Buffer // sent by the other end
	readDeadline  time.Time
	writeDeadline time.Time
	abort         bool // Close sends a reset
	writeClosed   bool
	closed        bool
	reset         bool // the other end has sent a reset
}

// connect returns both ends of a new connection.
func connect(from, to netip.AddrPort) (client, server *conn) {
	changed := sync.NewCond(new(sync.Mutex))
	client = &conn{addr: net.TCPAddrFromAddrPort(from), changed: changed}
	server = &conn{addr: net.TCPAddrFromAddrPort(to), changed: changed, other: client}
	client.other = server
	return client, server
}

// Read implements net.Conn. Bytes that arrived before a reset can still be read.
func (c *conn) Read(p []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for {
		switch cut := c.host.partitionFrom(c.other.host); {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case passed(c.readDeadline):
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case cut != nil:
			stop := context.AfterFunc(cut.lasts, c.wake)
			c.wait(c.readDeadline)
			stop()
			continue
		case c.unread.Len() > 0 || len(p) == 0:
			c.changed.Broadcast()
			return c.unread.Read(p)
		case c.reset:
			return 0, c.opError("read", os.NewSyscallError("read", syscall.ECONNRESET))
		case c.other.writeClosed:
			return 0, io.EOF
		}
		c.wait(c.readDeadline)
	}
}

// Write implements net.Conn. If the other end is closed, it drops the bytes and answers with a reset, so the next call fails.
func (c *conn) Write(p []byte) (n int, err error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for {
		switch room := BufferSize - c.other.unread.Len(); {
		case c.closed:
			return n, c.opError("write", net.ErrClosed)
		case passed(c.writeDeadline):
			return n, c.opError("write", os.ErrDeadlineExceeded)
		case c.reset:
			return n, c.opError("write", os.NewSyscallError("write", syscall.ECONNRESET))
		case c.writeClosed:
			return n, c.opError("write", os.NewSyscallError("write", syscall.EPIPE))
		case c.other.closed:
			c.writeClosed = true
			return len(p), nil
		case room == 0:
			c.wait(c.writeDeadline)
		default:
			written, _ := c.other.unread.Write(p[n:min(len(p), n+room)])
			c.changed.Broadcast()
			if n += written; n == len(p) {
				return n, nil
			}
		}
	}
}

// Close implements net.Conn. It sends a reset after SetLinger(0), or if this end has not read all bytes.
func (c *conn) Close() error {
	return c.update("close", func() {
		c.closed, c.writeClosed = true, true
		c.other.reset = c.abort || c.unread.Len() > 0
		c.unread = bytes.Buffer{}
	})
}

// CloseWrite is like the method of net.TCPConn.
func (c *conn) CloseWrite() error { return c.update("close", func() { c.writeClosed = true }) }

// SetLinger is like the method of net.TCPConn.
func (c *conn) SetLinger(sec int) error { return c.update("set", func() { c.abort = sec == 0 }) }

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	return c.update("set", func() { c.readDeadline, c.writeDeadline = t, t })
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	return c.update("set", func() { c.readDeadline = t })
}

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error {
	return c.update("set", func() { c.writeDeadline = t })
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return c.addr }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return c.other.addr }

// update changes an open connection, and wakes its readers and writers.
func (c *conn) update(op string, change func()) error {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	if c.closed {
		return c.opError(op, net.ErrClosed)
	}
	change()
	c.changed.Broadcast()
	return nil
}

func (c *conn) wake() { _ = c.update("", func() {}) }

// wait returns when the connection changes or the deadline passes. The caller holds the lock.
func (c *conn) wait(deadline time.Time) {
	if !deadline.IsZero() {
		timer := time.AfterFunc(time.Until(deadline), c.wake)
		defer timer.Stop()
	}
	c.changed.Wait()
}

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.addr, Addr: c.other.addr, Err: err}
}

func passed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }
