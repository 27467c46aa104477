package deliver

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
)

// A Body is the content of a response for a peer or a command, which must read it at a minimum Pace. If the server cannot send all of
// it, the connection ends with a RST. If it ended normally, clients would use the incomplete file. Fasthttp closes the Body.
type Body struct {
	src  io.Reader // a part of an *os.File goes through sendfile
	size int64
	conn net.Conn
	pace Pace
	done func() // called once, by Close

	sent int64
	once sync.Once
}

var errShortBody = errors.New("the file is shorter than its declared size")

// NewFileBody is NewBody for the bytes of a file, which need no memory while the client waits. So the client
// gets more time without reading: Stall, and the time that the slowest client needs for the whole answer. A
// proxy may store a part of the answer, and then wait for its own client.
func (p Pace) NewFileBody(src io.Reader, size int64, conn net.Conn, done func()) *Body {
	p.Stall += p.SendTime(size)
	return p.NewBody(src, size, conn, done)
}

// NewBody returns a body of size bytes from src. If the client reads nothing for longer than Stall, it is
// disconnected, because src uses memory. Close calls done.
func (p Pace) NewBody(src io.Reader, size int64, conn net.Conn, done func()) *Body {
	return &Body{src: src, size: size, conn: conn, pace: p, done: done}
}

// WriteTo implements io.WriterTo, which fasthttp uses for every body.
func (b *Body) WriteTo(w io.Writer) (n int64, err error) {
	defer fillPackets(b.conn)()
	n, err = io.Copy(&pacedWriter{w, b.conn, b.pace, b.pace.Stall}, b.src)
	if err == nil && n != b.size {
		err = fmt.Errorf("%w: %d of %d bytes", errShortBody, n, b.size)
	}
	if err != nil {
		BreakOff(b.conn, err)
	}
	return n, err
}

// fillPackets makes a connection send only full packets until end is called, if it can do that.
func fillPackets(conn net.Conn) (end func()) {
	if c, ok := conn.(interface{ FillPackets() (end func()) }); ok {
		return c.FillPackets()
	}
	return func() {}
}

// Read implements io.Reader for callers that do not use io.WriterTo.
func (b *Body) Read(p []byte) (int, error) {
	n, err := b.src.Read(p)
	b.sent += int64(n)
	if err != nil && (err != io.EOF || b.sent < b.size) {
		BreakOff(b.conn, err)
	}
	return n, err
}

// Close implements io.Closer.
func (b *Body) Close() error {
	b.once.Do(b.done)
	return nil
}
