package node

import (
	"context"
	"path/filepath"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/notify"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/blobs"
	"symkeep/node/internal/child"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/founding"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/cluster/membership"
	"symkeep/node/internal/cluster/rowcheck"
	"symkeep/node/internal/cluster/upgrade"
	"symkeep/node/internal/notifications"
	"symkeep/node/internal/packages"
	"symkeep/node/internal/packages/releases"
	"symkeep/node/internal/packages/retention"
	"symkeep/node/internal/packages/statistics"
	"symkeep/node/internal/push/chunks"
	"symkeep/node/internal/push/ingest"
	"symkeep/node/internal/push/validation"
	"symkeep/node/internal/report"
	"symkeep/node/internal/serve/explain"
	"symkeep/node/internal/serve/lookup"
	"symkeep/node/internal/serve/missing"
	"symkeep/node/internal/tokens"
)

// connectParts creates the parts that answer requests. The stores and the clients of the node must be open.
func (n *Node) connectParts(c cluster.Client) {
	upToDate := func(ctx context.Context) error { return n.vouch(ctx, c) }
	conditions := lookup.MissConditions{UpToDate: upToDate, Compared: n.rows.Unconfirmed, LeaseAges: n.leader.LeaseAges}
	n.locator = lookup.New(n.fsm, conditions, n.members, n.peers, n.started)
	n.explainer = explain.New(n.id.Node, n.fsm, c, n.peers, n.upstreams)
	n.releases = releases.New(n.fsm, c, n.upstreams, n.log, n.explainer.Behind)
	explain.UseWaivers(n.explainer, n.releases.WaiversOf)
	n.missingSymbols = missing.New(missing.Config{
		DataDir: n.cfg.DataDir, Catalog: n.fsm, Cluster: c, Members: n.members, Peers: n.peers, Explainer: n.explainer, Logger: n.log,
	})
	n.packageCounter = statistics.New(n.fsm, n.log, func(ctx context.Context) (api.ClusterStatus, error) { return n.reporter.ClusterStatus(ctx) })
	n.packageCounter.KeepUsageIn(filepath.Join(n.cfg.DataDir, "usage"))
	n.ingester = ingest.New(ingest.Config{Self: n.id.Node, Catalog: n.fsm, Cluster: leader.Working{Link: n.leader}, Store: n.blobs, Replicator: n.repl, Peers: n.peers, Logger: n.log, Refuses: n.refusesPushes})
	n.tokenRegistry = tokens.New(tokens.Config{
		Catalog: n.fsm, Cluster: c, Logger: n.log, Joined: n.leader.Joined, Leads: n.leader.Leads, SignIn: n.signIn, LocalOnly: n.confinement.Applies,
		Audit:    n.auditLog,
		AwaitAll: func(ctx context.Context, index uint64) { n.locator.AwaitVisible(ctx, index) },
	})
	n.retainer = retention.New(n.fsm, n.releases.Deleter(), n.auditLog, n.log)
	runner := n.childRunner()
	n.validator = validation.New(validation.Config{
		Self: n.id.Node, Catalog: n.fsm, Cluster: leader.Working{Link: n.leader}, Replicator: n.repl, Logger: n.log,
		Child: runner, KnownDir: filepath.Join(n.cfg.DataDir, "known"), Peers: n.peers, WaiversOf: n.releases.WaiversOf,
	})
	n.validator.RegisterMetrics(n.metrics)
	n.fileReader = child.NewKeyReader(runner, n.blobs, n.log)
	n.packageTable = packages.New(packages.Config{
		Self: n.id.Node, Catalog: n.fsm, Cluster: n.releases.Deleter(), Members: n.members, Locator: n.locator, Checked: n.validator.Checked,
		DescribeFailures: n.releases.DescribeFailures, Retryable: n.releases.Retryable,
	})
}

// connectReplicas creates the parts that copy blobs between the members and the bucket.
func (n *Node) connectReplicas(bucket *repo.Link) (err error) {
	n.replicas, err = blobs.New(blobs.Config{
		Self: n.id.Node, Name: n.name, Catalog: n.fsm, Store: n.blobs, Bucket: bucket, Leader: n.leader, Members: n.members, Gossip: n.gossip,
		Peers: n.peers, Logger: n.log,
		Damaged: n.replicaDamaged, MissingRow: n.rows.NoteMissing, BackupBegun: func() { n.reporter.BackupBegun() },
	})
	n.repl = n.replicas.Replicator
	return err
}

// connectChunks creates the part that stores the chunks of uploads on the disk. The ingester must exist.
func (n *Node) connectChunks() {
	n.chunks = chunks.New(chunks.Config{
		Self: n.id.Node, Catalog: n.fsm, Store: n.blobs, Members: n.members, Peers: n.peers, Logger: n.log,
		Refuses: n.refusesPushes, RenewLease: n.ingester.RenewLease,
	})
}

