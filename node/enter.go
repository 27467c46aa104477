package node

import (
	"context"
	"fmt"
	"path/filepath"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/consensus"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/peernet"
	"symkeep/node/internal/cluster/raftstore"
)

// ClusterID returns the cluster this node belongs to, empty before it joins one.
func (n *Node) ClusterID() catalog.ClusterID {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.id.Cluster
}

func (n *Node) setCluster(id catalog.ClusterID) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.id.SetCluster(id)
}

// consensus returns raft, nil before the node belongs to a cluster. It takes no lock, because Raft calls back while enter starts it.
func (n *Node) consensus() *consensus.Instance { return n.cons.Load() }

// awaitRaft waits until this node belongs to a cluster. It returns false if ctx ends first.
func (n *Node) awaitRaft(ctx context.Context) bool {
	select {
	case <-n.entered:
		return true
	case <-ctx.Done():
		return false
	}
}

// enter permanently records which cluster this node belongs to, and starts Raft. Later calls do nothing.
func (n *Node) enter(cluster catalog.ClusterID) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.consensus() != nil || n.closed {
		return nil
	}
	if n.id.Cluster == "" {
		if err := raftstore.Create(n.raftDir(), n.log); err != nil {
			return err
		}
	}
	if err := n.id.SetCluster(cluster); err != nil {
		return err
	}
	isFounding, err := n.id.IsFounding()
	if err != nil {
		return err
	}
	if err := n.notifier.Enter(cluster); err != nil {
		return err
	}
	fresh := n.fsm.AppliedIndex() == 0
	stream := peernet.NewStream(n.listener.Raft, n.peerAdvertised, n.peerDialer())
	n.stream.Store(stream)
	c, err := consensus.Open(consensus.Config{
		Self: n.id.Node, Dir: n.raftDir(), Catalog: n.fsm, Guard: n.guard, Stream: stream, Addresses: n.memberChanges, WrapLog: n.cfg.wrapLog,
		Logger: n.log.With("node", n.name),
	})
	if err != nil {
		return err
	}
	n.rows.Begin(fresh || c.SolelyVotes())
	n.cons.Store(c)
	n.leader.Start(c.Raft)
	defer close(n.entered)
	return n.gossip.SetMeta(func(m *gossip.Meta) {
		m.ClusterID = cluster
		if !isFounding {
			m.Bootstrap = gossip.Bootstrap{}
		}
	})
}

// begin decides what a start means: go on with the cluster of the data directory,
// found one, or wait to be let into one.
func (n *Node) begin(ctx context.Context) error {
	if id := n.ClusterID(); id != "" {
		if err := n.founding.Resume(); err != nil {
			return err
		}
		if err := raftstore.CheckExists(n.raftDir()); err != nil {
			return errmsg.Advise(err, remedy.Say("check that the disk is mounted; a member of a larger cluster can move its data directory aside and join as a new node"))
		}
		if n.cfg.NewCluster == Yes {
			n.log.Info("ignoring --new-cluster because the data directory already belongs to a cluster", "node", n.name)
		}
		if err := n.memberChanges.CheckCopied(ctx); err != nil {
			return err
		}
		return n.enter(id)
	}
	if !n.cfg.foundsCluster() {
		if len(n.cfg.Join) > 0 {
			n.log.Info("waiting to join a cluster", "node", n.name, "peer", fmt.Sprint(n.cfg.Join))
		} else {
			n.log.Warn("waiting: this node does not belong to a cluster; run `symkeep cluster join`, or restart it with --join ADDR to join a cluster or --new-cluster to create one", "node", n.name)
		}
		return nil
	}
	return n.founding.Found()
}

func (n *Node) raftDir() string { return filepath.Join(n.cfg.DataDir, "raft") }
