package nodeauth_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

const (
	cluster = "6f1a1d0c-9a3e-4b6f-8a53-0c1f6d2f7b10"
	other   = "0b9cf5a2-21c4-4d55-9e9a-3f1fb1c2d301"
	nodeA   = "11111111-aaaa-4aaa-8aaa-aaaaaaaaaaaa"
	nodeB   = "22222222-bbbb-4bbb-8bbb-bbbbbbbbbbbb"
)

// member makes the keys of a node.
func member(t *testing.T, id catalog.NodeID, of catalog.ClusterID, r nodeauth.Ring) *nodeauth.Keys {
	t.Helper()
	k, err := nodeauth.Load(filepath.Join(t.TempDir(), "security"), id, func() catalog.ClusterID { return of })
	if err == nil {
		err = k.Change(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// meeting is what came of a connection from a to b, over which a sent a line.
type meeting struct {
	dialed, accepted error
	who              nodeauth.Caller
	said             string
}

func meet(t *testing.T, a, b *nodeauth.Keys, expect catalog.NodeID) (m meeting) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	dialed := make(chan error, 1)
	go func() {
		raw, err := net.Dial("tcp", ln.Addr().String())
		if err == nil {
			var conn net.Conn
			if conn, err = a.Dial(t.Context(), raw, expect); err == nil {
				io.WriteString(conn, "hello")
				conn.Close()
			}
		}
		dialed <- err
	}()
	raw, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	conn, who, done, err := b.Accept(t.Context(), raw)
	done()
	m.accepted, m.who = err, who
	if err == nil {
		text, _ := io.ReadAll(conn)
		m.said = string(text)
	}
	raw.Close()
	m.dialed = <-dialed
	return m
}

// TestMeeting: members with a common key know each other by name; all others are told what to do.
func TestMeeting(t *testing.T) {
	one, two := nodeauth.Single(nodeauth.NewKey()), nodeauth.Single(nodeauth.NewKey())
	both, err := nodeauth.ParseRing(one.Secret() + strings.TrimSpace(two.Secret()) + " accept")
	if err != nil {
		t.Fatal(err)
	}
	easing, err := nodeauth.ParseRing("plain accept\n" + one.Secret())
	if err != nil {
		t.Fatal(err)
	}
	plain := nodeauth.Single(nodeauth.Plain)
	for _, tt := range []struct {
		name               string
		from, to           nodeauth.Ring
		fromCluster        catalog.ClusterID
		expect             catalog.NodeID
		ok, plain          bool
		dialSays, acceptOf string // parts of the errors
	}{
		{name: "same key", from: one, to: one, fromCluster: cluster, expect: nodeB, ok: true},
		{name: "any node", from: one, to: one, fromCluster: cluster, ok: true},
		{name: "joiner", from: one, to: one, expect: nodeB, ok: true},
		{name: "old key in a rotation", from: one, to: both, fromCluster: cluster, ok: true},
		{name: "new key in a rotation", from: both, to: one, fromCluster: cluster, ok: true},
		{name: "both plain", from: plain, to: plain, ok: true, plain: true},
		{name: "plain while the cluster is secured", from: plain, to: easing, ok: true, plain: true},
		{name: "TLS while the cluster is secured", from: easing, to: easing, fromCluster: cluster, ok: true},
		{name: "other key", from: two, to: one, fromCluster: cluster, dialSays: "security/cluster.key", acceptOf: "security/cluster.key"},
		{name: "no key", from: plain, to: one, fromCluster: cluster, acceptOf: "security/cluster.key"},
		{name: "key where there is none", from: one, to: plain, fromCluster: cluster, dialSays: "cluster secure", acceptOf: "this node has none"},
		{name: "other node", from: one, to: one, fromCluster: cluster, expect: nodeA, dialSays: "expected node " + nodeA, acceptOf: "expects another node"},
		{name: "other cluster", from: one, to: one, fromCluster: other, dialSays: "belongs to cluster " + cluster, acceptOf: "rejected"},
	} {
		a, b := member(t, nodeA, tt.fromCluster, tt.from), member(t, nodeB, cluster, tt.to)
		m := meet(t, a, b, tt.expect)
		if !tt.ok {
			for _, e := range []struct {
				end  string
				err  error
				want string
			}{{"Dial", m.dialed, tt.dialSays}, {"Accept", m.accepted, tt.acceptOf}} {
				if e.want != "" && (e.err == nil || !strings.Contains(errmsg.Line(e.err), e.want)) {
					t.Errorf("%s: %s error = %v, want %q in it", tt.name, e.end, e.err, e.want)
				}
			}
			continue
		}
		want := nodeauth.Caller{Node: nodeA, Named: string(tt.fromCluster)}
		if tt.plain {
			want = nodeauth.Caller{}
		}
		if m.dialed != nil || m.accepted != nil || m.said != "hello" || m.who != want {
			t.Errorf("%s: dial %v, accept %v, %q of %+v, want \"hello\" of %+v", tt.name, m.dialed, m.accepted, m.said, m.who, want)
		}
	}
}

// TestNoResumption: an earlier session does not spare anybody a full handshake.
func TestNoResumption(t *testing.T) {
	k := member(t, nodeA, cluster, nodeauth.Single(nodeauth.NewKey()))
	cert, err := k.Certificate(&tls.ClientHelloInfo{SignatureSchemes: []tls.SignatureScheme{tls.Ed25519}})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	cfg := &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{*cert}, NextProtos: []string{"symkeep-peer"},
		ServerName: cluster, ClientSessionCache: tls.NewLRUClientSessionCache(4)}
	for range 3 {
		go func() {
			raw, err := ln.Accept()
			if err != nil {
				return
			}
			defer raw.Close()
			if conn, _, done, err := k.Accept(context.Background(), raw); err == nil {
				done()
				io.WriteString(conn, "x")
			}
		}()
		conn, err := tls.Dial("tcp", ln.Addr().String(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		if conn.ConnectionState().DidResume {
			t.Error("a session was resumed, want a full handshake")
		}
		conn.Close()
	}
}

// TestLimit: one host cannot hold more than 64 connections that have not authenticated.
func TestLimit(t *testing.T) {
	k := member(t, nodeA, cluster, nodeauth.Single(nodeauth.Plain))
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	accept := func() (func(), error) {
		c, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		c.Write([]byte("S"))
		raw, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { raw.Close() })
		_, _, done, err := k.Accept(t.Context(), raw)
		return done, err
	}
	var done func()
	for i := range 64 {
		if done, err = accept(); err != nil {
			t.Fatalf("connection %d: %v", i+1, err)
		}
	}
	if _, err := accept(); err == nil {
		t.Error("connection 65 is accepted, want a refusal")
	}
	done()
	if _, err := accept(); err != nil {
		t.Errorf("after one has authenticated: %v", err)
	}
}

// TestDismiss: connections of a node end when it is removed, and no others.
func TestDismiss(t *testing.T) {
	ring := nodeauth.Single(nodeauth.NewKey())
	a, b := member(t, nodeA, cluster, ring), member(t, nodeB, cluster, ring)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	accepted := make(chan net.Conn, 1)
	go func() {
		defer close(accepted)
		if raw, err := ln.Accept(); err == nil {
			if _, _, done, err := b.Accept(context.Background(), raw); err == nil {
				done()
				accepted <- raw
			}
		}
	}()
	raw, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	conn, err := a.Dial(t.Context(), raw, nodeB)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	other, ok := <-accepted
	if !ok {
		t.Fatal("the other node did not accept the connection")
	}
	defer other.Close()
	b.Dismiss(func(id catalog.NodeID) bool { return id == nodeB })
	conn.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read while another node is dismissed: %v, want a timeout", err)
	}
	b.Dismiss(func(id catalog.NodeID) bool { return id == nodeA })
	conn.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := raw.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read after the node was dismissed: %v, want the end of the connection", err)
	}
}

