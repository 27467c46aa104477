package conns

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/serve/deliver"
)

// An Ending is how a connection ends if its download breaks after the first byte of the body. Before that byte, it is always a RST.
type Ending uint8

const (
	// EndWithReset is a RST. After a FIN, SymSrv would cache the part that it has received as the whole file.
	EndWithReset Ending = iota
	// EndInOrder is a FIN, after close_notify if there is TLS. After a RST, elfutils would repeat the request, append the second
	// response to the first, and cache the result. The response must have a Content-Length, so that the client sees that it is short.
	EndInOrder
)

// A download is the state of a response with a file. Only the goroutine that serves the connection uses it.
type download struct {
	active bool
	ending Ending
	socket *socket // nil if fasthttp writes the body
}

// BeginDownload says that the response to a request is a file, for which the client may take as long as it likes. The handler calls it
// after it has set the body. A body stream of known length must be a *deliver.Download.
func BeginDownload(rc *fasthttp.RequestCtx, ending Ending) {
	c, ok := rc.Conn().(*Conn)
	if !ok {
		return
	}
	c.download = download{active: true, ending: ending}
	c.downloaded.Store(true)
	if c.Encrypted() {
		if ending == EndInOrder {
			c.limitBacklog()
		}
		return
	}
	if size := rc.Response.Header.ContentLength(); size > 0 && rc.Response.IsBodyStream() {
		c.download.socket = c.newSocket(int64(size))
		rc.Response.ImmediateHeaderFlush = c.download.socket != nil // the body bypasses the buffer of fasthttp
	}
}

// Socket returns the socket to which the body of the present download must be sent, or nil if fasthttp has to write it.
func (c *Conn) Socket() deliver.Socket {
	if c.download.socket == nil {
		return nil
	}
	return c.download.socket
}

// Abort makes all reads and writes fail, so that the goroutine that serves the connection closes it. Any goroutine may call it, and the
// first cause counts.
func (c *Conn) Abort(cause deliver.Cause) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cause == "" {
		c.cause = cause
		c.broken.Store(true)
		c.Conn.SetDeadline(time.Now()) // fails only if the connection is closed
	}
}

// failWrite aborts the connection after a write has failed.
func (c *Conn) failWrite(err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.Abort(deliver.CauseStalled)
	} else {
		c.Abort(deliver.CauseClient)
	}
}

var errAborted = &net.OpError{Op: "write", Net: "tcp", Err: errors.New("the response was aborted")}

// beforeBody is called before each write of a download's body. The first one switches the socket to the download's ending, so that it
// also applies if the process is killed.
func (c *Conn) beforeBody() error {
	if c.download.ending == EndInOrder && !c.orderly.Load() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !c.broken.Load() {
			c.setLinger(lingerDefault)
			c.orderly.Store(true)
		}
	}
	if c.broken.Load() {
		return errAborted
	}
	return nil
}

// beforeRequest returns to ending with a RST. It cannot do so when a download has been written, because the kernel may still have
// its last bytes. Only the next request proves that the client has received them.
func (c *Conn) beforeRequest() {
	if c.orderly.Load() && !c.broken.Load() {
		c.orderly.Store(false)
		c.setLinger(lingerNone)
	}
}

// writeDownload is Write during a download.
func (c *Conn) writeDownload(p []byte) (int, error) {
	c.enter(awaitingRoom)
	defer c.enter(handling)
	if s := c.download.socket; s != nil {
		return s.writeHeader(p)
	}
	if err := c.beforeBody(); err != nil {
		return 0, err
	}
	return c.write(p)
}

// OnBrokenDownload sets the function that is called for each download that was not finished. The server must not run yet.
func (c *Conns) OnBrokenDownload(f func(deliver.Cause, netip.Addr)) { c.brokenDownload = f }

// reportBroken is called when the server has finished with a connection.
func (c *Conns) reportBroken(conn *Conn) {
	cause := conn.abortCause()
	if c.brokenDownload != nil && cause != "" && (conn.download.active || cause == deliver.CauseConnections) {
		c.brokenDownload(cause, conn.client)
	}
}

func (c *Conn) abortCause() deliver.Cause {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cause
}
