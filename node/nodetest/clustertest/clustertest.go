// Package clustertest provides the catalog of one node for tests. The test writes the log itself, so there is no Raft and no
// other node.
package clustertest

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/freeport"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/gossip/gossiptest"
	"symkeep/raftfsm"
)

// The members of a Cluster.
const (
	Self catalog.NodeID = "self" // the node under test
	Away catalog.NodeID = "away" // nobody listens at its address
)

// ClusterID is the id of every Cluster.
const ClusterID catalog.ClusterID = "6f2b1c1e-54a8-4b7c-9d0e-3a5f7c9b1d2e"

// A Cluster is the cluster.Client of a node, and applies each command at once. It can also create packages that have one
// file each.
type Cluster struct {
	FSM  *raftfsm.FSM
	Err  error            // returned by all methods of cluster.Client that can fail
	Dead []catalog.NodeID // members that are not alive

	settings sync.Mutex // held by ProposeBasedOn

	t     testing.TB
	mu    sync.Mutex
	index uint64
	count int // packages
}

// New returns a cluster that has the members Self and Away. It ends with the test.
func New(t testing.TB) *Cluster {
	t.Helper()
	return NewAt(t, raftfsm.MaxFeature)
}

// NewAt is New at a feature level. A test may use a level below raftfsm.PreviousFeature to write old data, and then raises it.
func NewAt(t testing.TB, level int) *Cluster {
	t.Helper()
	fsm, err := raftfsm.Open(filepath.Join(MemoryDir(t), "fsm.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { fsm.Close() })
	c := &Cluster{FSM: fsm, t: t}
	c.Apply(raftfsm.CreateCluster{ClusterID: ClusterID, Settings: catalog.DefaultSettings()})
	c.Apply(raftfsm.RaiseFeature{Level: level})
	for _, id := range []catalog.NodeID{Self, Away} {
		c.Apply(raftfsm.PutMember{Member: catalog.Member{ID: id, Name: string(id), PeerAddr: UnusedAddr(t), HTTPAddr: "a:1", GossipAddr: "a:2"}})
	}
	c.Apply(raftfsm.Tick{Millis: 1})
	return c
}

// Gossip returns the gossip of the node Self, which has seen no other node.
func Gossip(t *testing.T) *gossip.Gossip {
	t.Helper()
	g, err := gossip.New(gossip.Config{
		Self:     gossip.Meta{NodeID: catalog.NodeID(ClusterID), ClusterID: ClusterID, Name: "self", PeerAddr: "127.0.0.1:1", HTTPAddr: "127.0.0.1:1"},
		BindAddr: "127.0.0.1:0", Listen: gossiptest.Listen(new(memnet.Network).NewHost()), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })
	return g
}

// UnusedAddr returns a loopback address at which nobody listens.
func UnusedAddr(t testing.TB) string {
	t.Helper()
	return "127.0.0.1:" + freeport.Port(t)
}

// Apply appends a command to the log. It fails the test if the catalog refuses the command.
func (c *Cluster) Apply(cmd raftfsm.Command) raftfsm.Result {
	c.t.Helper()
	res := c.apply(cmd)
	if err := res.AsError(); err != nil {
		c.t.Fatalf("apply %T: %v", cmd, err)
	}
	return res
}

func (c *Cluster) apply(cmd raftfsm.Command) raftfsm.Result {
	b, err := raftfsm.Encode(cmd)
	if err != nil {
		c.t.Errorf("encode %T: %v", cmd, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index = max(c.index, c.FSM.AppliedIndex()) + 1 // the test may fill the catalog itself
	return c.FSM.Apply(&raft.Log{Index: c.index, Term: 1, Type: raft.LogCommand, Data: b}).(raftfsm.Result)
}

// Propose implements cluster.Client.
func (c *Cluster) Propose(_ context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	if c.Err != nil {
		return raftfsm.Result{}, c.Err
	}
	res := c.apply(cmd)
	return res, res.AsError()
}

// ProposeForAgent implements cluster.Client.
func (c *Cluster) ProposeForAgent(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	return c.Propose(ctx, cmd)
}

// ProposeBasedOn implements cluster.Client.
func (c *Cluster) ProposeBasedOn(ctx context.Context, cmd raftfsm.Command, base catalog.Revision) (raftfsm.Result, error) {
	c.settings.Lock()
	defer c.settings.Unlock()
	if err := cluster.CheckRevision(c.FSM, base); err != nil {
		return raftfsm.Result{}, err
	}
	return c.Propose(ctx, cmd)
}

// LeaderMissing implements cluster.Client.
func (c *Cluster) LeaderMissing() error { return c.Err }

// ConfirmApplied implements cluster.Client.
func (c *Cluster) ConfirmApplied(context.Context) error { return c.Err }

// ConfirmComplete implements cluster.Client.
func (c *Cluster) ConfirmComplete(context.Context) error { return c.Err }

// Alive implements cluster.Client.
func (c *Cluster) Alive(id catalog.NodeID) bool { return !slices.Contains(c.Dead, id) }

// PeerAddr implements cluster.Client.
func (c *Cluster) PeerAddr(id catalog.NodeID) string {
	m, err := c.FSM.Member(id)
	if err != nil {
		return ""
	}
	return m.PeerAddr
}

// Open opens a package with one file, which both members have.
func (c *Cluster) Open(path string) catalog.PackageID {
	c.t.Helper()
	return c.OpenBlob(path, catalog.Digest{byte(c.count + 1), 1})
}

// OpenBlob is Open for a file with a given digest.
func (c *Cluster) OpenBlob(path string, d catalog.Digest) catalog.PackageID {
	c.t.Helper()
	c.count++
	id := catalog.PackageID(fmt.Sprintf("01JD3Z%020d", c.count))
	c.Apply(raftfsm.OpenPackage{ID: id, IdempotencyKey: string(id), Product: "app", Version: fmt.Sprint(c.count), LeaseMillis: catalog.PackageLease.Milliseconds()})
	c.Apply(raftfsm.AddFiles{Package: id, Files: []raftfsm.FileEntry{{Path: path, Size: 10, SHA256: d}}})
	c.Apply(raftfsm.PutReceipts{Receipts: []catalog.Receipt{{Digest: d, RawSize: 10, Holders: []catalog.NodeID{Self, Away},
		Packed: catalog.Packed{SHA256: catalog.Digest{byte(c.count), 2}, Size: 5, Container: catalog.ContainerCab}}}})
	return id
}

// Commit commits a package of one file.
func (c *Cluster) Commit(path string) catalog.PackageID {
	c.t.Helper()
	id := c.Open(path)
	c.Apply(raftfsm.CommitPackage{Package: id, Files: 1})
	return id
}

// Report claims a package for Self and adds the keys of its file. It returns the token of the claim.
func (c *Cluster) Report(id catalog.PackageID, keys ...symid.Key) (token uint64) {
	c.t.Helper()
	token = c.Apply(raftfsm.ClaimValidation{Package: id, Node: Self}).Index
	r := catalog.FileReport{Kind: catalog.KindPDB, Quality: []catalog.Quality{catalog.QualityPublic, catalog.QualityLines}}
	for _, k := range keys {
		r.Keys = append(r.Keys, catalog.RankedKey{Key: k, Rank: 5})
	}
	c.Apply(raftfsm.AddKeys{Package: id, Token: token, Reports: []catalog.FileReport{r}})
	return token
}

// CommitValidated commits a package with one file, and records the findings and the verdict that follows from them.
func (c *Cluster) CommitValidated(path string, findings []catalog.Finding, keys ...symid.Key) catalog.PackageID {
	c.t.Helper()
	id := c.Commit(path)
	token := c.Report(id, keys...)
	if len(findings) > 0 {
		c.Apply(raftfsm.AddFindings{Package: id, Token: token, Findings: findings})
	}
	c.Apply(raftfsm.RecordVerdict{Package: id, Token: token, Files: 1})
	return id
}

// CommitGood commits a package with one file, and records that it is good.
func (c *Cluster) CommitGood(path string, keys ...symid.Key) catalog.PackageID {
	c.t.Helper()
	return c.CommitValidated(path, nil, keys...)
}
