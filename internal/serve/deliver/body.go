package deliver

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
)

// A Body is the content of one answer. If the server cannot send all of it, the connection ends with a RST.
// If it ended normally, clients would use the incomplete file. Fasthttp closes the Body.
type Body struct {
	first []byte    // read before the header was sent
	src   io.Reader // the rest; a part of an *os.File goes through sendfile
	size  int64     // of the whole body
	conn  net.Conn
	pace  Pace
	done  func() // called once, by Close

	sentAll func()      // called after all bytes were sent; may be nil
	failed  func(error) // called with the reason if not all bytes were sent; may be nil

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
// disconnected, because other requests may wait for the memory that src uses. Close calls done.
func (p Pace) NewBody(src io.Reader, size int64, conn net.Conn, done func()) *Body {
	return &Body{src: src, size: size, conn: conn, pace: p, done: done}
}

// WriteTo implements io.WriterTo, which fasthttp uses for every body.
func (b *Body) WriteTo(w io.Writer) (n int64, err error) {
	to := &pacedWriter{w, b.conn, b.pace, b.pace.Stall}
	if len(b.first) > 0 {
		var k int
		k, err = to.Write(b.first)
		n = int64(k)
	}
	if err == nil {
		var k int64
		k, err = io.Copy(to, b.src)
		n += k
	}
	if err == nil && n != b.size {
		err = fmt.Errorf("%w: %d of %d bytes", errShortBody, n, b.size)
	}
	switch {
	case err != nil:
		b.fail(err)
	case b.sentAll != nil:
		b.sentAll()
	}
	return n, err
}

func (b *Body) fail(err error) {
	if c, ok := b.conn.(interface{ BreakOff() }); ok {
		c.BreakOff()
	}
	if b.failed != nil {
		b.failed(err)
	}
}

// Read implements io.Reader for callers that do not use io.WriterTo.
func (b *Body) Read(p []byte) (int, error) {
	if len(b.first) > 0 {
		n := copy(p, b.first)
		b.first = b.first[n:]
		b.sent += int64(n)
		return n, nil
	}
	n, err := b.src.Read(p)
	b.sent += int64(n)
	if err != nil && (err != io.EOF || b.sent < b.size) {
		b.fail(err)
	}
	return n, err
}

// Close implements io.Closer.
func (b *Body) Close() error {
	b.once.Do(b.done)
	return nil
}