// TestFiles: keys survive a restart, others cannot read them, and an undone change leaves none.
func TestFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "security")
	ring := nodeauth.Single(nodeauth.NewKey())
	load := func() *nodeauth.Keys {
		k, err := nodeauth.Load(dir, nodeA, func() catalog.ClusterID { return cluster })
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	k := load()
	if k.Ring().Secure() {
		t.Error("a node without a file has a key")
	}
	if err := k.Change(ring); err != nil {
		t.Fatal(err)
	}
	if got := load().Ring(); !got.State().Equal(ring.State()) {
		t.Errorf("after a restart the ring is %s, want %s", got, ring)
	}
	for name, want := range map[string]os.FileMode{".": 0o700, nodeauth.KeyFile: 0o600, nodeauth.AuthorityFile: 0o600} {
		if fi, err := os.Stat(filepath.Join(dir, name)); err != nil || fi.Mode().Perm() != want {
			t.Errorf("mode of %s = %v, %v, want %v", name, fi.Mode().Perm(), err, want)
		}
	}
	if err := k.Change(nodeauth.Single(nodeauth.Plain)); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("files left of a node without a key: %v, %v", left, err)
	}
}

// TestCertificate: HTTPS clients that trust ca.crt trust every node, by whatever name or address they reach it, until
// the cluster has another key alone.
func TestCertificate(t *testing.T) {
	before, after := nodeauth.Single(nodeauth.NewKey()), nodeauth.Single(nodeauth.NewKey())
	k := member(t, nodeA, cluster, before)
	pem, err := os.ReadFile(filepath.Join(filepath.Dir(k.Path()), nodeauth.AuthorityFile))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	ln, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{GetCertificate: func(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
		return k.Certificate(h, "sym1.example.org")
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go func() { c.(*tls.Conn).Handshake(); c.Close() }()
		}
	}()
	for _, name := range []string{"", "sym1.example.org", "symbols.example.org"} {
		conn, err := tls.Dial("tcp", ln.Addr().String(), &tls.Config{RootCAs: roots, ServerName: name})
		if err != nil {
			t.Errorf("as %q: %v", name, err)
			continue
		}
		conn.Close()
	}
	changing, err := nodeauth.ParseRing(strings.TrimSpace(before.Secret()) + " accept\n" + after.Secret())
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		ring    nodeauth.Ring
		trusted bool
	}{{changing, true}, {after, false}} {
		if err := k.Change(tt.ring); err != nil {
			t.Fatal(err)
		}
		conn, err := tls.Dial("tcp", ln.Addr().String(), &tls.Config{RootCAs: roots})
		if (err == nil) != tt.trusted {
			t.Errorf("by a client with the former ca.crt, nodes that connect with %v: %v", tt.ring, err)
		}
		if err == nil {
			conn.Close()
		}
	}
}

