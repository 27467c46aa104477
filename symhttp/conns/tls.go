package conns

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// recordHandshake is the first byte that a TLS client sends, and no HTTP client does.
	// Source: RFC 8446 section 5.1.
	recordHandshake = 0x16
	// alertTimeout limits how long the server tries to send an alert before it closes a connection.
	alertTimeout = 100 * time.Millisecond
	// closeTimeout does the same for close_notify and the records before it.
	closeTimeout = 2 * time.Second
)

// serverTLS returns the TLS settings of a server. If certificate is nil, handshakes fail with an alert. All records have the full
// size, because most answers are files.
func serverTLS(certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *tls.Config {
	return &tls.Config{
		MinVersion:                  tls.VersionTLS12,
		NextProtos:                  []string{"http/1.1"},
		GetCertificate:              certificate,
		DynamicRecordSizingDisabled: true,
	}
}

// A tlsLayer encrypts a connection. Only one goroutine may write; others may close it.
type tlsLayer struct {
	*tls.Conn
	out *recordConn
}

// startTLS does the handshake. first are the bytes that the client has sent already.
func (c *Conn) startTLS(first []byte) error {
	out := &recordConn{Conn: c.Conn, first: first}
	l := &tlsLayer{tls.Server(out, c.server.tls), out}
	c.secure.Store(l)
	timer := time.AfterFunc(c.server.cfg.Handshake, c.reset)
	defer timer.Stop()
	return l.Handshake()
}

// alert tells the client that the connection has failed. A proxy that passes TLS through may turn
// the RST that follows into an orderly end, which elfutils with OpenSSL remembers as a miss.
// crypto/tls sends a fatal alert only for bad records, so it is given some.
func (l *tlsLayer) alert() {
	if !l.ConnectionState().HandshakeComplete || l.SetWriteDeadline(time.Now().Add(alertTimeout)) != nil {
		return
	}
	l.out.broken = true
	var rest [512]byte
	for {
		if _, err := l.Read(rest[:]); err != nil {
			return
		}
	}
}

// closeNotify ends TLS in order. It first finishes the records that a failed write has left.
func (l *tlsLayer) closeNotify() {
	l.out.hold()
	if l.CloseWrite() == nil && l.SetWriteDeadline(time.Now().Add(closeTimeout)) == nil {
		_ = l.out.flush() // the connection is closed anyway
	}
}

// Write implements net.Conn. It encrypts only as much at a time as the recordConn can store. So crypto/tls never sees a failed write,
// after which it could not continue with close_notify.
func (l *tlsLayer) Write(p []byte) (sent int, err error) {
	for part := range slices.Chunk(p, fileBytes) {
		l.out.hold()
		n, err := l.Conn.Write(part)
		if err := cmp.Or(err, l.out.flush()); err != nil {
			return sent, err
		}
		sent += n
	}
	return sent, nil
}

// fileBytes is how much of a file is encrypted at a time.
const fileBytes = 64 << 10

var fileBuffers = sync.Pool{New: func() any { return new([fileBytes]byte) }}

// ReadFrom implements io.ReaderFrom. It uses one buffer until r ends.
func (l *tlsLayer) ReadFrom(r io.Reader) (sent int64, err error) {
	buf := fileBuffers.Get().(*[fileBytes]byte)
	defer fileBuffers.Put(buf)
	for {
		n, err := r.Read(buf[:])
		if n > 0 {
			m, werr := l.Write(buf[:n])
			if sent += int64(m); werr != nil {
				return sent, werr
			}
		}
		if errors.Is(err, io.EOF) {
			return sent, nil
		}
		if err != nil {
			return sent, err
		}
	}
}

// recordsMost is how many bytes of records are sent in one call. It is enough for four full records.
const recordsMost = 4 * (16<<10 + 64)

var recordBuffers = sync.Pool{New: func() any { return new([recordsMost]byte) }}

// badRecord is a change_cipher_spec, which no client sends after the handshake.
const badRecord = "\x14\x03\x03\x00\x01\x01"

// A recordConn sends several records of a TLS connection in one system call.
type recordConn struct {
	net.Conn
	first  []byte // read before the handshake began
	broken bool   // Read returns bad records

	mayRefuse bool // the client got the certificate, and is no browser

	mu      sync.Mutex
	holding bool
	buf     *[recordsMost]byte // nil: it is empty
	n       int
}

// Read implements net.Conn.
func (c *recordConn) Read(p []byte) (int, error) {
	if c.broken {
		for i := range p {
			p[i] = badRecord[i%len(badRecord)]
		}
		return len(p), nil
	}
	if len(c.first) > 0 {
		n := copy(p, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}

// hold makes Write store the records until flush is called or the buffer is full.
func (c *recordConn) hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding = true
}

// Write implements net.Conn.
func (c *recordConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.holding || c.n+len(p) > recordsMost {
		if err := c.send(); err != nil {
			return 0, err
		}
	}
	if !c.holding || len(p) > recordsMost {
		return c.Conn.Write(p)
	}
	if c.buf == nil {
		c.buf = recordBuffers.Get().(*[recordsMost]byte)
	}
	c.n += copy(c.buf[c.n:], p)
	return len(p), nil
}

func (c *recordConn) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding = false
	return c.send()
}

// send sends the stored records, and keeps those that it could not send. The caller holds c.mu.
func (c *recordConn) send() error {
	if c.buf == nil {
		return nil
	}
	if sent, err := c.Conn.Write(c.buf[:c.n]); err != nil {
		c.n = copy(c.buf[:], c.buf[sent:c.n])
		return err
	}
	recordBuffers.Put(c.buf)
	c.buf, c.n = nil, 0
	return nil
}
