package clustertest

import (
	"time"

	"github.com/hashicorp/raft"

	"symkeep/raftfsm"
)

// Pass advances cluster time. It applies the ticks in one batch, so a week takes only a moment.
func (c *Cluster) Pass(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var ticks []*raft.Log
	for left := d.Milliseconds(); left > 0; left -= raftfsm.MaxTick {
		b, err := raftfsm.Encode(raftfsm.Tick{Millis: min(left, raftfsm.MaxTick), At: time.Now().UTC()})
		if err != nil {
			c.t.Errorf("encode a tick: %v", err)
		}
		c.index = max(c.index, c.FSM.AppliedIndex()) + 1
		ticks = append(ticks, &raft.Log{Index: c.index, Term: 1, Type: raft.LogCommand, Data: b})
	}
	c.FSM.ApplyBatch(ticks)
}