// TestPackets: a packet is readable with its key only.
func TestPackets(t *testing.T) {
	one := nodeauth.Single(nodeauth.NewKey())
	a, b := member(t, nodeA, cluster, one), member(t, nodeB, cluster, one)
	stranger, plain := member(t, nodeB, cluster, nodeauth.Single(nodeauth.NewKey())), member(t, nodeB, cluster, nodeauth.Single(nodeauth.Plain))
	sealed := a.Seal([]byte("packet"))
	if got, err := b.Open(sealed); err != nil || string(got) != "packet" {
		t.Errorf("Open = %q, %v, want the packet", got, err)
	}
	for name, k := range map[string]*nodeauth.Keys{"another key": stranger, "no key": plain} {
		if _, err := k.Open(sealed); !errors.Is(err, nodeauth.ErrPacket) {
			t.Errorf("Open with %s: error = %v, want %v", name, err, nodeauth.ErrPacket)
		}
	}
	for n := range sealed {
		if _, err := a.Open(sealed[:n]); !errors.Is(err, nodeauth.ErrPacket) {
			t.Fatalf("Open of %d bytes: error = %v, want %v", n, err, nodeauth.ErrPacket)
		}
	}
	if _, err := a.Open([]byte("packet")); !errors.Is(err, nodeauth.ErrPacket) {
		t.Errorf("Open of a packet in the clear: error = %v, want %v", err, nodeauth.ErrPacket)
	}
	if got, err := plain.Open(plain.Seal([]byte("packet"))); err != nil || string(got) != "packet" {
		t.Errorf("Open without a key = %q, %v, want the packet", got, err)
	}
}
