package nodeauth

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// handshakeTimeout bounds what the other end of a new connection may take to authenticate.
const handshakeTimeout = 5 * time.Second

// tlsRecord is the first byte of every TLS connection, RFC 8446 section 5.1: a handshake record.
const tlsRecord = 0x16

// protocol keeps other TLS servers of a node, which show the same certificate, from being taken for this one.
const protocol = "symkeep-peer"

// giveKey is what an operator does about a caller with a missing or wrong key.
var giveKey = remedy.Say("if the connecting node belongs to this cluster, give it a copy of security/cluster.key from a member's data directory")

// CopyKey says how this node gets the key of its cluster. k may be nil.
func (k *Keys) CopyKey() remedy.Remedy {
	if k == nil || k.cluster() == "" {
		return remedy.Say("copy security/cluster.key from a member's data directory, and pass it with --cluster-key-file")
	}
	return remedy.Say("if both nodes belong to one cluster, copy security/cluster.key from a working member to %s", k.Path())
}

// ErrKey is wrapped by errors about connections between nodes that do not have the same cluster key.
var ErrKey = errors.New("cluster key")

// ErrPlain is the ErrKey of a connection without a key to a node that demands one.
var ErrPlain = errmsg.New(ErrKey, giveKey, "this cluster requires nodes to authenticate")

// Dial returns conn, just connected to a node, as a connection that is authenticated if this node uses a key. The
// other end must be the node named, unless that is empty. On an error conn is closed.
func (k *Keys) Dial(ctx context.Context, conn net.Conn, node catalog.NodeID) (net.Conn, error) {
	if k == nil {
		return conn, nil
	}
	m := k.current.Load()
	if !m.ring.Secure() {
		return conn, nil
	}
	cert, err := k.certificate(m, m.authorities[0], nil)
	if err != nil {
		conn.Close()
		return nil, err
	}
	var refused error
	t := tls.Client(conn, &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{protocol},
		ServerName:         string(k.cluster()), // lets a node of another cluster tell why it is called
		Certificates:       []tls.Certificate{*cert},
		InsecureSkipVerify: true, // VerifyConnection does all of it
		VerifyConnection: func(cs tls.ConnectionState) error {
			refused = k.verifyMember(cs, m, node, conn.RemoteAddr())
			return refused
		},
	})
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if err := t.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, explainDial(conn.RemoteAddr(), refused, err)
	}
	return &secured{t, conn}, nil
}

func (k *Keys) verifyMember(cs tls.ConnectionState, m *material, want catalog.NodeID, addr net.Addr) error {
	cluster, node, _, err := identify(cs, m.authorities)
	switch ours := k.cluster(); {
	case errors.Is(err, errOtherKey):
		return errmsg.New(ErrKey, k.CopyKey(), "node at %s has a different cluster key", addr)
	case err != nil:
		return fmt.Errorf("node at %s: %w", addr, err)
	case cluster != "" && ours != "" && cluster != ours:
		return fmt.Errorf("node at %s belongs to cluster %s, but this node belongs to %s", addr, cluster, ours)
	case want != "" && node != want:
		return fmt.Errorf("found node %s at %s, expected node %s", node, addr, want)
	}
	return nil
}

// explainDial says why a handshake failed: refused is this node's own reason.
func explainDial(addr net.Addr, refused, err error) error {
	var record tls.RecordHeaderError
	switch {
	case refused != nil:
		return refused
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.As(err, &record):
		return errmsg.New(ErrKey, remedy.Say("if it has no key, run `symkeep cluster secure` in its cluster"),
			"node at %s aborted the handshake, because it has no cluster key or is shutting down", addr)
	}
	return fmt.Errorf("node at %s: %w", addr, err)
}

// A Caller is the other end of an accepted connection.
type Caller struct {
	Node  catalog.NodeID // empty for a plain connection
	Named string         // cluster that the caller expects here, if it said so; known after a failure, too
}

