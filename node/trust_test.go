package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// startSecure starts k nodes of a cluster with a key.
func startSecure(t *testing.T, k int) []*testNode {
	t.Helper()
	var nodes []*testNode
	for i := range k {
		n := newTestNode(t, string(rune('a'+i)))
		n.cfg.Secure = true
		if i > 0 {
			n.cfg.Join, n.cfg.ClusterKeyFile = []string{nodes[0].gossip.Addr()}, nodes[0].keys.Path()
		}
		n.start()
		nodes = append(nodes, n)
	}
	awaitHealthy(t, nodes...)
	if !nodes[0].settings().Access.API {
		t.Error("a new cluster with a key does not ask clients for tokens")
	}
	if _, err := nodes[0].tokenRegistry.SetAccess(t.Context(), api.AccessRequest{API: api.AccessOpen}); err != nil { // the tests do not send tokens
		t.Fatal(err)
	}
	return nodes
}

// TestSecureCluster expects that nodes with the key form a cluster. Other nodes cannot use Raft or /peer/v1, and get an
// error that says what they need.
func TestSecureCluster(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startSecure(t, 3)
		inSteps(t, nodes, []step{
			{"wrong keys", testWrongKeys}, // first, because a blob on the new member would be another reason not to remove it
			{"serve", testServe},
			{"plain", testPlainRefused},
			{"other node", testOtherNode},
			{"HTTPS", testOwnCertificate},
			{"no secrets", testNoSecrets},
			{"no leader", testLeaderStops},
			{"removed", testRemovedRefused},
			{"key lost", testKeyLost},
		})
	})
}

// testWrongKeys expects that a node that joins with another key or without one reports the problem within seconds, and that
// a member does so, too.
func testWrongKeys(t *testing.T, nodes []*testNode) {
	other := filepath.Join(t.TempDir(), "other.key")
	if err := os.WriteFile(other, []byte(nodeauth.Single(nodeauth.NewKey()).Secret()), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"", other} {
		n := newTestNode(t, "stranger")
		n.cfg.Join, n.cfg.ClusterKeyFile = []string{nodes[0].gossip.Addr()}, file
		said := len(nodes[0].log.String())
		n.start()
		eventually(t, 10*time.Second, func() bool {
			return strings.Contains(n.log.String(), "--cluster-key-file") && strings.Contains(nodes[0].log.String()[said:], "security/cluster.key")
		}, func() string {
			return "with key " + file + " one of the logs does not say how to copy the key:\n" + n.log.String() + "\n" + nodes[0].log.String()[said:]
		})
		if n.ClusterID() != "" {
			t.Errorf("with key %q the node joined", file)
		}
		n.halt()
		if file == "" {
			continue
		}
		n.cfg.ClusterKeyFile = nodes[0].keys.Path() // the operator corrects the configuration
		n.start()
		eventually(t, 20*time.Second, func() bool { return n.ClusterID() != "" }, func() string { return "with the right key the node does not join:\n" + n.log.String() })
		err := nodes[0].memberChanges.RemoveMember(t.Context(), api.NodeRequest{Node: "stranger"})
		if text := errText(err); !strings.Contains(text, "symkeep cluster drain stranger") || strings.Contains(text, "http://") {
			t.Errorf("removal of a live member = %v, want a refusal that sends no token over plain HTTP", err)
		}
		if err := nodes[0].memberChanges.RemoveMember(t.Context(), api.NodeRequest{Node: "stranger", Force: true}); err != nil {
			t.Fatal(err)
		}
		n.halt()
	}
	awaitHealthy(t, nodes...)
}

