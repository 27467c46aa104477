package node

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"symkeep/node/internal/cluster/consensus"
	"symkeep/node/internal/packages/deletion"
)

// A worker runs until its context ends. If it returns an error, the node stops.
type worker func(context.Context) error

// workers returns everything that runs in the background. It outlives the public server, which stopEdge ends.
func (n *Node) workers(s servers, stopEdge context.CancelFunc) []worker {
	return append(n.firstWorkers(s, stopEdge), startAfter(n.awaitRaft, n.raftWorkers(s)))
}

// firstWorkers also run on a node without a cluster. They don't change the catalog, except to make this node a member.
func (n *Node) firstWorkers(s servers, stopEdge context.CancelFunc) []worker {
	return []worker{
		n.listener.Run, n.gossip.Run, n.runAddress, n.replicas.RunPeerChanges, n.founding.RunBootstrap, n.leader.Suspended.Run, n.memberChanges.Run,
		n.runChanges, n.runDiskWatch, n.reporter.RunDiskAlarms, n.runCertificate, n.auditLog.Run,
		func(ctx context.Context) error { return s.peer.Run(ctx, n.listener.HTTP) },
		func(ctx context.Context) error { return s.join.Run(ctx, n.listener.Join) },
		func(ctx context.Context) error { return n.runLocal(ctx, s.debuggers) },
		func(ctx context.Context) error { return n.runEnding(ctx, stopEdge) },
	}
}

// raftWorkers start with Raft, and keep a leader in office.
func (n *Node) raftWorkers(s servers) []worker {
	return []worker{
		n.newOffice().Run, n.runElections, n.fitness.RunTransferWatch, n.fitness.RunPings, n.fitness.RunAnnouncements, n.fitness.RunHandOvers,
		n.upgrade.Run, startAfter(n.upgrade.Wait, n.catalogWorkers(s)),
	}
}

// catalogWorkers start when the catalog has a feature level that this version works with.
func (n *Node) catalogWorkers(s servers) []worker {
	catalog := []worker{
		n.founding.RunCompletion, n.founding.RunJoinCheck, n.releases.Run, n.tokenRegistry.Run,
		func(ctx context.Context) error {
			n.fsm.MaintainIndex(ctx, n.log)
			return nil
		},
	}
	eraser := deletion.Eraser{
		Catalog: n.fsm, Cluster: n.leader, Upstreams: n.upstreams, Results: n.validator, Caches: []deletion.Cache{s.debuggers, n.symbols},
		EraseQuarantined: n.repl.Erase, Logger: n.log,
	}
	files := []worker{
		n.ingester.Run, n.chunks.Run, n.validator.Run, n.symbols.Run,
		n.repl.Run, n.shares.Run, n.upstreams.Run, n.backups.Run, eraser.Run,
		func(ctx context.Context) error { return n.replicas.RunPriority(ctx, s.public.TakeActivity) },
	}
	health := []worker{
		n.alarms.Run, n.runSettingsCheck, n.rows.Run, n.rows.RunCounterCheck, n.reporter.RolloutProbe().Run, n.notifier.RunSetupCheck,
		n.logMembers, n.reporter.RunBackupWatch,
	}
	records := []worker{n.missingSymbols.RunMisses, n.packageCounter.RunStatistics, n.retainer.RunUses, s.history.Run}
	return slices.Concat(catalog, files, health, records)
}

// startAfter returns a worker that runs a group once wait has returned true.
func startAfter(wait func(context.Context) bool, group []worker) worker {
	return func(ctx context.Context) error {
		if !wait(ctx) {
			return nil
		}
		g, ctx := errgroup.WithContext(ctx)
		for _, work := range group {
			g.Go(func() error { return work(ctx) })
		}
		return g.Wait()
	}
}

func (n *Node) logMembers(ctx context.Context) error {
	n.members.LogChanges(ctx, n.log.With("node", n.name))
	return nil
}

func (n *Node) runElections(ctx context.Context) error {
	c := n.consensus()
	c.ElectAlone(ctx)
	return consensus.LengthenElections(ctx, c.Raft, n.log)
}
