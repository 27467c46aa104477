package gossip

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// Sockets are the TCP listener and the UDP socket of a node, which have the same port.
type Sockets interface {
	memberlist.NodeAwareTransport
	// GetAutoBindPort returns the port.
	GetAutoBindPort() int
}

// A transport passes on to memberlist only messages that cannot end the process, see openPacket. With a cluster key
// it encrypts what memberlist sends and refuses what is of no node with an accepted key. memberlist's own
// encryption cannot be turned on while a node runs, and tells a node with a wrong key nothing.
type transport struct {
	Sockets
	keys *nodeauth.Keys // nil: no encryption
	log  *slog.Logger

	joinFailure atomic.Pointer[error] // explains the latest one, because memberlist passes on only texts

	packets chan *memberlist.Packet
	streams chan net.Conn
	ctx     context.Context // ends with Shutdown
	end     context.CancelFunc
	closed  chan struct{} // the listeners have ended
	kept    atomic.Bool   // Shutdown has no effect, see handOver
	once    sync.Once
	running sync.WaitGroup
}

// bindAttempts are for port 0: the port that TCP gets may be taken for UDP.
const bindAttempts = 10

// openSockets opens the sockets at the bind address of mc.
func openSockets(mc *memberlist.Config, cfg Config) (Sockets, error) {
	addr := net.JoinHostPort(mc.BindAddr, strconv.Itoa(mc.BindPort))
	if cfg.Listen != nil {
		return cfg.Listen(addr)
	}
	for attempt := 1; ; attempt++ {
		sockets, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{mc.BindAddr}, BindPort: mc.BindPort, Logger: mc.Logger})
		if err == nil {
			return sockets, nil
		}
		if mc.BindPort != 0 || attempt == bindAttempts {
			return nil, cmp.Or(bindError(addr), err)
		}
	}
}

// bindError repeats a failed attempt to listen, because memberlist passes on only the text of the error.
func bindError(addr string) error {
	tcp, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", addr)
	if err != nil {
		return err
	}
	return udp.Close()
}

// listen makes memberlist use a transport, and sets the ports that were left open.
func listen(mc *memberlist.Config, cfg Config) error {
	sockets, err := openSockets(mc, cfg)
	if err != nil {
		return err
	}
	mc.BindPort = sockets.GetAutoBindPort()
	mc.AdvertisePort = cmp.Or(mc.AdvertisePort, mc.BindPort)
	mc.UDPBufferSize -= nodeauth.Overhead
	t := &transport{Sockets: sockets, keys: cfg.Keys, log: cfg.Logger, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn), closed: make(chan struct{})}
	t.ctx, t.end = context.WithCancel(context.Background())
	t.running.Go(t.openPackets)
	t.running.Go(t.acceptStreams)
	mc.Transport = t
	return nil
}

// PacketCh implements memberlist.Transport.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh implements memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// WriteTo implements memberlist.Transport.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.Sockets.WriteTo(t.keys.Seal(b), addr)
}

// WriteToAddress implements memberlist.NodeAwareTransport.
func (t *transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	return t.Sockets.WriteToAddress(t.keys.Seal(b), a)
}

// DialTimeout implements memberlist.Transport.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	record := func(err error) {
		if isJoin := a.Name == ""; isJoin && err != nil {
			t.joinFailure.Store(&err)
		}
	}
	conn, err := t.Sockets.DialAddressTimeout(a, timeout)
	if err != nil {
		record(errUnreachable(a.Addr, err))
		return nil, err
	}
	if conn, err = t.keys.Dial(ctx, conn, catalog.NodeID(a.Name)); err != nil {
		record(explainHandshake(a.Addr, err))
		return nil, errors.New(errmsg.Line(err)) // memberlist logs only the text
	}
	received := func(message []byte, err error) { record(t.explainResponse(a.Addr, message, err)) }
	return &checkedConn{Conn: conn, received: received}, nil
}

// openPackets passes packets on until Shutdown.
func (t *transport) openPackets() {
	for {
		select {
		case p := <-t.Sockets.PacketCh():
			b, err := t.keys.Open(p.Buf)
			if err == nil {
				b, err = openPacket(b)
			}
			if err != nil {
				t.log.Debug("rejected gossip packet", "peer", p.From.String(), "err", err)
				continue
			}
			p.Buf = b
			select {
			case t.packets <- p:
			case <-t.ctx.Done():
			}
		case <-t.closed:
			return
		}
	}
}

// acceptStreams authenticates connections until Shutdown.
func (t *transport) acceptStreams() {
	for {
		select {
		case conn := <-t.Sockets.StreamCh():
			t.running.Go(func() { t.accept(conn) })
		case <-t.closed:
			return
		}
	}
}

func (t *transport) accept(conn net.Conn) {
	if t.keys == nil {
		t.pass(conn)
		return
	}
	stop := context.AfterFunc(t.ctx, func() { conn.Close() })
	defer stop()
	out, _, done, err := t.keys.Accept(t.ctx, conn)
	done()
	if errors.Is(err, nodeauth.ErrPlain) {
		_, _ = out.Write(refusal(err))
		out.Close()
	}
	if err != nil {
		if errors.Is(err, nodeauth.ErrKey) || errors.Is(err, nodeauth.ErrOtherCluster) {
			t.log.Warn("rejected gossip connection", "peer", conn.RemoteAddr().String(), "err", err)
		}
		return
	}
	t.pass(out)
}

// pass hands a connection to memberlist.
func (t *transport) pass(conn net.Conn) {
	select {
	case t.streams <- &checkedConn{Conn: conn}:
	case <-t.ctx.Done():
		conn.Close()
	}
}

// A checkedConn is read like a connection on which nothing follows the first message. If memberlist must not get that
// message, reading fails.
type checkedConn struct {
	net.Conn
	message *bytes.Reader // nil before the first Read
	err     error

	received func(message []byte, err error) // may be nil
}

// Read implements net.Conn. The first call waits for the whole message.
func (c *checkedConn) Read(p []byte) (int, error) {
	if c.message == nil {
		var b []byte
		b, c.err = readStream(bufio.NewReader(c.Conn))
		c.message = bytes.NewReader(b)
		if c.received != nil {
			c.received(b, c.err)
		}
	}
	if c.err != nil {
		return 0, c.err
	}
	return c.message.Read(p)
}

// refusal is an error as memberlist v0.6.0 sends it (net.go, errResp): a byte for the type, then a msgpack
// map with one text. A node without a key shows it as the reason why it cannot join.
func refusal(err error) []byte {
	const oneEntry, fiveBytes, text16 = 0x81, 0xa5, 0xda
	text := errmsg.Line(err)
	b := append([]byte{errMsg, oneEntry, fiveBytes}, "Error"...)
	b = binary.BigEndian.AppendUint16(append(b, text16), uint16(len(text)))
	return append(b, text...)
}

// handOver shuts a memberlist down without this transport, so that another one can use it.
func (t *transport) handOver(shutdown func() error) error {
	t.kept.Store(true)
	defer t.kept.Store(false)
	return shutdown()
}

// Shutdown implements memberlist.Transport.
func (t *transport) Shutdown() error {
	if t.kept.Load() {
		return nil
	}
	t.once.Do(func() {
		t.end()
		_ = t.Sockets.Shutdown() // waits until what the listeners have is taken; it has no errors
		close(t.closed)
		t.running.Wait()
	})
	return nil
}
