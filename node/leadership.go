package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"symkeep/internal/api/health"
	"symkeep/node/internal/cluster/duties"
	"symkeep/node/internal/packages/deletion"
	"symkeep/node/internal/packages/retention"
)

// newOffice lists what runs only on the leader. All parts must exist.
func (n *Node) newOffice() *duties.Office {
	expirer := deletion.Expirer{Catalog: n.fsm, Cluster: n.leader, SetAlarm: n.alarms.Set, Logger: n.log}
	patterns := retention.PatternAlarm{Catalog: n.fsm, SetAlarm: n.alarms.Set}
	return &duties.Office{
		Name: n.name, DataDir: n.cfg.DataDir, Catalog: n.fsm, Members: n.members, Leader: n.leader, Membership: n.memberChanges,
		Rows: n.rows, Upgrade: n.upgrade, Keys: n.keys, Confinement: n.confinement, Logger: n.log,
		ClusterID: n.ClusterID, NewSettings: n.cfg.Settings, WantsKey: n.cfg.keyConfig().WantsKey(),

		Watches:   []duties.Duty{n.reporter.RunClocks, n.reporter.RunDeadAlarms, patterns.Run},
		Decisions: []duties.Duty{n.retainer.RunRetention, expirer.Run, n.releases.Lead, n.validator.RestoreKeys, n.backups.Lead},
		Notify:    n.notifier.Send,
	}
}

func (n *Node) newFitness() *duties.Fitness {
	isReady := func(ctx context.Context) bool {
		hasFailed := func(c health.Check) bool { return c.Err != nil }
		return !slices.ContainsFunc(n.reporter.Ready(ctx, health.ForServe), hasFailed)
	}
	stopping := func() error {
		if n.stopping.Load() {
			return errors.New("the node is stopping")
		}
		return n.end.failed()
	}
	return &duties.Fitness{
		Name: n.name, Catalog: n.fsm, Members: n.members, Leader: n.leader, Membership: n.memberChanges, Gossip: n.gossip, Peers: n.peers,
		Rows: n.rows, Alarms: n.alarms, Logger: n.log,
		Ready: isReady, DiskError: n.disk.HealthError, Reconnected: n.repl.Hurry, Stopping: stopping,
		PauseRaft: func(d time.Duration) { n.stream.Load().Pause(d) },
	}
}
