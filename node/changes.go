package node

import (
	"context"
	"log/slog"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/quietlog"
	"symkeep/raftfsm"
)

// runChanges passes changes of the catalog on to the shares, replication and the access rules.
func (n *Node) runChanges(ctx context.Context) error {
	sub := n.fsm.Subscribe()
	defer sub.Close()
	var layout uint64 // of the last look at everything
	members := n.members.All()
	quiet := quietlog.Omit(n.log)
	for {
		n.updateConfinement(quiet)
		select {
		case <-ctx.Done():
			return nil
		case <-sub.Ready():
		}
		events, overflow := sub.Take()
		n.shares.Changed(events, overflow)
		if overflow { // events may be missing
			members = n.memberChanges.DisconnectRemoved(members)
			n.repl.Rescan()
		}
		for _, e := range events {
			switch e.Type {
			case raftfsm.BlobHolders, raftfsm.BlobIdle, raftfsm.BlobReused, raftfsm.BlobRetired:
				n.repl.Notify(e.Digest)
			case raftfsm.MembersChanged, raftfsm.SettingsChanged, raftfsm.LayoutChanged:
				members = n.memberChanges.DisconnectRemoved(members)
				// A rescan is expensive, and only a new layout moves replicas.
				if v := n.fsm.Layout().Version; v == 0 || v != layout {
					layout = v
					n.repl.Rescan()
				}
			}
		}
	}
}

// replicaDamaged is called after replication has moved a corrupt replica to the quarantine.
func (n *Node) replicaDamaged(d catalog.Digest, reason string) {
	n.alarms.Damaged(d, reason)
	n.shares.Damaged(d)
}

// updateConfinement applies the access settings of the cluster to the rule for other machines.
func (n *Node) updateConfinement(log *slog.Logger) {
	if err := n.confinement.Update(n.fsm.Access().API); err != nil {
		log.Warn("cannot record whether the API is open to other machines", "err", err)
	}
}