// testPlainRefused expects that connections without a key cannot use Raft or /peer/v1.
func testPlainRefused(t *testing.T, nodes []*testNode) {
	n := nodes[0]
	for _, cluster := range []catalog.ClusterID{n.ClusterID(), ""} {
		c := peerapi.NewClient(peerapi.Dialer{DialContext: testNet.DialContext, Cluster: func() catalog.ClusterID { return cluster }})
		_, err := c.Status(t.Context(), n.peerAdvertised)
		c.Close()
		if !errors.Is(err, api.ErrRefused) || !strings.Contains(errmsg.Line(err), "security/cluster.key") {
			t.Errorf("status asked without a key = %v, want ErrRefused that names the key file", err)
		}
	}
	conn, err := peerapi.Dialer{DialContext: testNet.DialContext, Cluster: n.ClusterID}.Dial(t.Context(), n.peerAdvertised, peerapi.KindRaft)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	wantClosed(t, "a raft connection without a key", conn)
}

// testOwnCertificate expects that clients that trust the certificate authority of the cluster can use HTTPS with each node.
func testOwnCertificate(t *testing.T, nodes []*testNode) {
	pem, err := os.ReadFile(filepath.Join(filepath.Dir(nodes[0].keys.Path()), nodeauth.AuthorityFile))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	c := &http.Client{Transport: &http.Transport{DialContext: testNet.DialContext, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	for _, n := range nodes {
		resp, err := c.Get("https://" + n.httpAdvertised + "/livez")
		if err != nil {
			t.Errorf("HTTPS from %s: %v", n.cfg.Name, err)
			continue
		}
		resp.Body.Close()
	}
}

// testOtherNode expects an error if another member answers at the address of a member.
func testOtherNode(t *testing.T, nodes []*testNode) {
	_, err := nodes[0].peers.Status(t.Context(), peerapi.AddrOf(nodes[1].id.Node, nodes[2].peerAdvertised))
	if err == nil || !strings.Contains(errmsg.Line(err), "found node "+string(nodes[2].id.Node)) {
		t.Errorf("status of b at the address of c = %v, want an error that says who answers", err)
	}
	if st, err := nodes[0].peers.Status(t.Context(), nodes[1].addr()); err != nil || st.ID != nodes[1].id.Node {
		t.Errorf("status of b = that of %s, %v", st.ID, err)
	}
}

// testNoSecrets expects that only the key file has the cluster key, and that other users of the machine cannot read this
// file. So backups of the catalog do not have the key either.
func testNoSecrets(t *testing.T, nodes []*testNode) {
	secret := strings.TrimSpace(nodes[0].keys.Ring().Secret())[:30]
	for _, n := range nodes {
		if strings.Contains(n.log.String(), secret) {
			t.Errorf("the log of %s has the key", n.cfg.Name)
		}
		err := filepath.WalkDir(n.cfg.DataDir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() || path == n.keys.Path() {
				return nil // files may be deleted meanwhile
			}
			if b, err := os.ReadFile(path); err == nil && strings.Contains(string(b), secret) {
				t.Errorf("%s has the key", path)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
		for _, dir := range []string{n.cfg.DataDir, filepath.Dir(n.keys.Path())} {
			if fi, err := os.Stat(dir); err != nil || fi.Mode().Perm() != 0o700 {
				t.Errorf("mode of %s = %v, %v, want 0700", dir, fi.Mode().Perm(), err)
			}
		}
	}
}

// testRemovedRefused expects that a removed node, which still has the key, only gets the answer that it is not a member, and
// that its open connections are closed.
func testRemovedRefused(t *testing.T, nodes []*testNode) {
	leader, others := leaderOf(t, nodes...)
	gone := others[0]
	if _, err := gone.peers.Status(t.Context(), leader.addr()); err != nil {
		t.Fatal(err)
	}
	if err := leader.memberChanges.RemoveMember(t.Context(), api.NodeRequest{Node: gone.cfg.Name, Force: true}); err != nil {
		t.Fatal(err)
	}
	eventually(t, 5*time.Second, func() bool {
		_, err := gone.peers.Status(t.Context(), leader.addr())
		return errors.Is(err, catalog.ErrNotFound)
	}, func() string {
		_, err := gone.peers.Status(t.Context(), leader.addr())
		return "status asked by a removed member = " + errText(err) + ", want that there is no such route for it"
	})
	if err := gone.memberChanges.AskRemoval(t.Context(), leader.addr(), peerapi.Departure{Node: gone.id.Node}); err != nil {
		t.Errorf("departure of a member that the leader has removed without an answer = %v, want nil", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := gone.ingester.OpenPackage(ctx, api.OpenRequest{Product: "app", Version: "1", IdempotencyKey: "k"}); errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("open at a removed member = %v, want no ErrNotFound: clients take it for the end of the package", err)
	}
	_, err := gone.peers.Join(t.Context(), leader.addr(), peerapi.JoinRequest{Member: gone.memberChanges.Self(), Feature: raftfsm.MaxFeature})
	wantError(t, "join of a removed member", err, catalog.ErrConflict)
	conn, err := peerapi.Dialer{DialContext: testNet.DialContext, Cluster: gone.ClusterID, Keys: gone.keys}.Dial(t.Context(), leader.addr(), peerapi.KindRaft)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	wantClosed(t, "a raft connection of a removed member", conn)
}

// testKeyLost expects that a member without its key gets the advice to copy the key, and not to run without one.
func testKeyLost(t *testing.T, nodes []*testNode) {
	n := nodes[0]
	n.halt()
	if err := os.Remove(n.keys.Path()); err != nil {
		t.Fatal(err)
	}
	n.cfg.PeerAddr, n.cfg.Advertise = "0.0.0.0:0", "192.0.2.1" // the node does not start, so it does not connect to other hosts
	_, err := New(n.cfg)
	wantError(t, "start without the key", err, catalog.ErrInvalid)
	if text := errText(err); !strings.Contains(text, n.keys.Path()) || !strings.Contains(text, "copy it from another member") {
		t.Errorf("start without the key = %v, want an error that says where to copy it to", err)
	}
}

func errText(err error) string {
	if err == nil {
		return "nil"
	}
	return errmsg.Line(err)
}

// TestStopIfDataLostSecure expects that calls from members of another cluster count although they have another key, see
// TestStopIfDataLost.
func TestStopIfDataLostSecure(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "n1")
		n.cfg.NewCluster, n.cfg.Secure = Yes, true
		n.start()
		awaitHealthy(t, n)
		theirs := func() catalog.ClusterID { return "7f2b1c1e-54a8-4b7c-9d0e-3a5f7c9b1d2e" }
		keys, err := nodeauth.Load(t.TempDir(), "5b1f8d5e-27ab-4b53-9b7a-0d1f6f3f3a11", theirs)
		if err == nil {
			err = keys.Change(nodeauth.Single(nodeauth.NewKey()))
		}
		if err != nil {
			t.Fatal(err)
		}
		c := peerapi.NewClient(peerapi.Dialer{DialContext: testNet.DialContext, Cluster: theirs, Keys: keys})
		defer c.Close()
		_, err = c.Status(t.Context(), n.peerAdvertised)
		wantError(t, "status asked from another cluster", err, catalog.ErrUnavailable)
		eventually(t, 5*time.Second, func() bool { return n.leader.ConfirmComplete(t.Context()) != nil }, func() string {
			return "a new cluster vouches for misses while members of another one look for their own here"
		})
	})
}

// TestSilentCallers expects that connections on which nothing is sent are closed after the time for a handshake, and do not
// prevent members from connecting.
func TestSilentCallers(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startSecure(t, 1)[0]
		for range 80 {
			c, err := testNet.DialContext(t.Context(), "tcp", n.peerAdvertised)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
		}
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		c := peerapi.NewClient(peerapi.Dialer{DialContext: testNet.DialContext, Cluster: n.ClusterID, Keys: n.keys})
		defer c.Close()
		var err error
		eventually(t, 12*time.Second, func() bool {
			_, err = c.Status(ctx, n.addr())
			return err == nil
		}, func() string { return "nobody gets in after silent callers: " + errText(err) })
	})
}
