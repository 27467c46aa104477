// Package realnode runs nodes in the process of a test, for the tests of clients. A node either has real sockets, or runs on a
// network in memory for a test in virtual time. A proxy injects faults between a node and its client.
package realnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/testenv/freeport"
	"symkeep/internal/testenv/memnet"
	"symkeep/node"
	"symkeep/node/internal/cluster/gossip/gossiptest"
	"symkeep/node/nodetest/childtest"
	"symkeep/raftfsm"
)

// Network connects the nodes, proxies and clients of all tests in virtual time.
var Network memnet.Network

// A Node is a running node.
type Node struct {
	Name      string
	ID        catalog.NodeID
	ClusterID catalog.ClusterID
	URL       string
	DataDir   string
	Client    *api.Client  // bypasses the proxies
	Dial      api.DialFunc // reaches the node and its proxies
	Host      *memnet.Host // for partitions; nil with real sockets

	cfg    node.Config
	dir    string
	listen func(network, addr string) (net.Listener, error)
	stop   func() error
}

var shared struct {
	sync.Mutex
	node *Node
}

// Main runs the tests of a package, and returns the exit status. Call it from TestMain, because the test binary is also the
// validator process of its nodes.
func Main(m *testing.M) int {
	// The first header starts the goroutine in which fasthttp updates its date. It never ends, so no simulation may own it.
	new(fasthttp.ResponseHeader).Header()
	debug.SetGCPercent(400) // the heaps are small, so the collector would run all the time
	status := childtest.Main(m, node.ValidateChild)
	if shared.node == nil {
		return status
	}
	if err := shared.node.remove(); err != nil {
		fmt.Fprintln(os.Stderr, "shared node:", err)
		return 1
	}
	return status
}

// Shared returns a node with real sockets that the tests of a package share, to save CPU time. Don't change its settings, and
// remember that your files may be deduplicated or conflict with those of another test.
func Shared(t *testing.T) *Node {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.node == nil {
		shared.node = newNode(t, nil, nil)
		shared.node.Resume(t)
	}
	return shared.node
}

// Start returns an empty node with real sockets that stops when the test ends. It joins the cluster of the members, if there are any.
func Start(t *testing.T, members ...*Node) *Node {
	t.Helper()
	return start(t, nil, members)
}

// Simulate is Start on Network, for a test inside memnet.Simulate.
func Simulate(t *testing.T, members ...*Node) *Node {
	t.Helper()
	return start(t, Network.NewHost(), members)
}

// SimulateCluster returns the nodes n1, n2 and so on of a healthy cluster on Network. The leader is n1.
func SimulateCluster(t *testing.T, size int) (nodes []*Node) {
	t.Helper()
	for range size {
		nodes = append(nodes, Simulate(t, nodes...))
	}
	return nodes
}

func start(t *testing.T, host *memnet.Host, members []*Node) *Node {
	t.Helper()
	n := newNode(t, host, members)
	t.Cleanup(func() {
		if err := n.remove(); err != nil {
			t.Errorf("stop node %s: %v", n.Name, err)
		}
	})
	n.Resume(t)
	return n
}

func newNode(t *testing.T, host *memnet.Host, members []*Node) *Node {
	t.Helper()
	n := &Node{Name: fmt.Sprint("n", len(members)+1), Host: host, cfg: node.DefaultConfig(), stop: func() error { return nil }}
	n.Dial, n.listen = new(net.Dialer).DialContext, net.Listen
	if host != nil {
		n.Dial, n.listen = host.DialContext, host.Listen
		listenLocal := func(string) (net.Listener, error) { return host.Listen("tcp", "127.0.0.1:0") }
		n.cfg.UseSockets(host.Listen, listenLocal, gossiptest.Listen(host), host.DialContext)
	}
	n.dir = makeDir(t, host != nil)
	n.DataDir = filepath.Join(n.dir, "data")
	n.cfg.Name, n.cfg.DataDir, n.cfg.Version = n.Name, n.DataDir, "devel"
	n.cfg.HTTPAddr, n.cfg.PeerAddr, n.cfg.GossipAddr = n.freeAddr(t), n.freeAddr(t), n.freeAddr(t)
	for _, m := range members {
		n.cfg.Join = append(n.cfg.Join, m.cfg.GossipAddr)
	}
	n.cfg.ValidatorCommand = childtest.Command(t, n.faultFile())
	n.cfg.Disk.Ballast = -1
	n.cfg.Logger = slog.New(slog.DiscardHandler)
	n.URL = "http://" + n.cfg.HTTPAddr
	n.Client = n.NewClient(t, n.URL)
	return n
}

