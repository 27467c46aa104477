package conns

import (
	"bytes"
	"container/list"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"

	"symkeep/internal/serve/deliver"
	"symkeep/internal/sys/forwarder"
)

// A Conn is a connection that the server has accepted. If there are TLS settings and the client's first byte begins a TLS
// handshake, the connection is encrypted from then on.
//
// Only Close ends the connection in order. If the process dies, the kernel sends a RST. After a FIN, SymSrv would cache the part of a
// file that it has received as the whole file. The exception is a download with EndInOrder.
type Conn struct {
	net.Conn
	server *Conns
	client netip.Addr               // without a zone; see ClientAddr
	begun  bool                     // the first bytes have been read
	secure atomic.Pointer[tlsLayer] // nil: the connection is plain
	broken atomic.Bool              // Close sends a RST, unless orderly is set
	asked  bool                     // the client has sent a whole request

	checkOwner sync.Once // see OwnerOf
	owner      Owner

	fresh *list.Element // see freshConns, which guards both
	from  netip.Prefix

	download   download
	downloaded atomic.Bool // some response on the connection was a download
	orderly    atomic.Bool // the client may be receiving a body with EndInOrder

	entered atomic.Int64 // the moment at which the present phase began

	mu    sync.Mutex    // held while expire or Abort sets a deadline
	cause deliver.Cause // see Abort
}

// ClientAddr returns the address of the client or proxy at the other end of a connection. It is not valid if the connection is not TCP.
func ClientAddr(conn net.Conn) netip.Addr {
	if c, ok := conn.(*Conn); ok {
		return c.client
	}
	t, _ := conn.RemoteAddr().(*net.TCPAddr)
	return t.AddrPort().Addr().Unmap().WithZone("")
}

// An Owner is the kind of program that has opened a connection within this machine.
type Owner int

// Owners.
const (
	OwnAccount   Owner = iota // a client that runs under the node's account, as far as the operating system can tell
	OtherAccount              // also if Linux doesn't know the account
	Forwarder                 // a known proxy or port forwarder
)

// OwnerOf returns who has opened a connection from this machine. Only the first call for a connection asks the operating system.
func OwnerOf(conn net.Conn) Owner {
	c, ok := conn.(*Conn)
	if !ok {
		return OwnAccount
	}
	c.checkOwner.Do(func() {
		switch tcp, ok := tcpOf(c.Conn).(*net.TCPConn); {
		case !ok: // a simulated network
		case forwarder.AccountOf(tcp) != forwarder.OwnAccount:
			c.owner = OtherAccount
		case forwarder.IsClient(tcp): // last, because it is slow
			c.owner = Forwarder
		}
	})
	return c.owner
}

// Encrypted reports whether requests come over TLS.
func (c *Conn) Encrypted() bool { return c.secure.Load() != nil }

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.read(p)
	if err == nil && c.beginsLongHead(p[:n]) {
		return c.readLongHead(p, n)
	}
	return n, err
}

// read returns decrypted bytes. If the client has sent no HTTP yet, all errors become io.EOF, because fasthttp would answer others.
func (c *Conn) read(p []byte) (int, error) {
	if l := c.secure.Load(); l != nil {
		return l.Read(p)
	}
	n, err := c.Conn.Read(p)
	if c.begun || c.server.tls == nil {
		return n, err
	}
	c.begun = true
	if n > 0 && p[0] == recordHandshake {
		switch n, err = 0, c.startTLS(bytes.Clone(p[:n])); {
		case err == nil:
			n, err = c.secure.Load().Read(p)
		case !errors.Is(err, os.ErrDeadlineExceeded):
			c.reportRefusal()
			return 0, io.EOF // a RST could discard the alert that tells the client why the handshake failed
		}
	}
	if n > 0 {
		return n, err
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		c.reportRefusal()
	}
	if !errors.Is(err, io.EOF) {
		c.BreakOff() // the request may be on its way, and elfutils would remember an orderly end as a miss
	}
	return 0, io.EOF
}

// Write implements net.Conn. If it fails, the connection is aborted: fasthttp also writes the last bytes of an
// answer, after its body has ended.
func (c *Conn) Write(p []byte) (int, error) {
	if c.download.active {
		return c.writeDownload(p)
	}
	return c.write(p)
}

func (c *Conn) write(p []byte) (n int, err error) {
	if l := c.secure.Load(); l != nil {
		n, err = l.Write(p)
	} else {
		n, err = c.Conn.Write(p)
	}
	if err != nil {
		c.failWrite(err)
	}
	return n, err
}

// ReadFrom implements io.ReaderFrom: a plain TCP connection sends files with sendfile.
func (c *Conn) ReadFrom(r io.Reader) (int64, error) {
	if l := c.secure.Load(); l != nil {
		return l.ReadFrom(r)
	}
	return io.Copy(c.Conn, r)
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	if c.broken.Load() && !c.orderly.Load() {
		return tcpOf(c.Conn).Close()
	}
	c.setLinger(lingerDefault) // the kernel may still have bytes for a slow client
	if l := c.secure.Load(); l != nil {
		if c.orderly.Load() {
			c.allowBacklog()
		}
		l.closeNotify()
	}
	if c.server.closeLater(c) {
		return nil
	}
	return tcpOf(c.Conn).Close()
}

// BreakOff makes the next Close a RST, after an alert if there is TLS, unless a body with EndInOrder has begun. Only the goroutine
// that serves the connection may call it.
func (c *Conn) BreakOff() {
	if l := c.secure.Load(); l != nil && !c.orderly.Load() {
		l.alert()
	}
	c.broken.Store(true)
}

// Values of SO_LINGER, as net.TCPConn.SetLinger takes them.
const (
	lingerNone    = 0  // closing the socket discards unsent bytes, and sends a RST
	lingerDefault = -1 // closing the socket sends all bytes, and then a FIN
)

func (c *Conn) setLinger(seconds int) {
	if l, ok := tcpOf(c.Conn).(interface{ SetLinger(sec int) error }); ok {
		_ = l.SetLinger(seconds) // it fails if the connection is closed already
	}
}

// tcpOf returns the connection that carries a TLS one, or conn itself.
func tcpOf(conn net.Conn) net.Conn {
	for {
		t, ok := conn.(interface{ NetConn() net.Conn })
		if !ok {
			return conn
		}
		conn = t.NetConn()
	}
}

// reset ends a connection with a RST, unless a body with EndInOrder has begun.
func (c *Conn) reset() {
	c.broken.Store(true)
	tcpOf(c.Conn).Close()
}
