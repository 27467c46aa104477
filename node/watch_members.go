package node

import (
	"context"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
)

// memberLogPoll is how often this node looks who is alive.
const memberLogPoll = 500 * time.Millisecond

// runMemberWatch logs each member that dies and each one that comes back, once.
func (n *Node) runMemberWatch(ctx context.Context) error {
	dead := map[catalog.NodeID]bool{}
	for sleep.For(ctx, memberLogPoll) {
		for _, m := range n.members.Others() {
			now := !n.members.Alive(m.ID)
			switch {
			case now && !dead[m.ID]:
				n.log.Warn("member is dead", "node", n.name, "peer", m.Name)
			case !now && dead[m.ID]:
				n.log.Info("member is alive again", "node", n.name, "peer", m.Name)
			}
			dead[m.ID] = now
		}
	}
	return nil
}