// makeDir makes a temporary directory. A simulated node syncs thousands of writes in a minute of virtual time, so its directory is
// in memory if the system has room there.
func makeDir(t *testing.T, simulated bool) string {
	t.Helper()
	const memory, needed = "/dev/shm", 1 << 30
	parent := ""
	if _, free, err := (blobstore.OS{}).Usage(memory); simulated && err == nil && free >= needed {
		parent = memory
	}
	dir, err := os.MkdirTemp(parent, "symkeep-test-")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func (n *Node) freeAddr(t *testing.T) string {
	t.Helper()
	if n.Host == nil {
		return "127.0.0.1:" + freeport.Port(t)
	}
	ln, err := n.listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	return ln.Addr().String()
}

// NewClient returns a client for the node or one of its proxies.
func (n *Node) NewClient(t *testing.T, url string) *api.Client {
	t.Helper()
	c, err := api.NewClient(url)
	if err != nil {
		t.Fatal(err)
	}
	c.UseDialer(n.Dial)
	t.Cleanup(c.Close)
	return c
}

// Resume starts a stopped node, and waits until it has a leader. A new node also waits until its cluster is healthy.
func (n *Node) Resume(t *testing.T) {
	t.Helper()
	instance, err := node.New(n.cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- instance.Run(ctx) }()
	n.stop = sync.OnceValue(func() error {
		n.Client.Close()
		cancel()
		return <-ended
	})
	isNew := n.ID == ""
	Eventually(t, n.Name+" is ready", func() bool {
		status, err := n.Client.Cluster(ctx)
		if err != nil || status.Leader == "" {
			return false
		}
		n.ID, n.ClusterID = status.AnsweredBy, status.ClusterID
		isMember := slices.ContainsFunc(status.Nodes, func(m api.NodeStatus) bool { return m.Name == n.Name })
		return !isNew || isMember && status.Healthy && status.Feature == raftfsm.MaxFeature
	})
}

// Stop stops the node. It remains a member of its cluster.
func (n *Node) Stop() error { return n.stop() }

func (n *Node) remove() error {
	err := n.stop()
	return errors.Join(err, os.RemoveAll(n.dir))
}

func (n *Node) faultFile() string { return filepath.Join(n.dir, "fault") }

// BreakValidator makes new validator processes misbehave, for example with "exit" or "hang". An empty fault repairs them.
func (n *Node) BreakValidator(t *testing.T, fault string) {
	t.Helper()
	if err := os.WriteFile(n.faultFile(), []byte(fault), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Packages returns all packages in the order in which they were opened.
func (n *Node) Packages(t *testing.T) (all []catalog.Package) {
	t.Helper()
	for query := (api.PackagesQuery{}); ; {
		page, err := n.Client.Packages(t.Context(), query)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, page.Packages...)
		if page.Next == "" {
			slices.SortFunc(all, func(a, b catalog.Package) int { return cmp.Compare(a.OpenedIndex, b.OpenedIndex) })
			return all
		}
		query.Before = catalog.PackageID(page.Next)
	}
}

// Eventually waits for a condition. Its time limit only detects a hang.
func Eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(3 * time.Minute)
	for pause := 10 * time.Millisecond; !condition(); pause = min(2*pause, 250*time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timeout while waiting until %s", what)
		}
		time.Sleep(pause)
	}
}