// Accept authenticates the other end of conn, just accepted. A connection that opens with anything but TLS comes
// back with the first byte unread; if this node demands a key the error is ErrPlain, and the caller may answer on it
// before closing it. Bare returns the connection below. After any other error conn is closed. The connection is
// counted against the limit of its host until done is called, which may be called again.
func (k *Keys) Accept(ctx context.Context, conn net.Conn) (out net.Conn, who Caller, done func(), err error) {
	done, err = k.guests.enter(hostOf(conn.RemoteAddr()))
	if err != nil {
		conn.Close()
		return nil, who, func() {}, err
	}
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	var first [1]byte
	if _, err := io.ReadFull(conn, first[:]); err != nil {
		conn.Close()
		return nil, who, done, err
	}
	begun := &begun{Conn: conn, first: first[:]}
	m := k.current.Load()
	if first[0] == tlsRecord && len(m.authorities) == 0 {
		conn.Close()
		return nil, who, done, errmsg.Errorf(ErrKey, "node at %s has a cluster key, but this node has none", conn.RemoteAddr())
	}
	if first[0] != tlsRecord {
		conn.SetDeadline(time.Time{})
		if m.ring.Strict() {
			return begun, who, done, ErrPlain
		}
		k.guests.add(conn, guest{key: Plain})
		return begun, who, done, nil
	}
	out, who, err = k.handshake(ctx, begun, m)
	if err != nil {
		conn.Close()
		return nil, who, done, err
	}
	return out, who, done, nil
}

func (k *Keys) handshake(ctx context.Context, conn *begun, m *material) (net.Conn, Caller, error) {
	var who Caller
	cert, err := k.certificate(m, m.authorities[0], nil)
	if err != nil {
		return nil, who, err
	}
	var refused error
	var by *authority
	cfg := &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{protocol},
		Certificates:           []tls.Certificate{*cert},
		ClientAuth:             tls.RequireAnyClientCert,
		SessionTicketsDisabled: true,
		VerifyConnection: func(cs tls.ConnectionState) error {
			_, who.Node, by, refused = identify(cs, m.authorities)
			return refused
		},
	}
	outer := &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		who.Named = hello.ServerName
		return cfg, nil
	}}
	t := tls.Server(conn, outer)
	if err := t.HandshakeContext(ctx); err != nil {
		if ours := k.cluster(); ours != "" && who.Named != "" && who.Named != string(ours) {
			return nil, who, errmsg.Errorf(ErrOtherCluster, "node at %s rejected this node: it belongs to cluster %.36q, but this node belongs to %s", conn.RemoteAddr(), who.Named, ours)
		}
		return nil, who, explainAccept(conn.RemoteAddr(), refused, err)
	}
	conn.SetDeadline(time.Time{})
	k.guests.add(conn.Conn, guest{key: by.of, node: who.Node})
	return &secured{t, conn.Conn}, who, nil
}

// explainAccept says why a handshake failed: refused is this node's own reason. The caller is the first to verify
// a certificate, and tells its reason to its own log only.
func explainAccept(addr net.Addr, refused, err error) error {
	var alert *net.OpError
	switch {
	case errors.Is(refused, errOtherKey):
		return errmsg.New(ErrKey, giveKey, "node at %s has a different cluster key", addr)
	case errors.As(err, &alert) && alert.Op == "remote error":
		return errmsg.New(ErrKey, giveKey,
			"node at %s rejected this node's certificate: it has a different cluster key, or expects another node at this address", addr)
	}
	return fmt.Errorf("node at %s: %w", addr, err)
}

// Dismiss closes the connections that a node has opened to this one.
func (k *Keys) Dismiss(node func(catalog.NodeID) bool) {
	k.guests.dismiss(func(g guest) bool { return g.node != "" && node(g.node) })
}

// Bare returns the connection below one that Accept gave as plain. Its first byte must have been read.
func Bare(conn net.Conn) net.Conn {
	if b, ok := conn.(*begun); ok && len(b.first) == 0 {
		return b.Conn
	}
	return conn
}

// begun is a connection whose first byte was read too early.
type begun struct {
	net.Conn
	first []byte
}

// Read implements net.Conn.
func (b *begun) Read(p []byte) (int, error) {
	if len(b.first) > 0 && len(p) > 0 {
		n := copy(p, b.first)
		b.first = b.first[n:]
		return n, nil
	}
	return b.Conn.Read(p)
}

// secured is a TLS connection whose Close does not wait for anything. tls.Conn would first send a notice, for up to
// five seconds, and with it what the kernel still has to deliver.
type secured struct {
	*tls.Conn
	below net.Conn
}

// Close implements net.Conn. What was not sent yet is dropped if SO_LINGER of the connection below is 0.
func (s *secured) Close() error { return s.below.Close() }

// NetConn returns the connection below.
func (s *secured) NetConn() net.Conn { return s.below }