// connectReports creates the part that reports on this node and the cluster to operators.
func (n *Node) connectReports() {
	cfg := report.Config{
		Self: n.id.Node, Name: n.name, Version: n.cfg.Version, PeerAddr: n.peerAdvertised, Catalog: n.fsm, Members: n.members, Leader: n.leader,
		Membership: n.memberChanges, Gossip: n.gossip, Peers: n.peers, Keys: n.keys, Replicator: n.repl, Blobs: n.blobs, Cache: n.cache,
		Disk: n.disk, Alarms: n.alarms, Audit: n.auditLog, DataDir: n.cfg.DataDir, Logger: n.log,
		Rows: n.rows, Founding: n.founding, Upgrade: n.upgrade, Fitness: n.fitness, Confinement: n.confinement,
		Ingester: n.ingester, Validator: n.validator, Locator: n.locator, Upstreams: n.upstreams, Backups: n.backups,
		Releases: n.releases, Retention: n.retainer, ClusterID: n.ClusterID, LocalPorts: n.localPorts(), SingleSignOn: n.signIn != nil,
	}
	if n.certificate != nil {
		cfg.Certificate = n.certificate
	}
	n.reporter = report.New(cfg)
}

// connectNotifier creates the part that sends notifications while this node leads. The reporter must exist.
func (n *Node) connectNotifier(relay *notify.Relay) {
	n.notifier = notifications.New(notifications.Config{
		Name: n.name, Catalog: n.fsm, Leader: n.leader, Members: n.members, Releases: n.releases, Alarms: n.alarms, Logger: n.log,
		Relay: relay, SecretsFile: n.cfg.NotifySecretsFile, ClientSettings: n.reporter.ClientSettings, ClearAlarms: n.reporter.ClearAlarms,
	})
}

// connectLeader creates the parts that find and change the members and the leader. The catalog, gossip and the client for
// peers must be open.
func (n *Node) connectLeader() {
	n.members = members.New(n.id.Node, n.peerAdvertised, n.fsm, n.gossip, n.peers, n.started)
	n.peers.OnDoubt(n.members.Health().Doubt)
	n.leader = leader.New(leader.Config{
		Self: n.id.Node, Name: n.name, Started: n.started, FSM: n.fsm, Members: n.members, Peers: n.peers,
		Excluded: n.leftOut, Stopping: n.end.failed, Refuses: n.refusesCommand, Incomplete: n.incomplete,
		Verify: func(*raft.Raft) error { return n.consensus().VerifyLeader() },
	})
	n.upgrade = upgrade.NewGate(upgrade.Config{
		Self: n.id.Node, Name: n.name, Catalog: n.fsm, Members: n.members, Leader: n.leader, Peers: n.peers, Logger: n.log,
		Level: n.cfg.firstLevel, Fail: n.fail,
	})
	n.connectAlarms()
	n.rows = rowcheck.New(rowcheck.Config{
		Identity: n.id, Name: n.name, DataDir: n.cfg.DataDir, Started: n.started, Catalog: n.fsm, Members: n.members, Leader: n.leader,
		Alarms: n.alarms, Logger: n.log, Fail: n.fail, Stopping: n.end.failed,
		HandOver: func(ctx context.Context, cause error) { n.memberChanges.HandOverToFit(ctx, cause) },
	})
	n.founding = founding.New(founding.Config{
		Identity: n.id, Name: n.name, PeerAddr: n.peerAdvertised, DataDir: n.cfg.DataDir, RaftDir: n.raftDir(), Started: n.started,
		NewCluster: n.cfg.NewCluster == Yes, Bootstrap: n.cfg.bootstrapSettings(), MustBeEmpty: n.cfg.BootstrapCheck,
		Catalog: n.fsm, Members: n.members, Gossip: n.gossip, Logger: n.log,
		ClusterID: n.ClusterID, SetCluster: n.setCluster, Enter: n.enter, Fail: n.fail, Stopping: n.end.failed,
	})
	n.leaderServer = leader.NewServer(n.leader)
	n.memberChanges = membership.New(membership.Config{
		Self: catalog.Member{ID: n.id.Node, Name: n.name, PeerAddr: n.peerAdvertised, HTTPAddr: n.httpAdvertised, Zone: n.cfg.Zone, Version: n.cfg.Version},
		Join: n.cfg.Join, DataDir: n.cfg.DataDir, Catalog: n.fsm, Members: n.members, Leader: n.leader, Gossip: n.gossip, Peers: n.peers, Keys: n.keys, Logger: n.log,
		LeaseTime: lookup.VisibleTime, ClusterID: n.ClusterID, EnterCluster: n.enter, Unconfirmed: n.rows.Undecided, Fail: n.fail, Finish: n.finish,
	})
}

// start describes the node for the checks that precede an upgrade of old data.
func (c Config) start() upgrade.Start {
	usage := blobstore.OS{}.Usage
	if c.fs != nil {
		usage = c.fs.Usage
	}
	return upgrade.Start{DataDir: c.DataDir, Dial: c.network.dial, Usage: usage, Logger: c.Logger}
}

// connectAlarms creates the alarms of this node.
func (n *Node) connectAlarms() {
	n.alarms = report.NewAlarms(report.AlarmConfig{
		Self: n.id.Node, Name: n.name, DataDir: n.cfg.DataDir, Catalog: n.fsm, Cluster: n.leader, Logger: n.log,
		Fail: n.fail, Complete: func(ctx context.Context) bool { return n.reporter.CopiesComplete(ctx) },
	})
}
