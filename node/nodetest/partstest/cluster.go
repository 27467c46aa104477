package partstest

import (
	"context"
	"testing"
	"time"

	"symkeep/internal/sys/sleep"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// A Cluster is a clustertest.Cluster with one member. Like a leader, it advances cluster time, removes unused rows, and refuses the
// commands of a higher feature level.
type Cluster struct{ *clustertest.Cluster }

func newCluster(t *testing.T, level int) *Cluster {
	c := &Cluster{clustertest.NewAt(t, level)}
	c.Apply(raftfsm.RemoveMember{ID: clustertest.Away})
	c.Apply(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
	return c
}

// Joined returns nil, because the server is always in its cluster.
func (c *Cluster) Joined() error { return nil }

// Propose implements cluster.Client.
func (c *Cluster) Propose(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	if err := raftfsm.CheckAppend(cmd, c.FSM.FeatureLevel()); err != nil {
		return raftfsm.Result{}, err
	}
	return c.Cluster.Propose(ctx, cmd)
}

// ProposeForAgent implements cluster.Client.
func (c *Cluster) ProposeForAgent(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	return c.Propose(ctx, cmd)
}

func (c *Cluster) runUpkeep(ctx context.Context) error {
	for sleep.For(ctx, time.Second) {
		c.Pass(time.Second)
		due, err := c.FSM.SweepDue()
		if due && err == nil {
			_, err = c.Propose(ctx, raftfsm.Sweep{Limit: raftfsm.MaxSweep})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
