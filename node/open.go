package node

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"symkeep/internal/auth/audit"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/quietlog"
	"symkeep/internal/sys/slowlog"
	"symkeep/node/internal/child"
	"symkeep/node/internal/cluster/founding"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/peernet"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/internal/cluster/upgrade"
	"symkeep/node/internal/datadir"
	"symkeep/node/internal/notifications"
	"symkeep/node/internal/report/diskwatch"
	"symkeep/node/internal/serve/shares"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// New opens what a node keeps and its listeners. The caller then calls Run, which
// releases them; Close releases them instead.
func New(cfg Config) (n *Node, err error) {
	cfg.applyStandalone()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if len(cfg.ValidatorCommand) == 0 {
		return nil, errmsg.New(catalog.ErrInvalid, remedy.Say("set it to a command that calls node.ValidateChild, as in the node package's example"),
			"Config.ValidatorCommand is empty, so this node cannot validate packages")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg.Logger = slog.New(remedyHandler{cfg.Logger.Handler()})
	cfg.network = cmp.Or(cfg.network, systemNetwork)
	if err := upgrade.CheckStart(context.Background(), cfg.start()); err != nil { // before anything is written
		return nil, err
	}
	n = &Node{cfg: cfg, log: cfg.Logger, started: time.Now(), entered: make(chan struct{}), metrics: prometheus.NewRegistry()}
	if err := n.openCertificate(); err != nil {
		return nil, err
	}
	n.end = newEnding()
	n.childMemory = child.NewBudget(cfg.ValidatorMemory)
	n.examiner = n.childRunner().NewExaminer()
	defer func() {
		if err != nil {
			err = errors.Join(adviseRepair(cfg.DataDir, err), n.Close())
		}
	}()
	if err := n.openStores(); err != nil {
		return n, err
	}
	if err := n.openCluster(); err != nil {
		return n, err
	}
	return n, n.openParts()
}

// openStores opens the data directory, with the blobs, the catalog and the cluster key.
func (n *Node) openStores() (err error) {
	if n.id, err = datadir.Open(n.cfg.DataDir); err != nil {
		return err
	}
	if err := datadir.MakePrivate(n.cfg.DataDir, n.cfg.ShareDir, n.cfg.UnpackedShareDir); err != nil {
		n.log.Warn("other users may be able to read the data directory", "err", err)
	}
	if n.blobs, err = blobstore.Open(blobstore.Config{Dir: n.cfg.DataDir, FS: n.cfg.fs, Marks: n.cfg.Disk.Marks, Logger: n.log, Fail: n.failIndex}); err != nil {
		return err
	}
	if n.cache, err = blobstore.OpenCache(n.blobs, n.cfg.CacheBytes); err != nil {
		return err
	}
	if n.fsm, err = n.openCatalog(filepath.Join(n.cfg.DataDir, "fsm.db")); err != nil {
		return err
	}
	if c := n.fsm.ClusterID(); c != "" && c != n.id.Cluster {
		return errmsg.New(catalog.ErrConflict, remedy.Say("restore the cluster-id file"),
			"data directory %s: cluster-id says %q, but the catalog belongs to cluster %s", n.cfg.DataDir, n.id.Cluster, c)
	}
	all := n.fsm.Members()
	owner := datadir.KeyUser{ID: n.id.Node, Cluster: n.ClusterID, Member: len(all) > 0, Single: len(all) == 1 && all[0].ID == n.id.Node}
	owner.CheckJoin = func() error {
		return gossip.CheckSeeds(context.Background(), n.cfg.network.dial, n.cfg.Join, n.id.Cluster)
	}
	if n.keys, n.confinement, err = datadir.OpenKeys(n.cfg.keyConfig(), owner, n.log); err != nil {
		return err
	}
	n.updateConfinement(n.log)
	return n.checkStandalone()
}

// openCluster opens the listeners, and creates the parts through which the others reach the cluster.
func (n *Node) openCluster() (err error) {
	if err = n.listen(); err != nil {
		return err
	}
	n.disk = diskwatch.New(diskwatch.Config{Settings: n.cfg.Disk, Node: n.name, DataDir: n.cfg.DataDir, RaftDir: n.raftDir(), Blobs: n.blobs, Sync: n.cfg.syncProbe, Logger: n.log})
	if n.auditLog, err = audit.Open(cmp.Or(n.cfg.AuditLog, filepath.Join(n.cfg.DataDir, "audit.log")), n.name, n.log); err != nil {
		return err
	}
	gossipConfig := n.gossipConfig()
	if err = founding.Announce(n.id, n.cfg.bootstrapSettings(), &gossipConfig.Self); err != nil {
		return err
	}
	if n.gossip, err = gossip.New(gossipConfig); err != nil {
		return ListenError("--gossip-addr", n.cfg.GossipAddr, err)
	}
	n.peers = peerapi.NewClient(n.peerDialer())
	n.connectLeader()
	n.guard = raftstore.NewGuard(raftstore.Actions{
		FreeSpace: n.disk.FreeSpace, Disconnect: n.fence, Stop: n.fail,
		UseDamaged: n.rows.MustUseDamaged, CheckSnapshot: n.rows.SnapshotError, Restored: n.restoredAgain,
	})
	n.listener = peernet.NewListener(peernet.Config{
		Listener: n.peerLn, Cluster: n.ClusterID, Keys: n.keys, Logger: quietlog.Omit(n.log),
		OtherCluster: n.founding.FoundedOver, WasRemoved: n.memberChanges.WasRemoved, OwnAccountOnly: n.confinement.Applies,
	})
	return nil
}

// openParts creates the parts that implement the features. Each may use those before it.
func (n *Node) openParts() error {
	relay, err := notifications.LoadRelay(n.cfg.SMTPURL, n.cfg.SMTPPasswordFile, n.cfg.network.dial, n.log)
	if err != nil {
		return err
	}
	bucket := n.newBucketLink()
	if err = n.connectReplicas(bucket); err != nil {
		return err
	}
	n.connectBucket(bucket)
	if n.cfg.LoginIssuer != "" {
		n.signIn, err = oidc.NewSignIn(oidc.SignInConfig{Issuer: n.cfg.LoginIssuer, ClientID: n.cfg.LoginClient, SecretFile: n.cfg.LoginSecretFile, Scopes: n.cfg.LoginScopes})
		if err != nil {
			return err
		}
	}
	if n.upstreams, err = n.openUpstreams(); err != nil {
		return err
	}
	n.connectParts(n.leader)
	if n.symbols, err = n.openSymbols(); err != nil {
		return err
	}
	n.blobs.SetCaches(n.cache, n.validator.Cache(), n.symbols.Cache(), n.upstreams.Cache()) // the cheapest to fill comes first
	n.connectChunks()
	n.fitness = n.newFitness()
	n.connectReports()
	n.connectNotifier(relay)
	n.shares, err = shares.New(shares.Config{
		Dir: n.cfg.ShareDir, UnpackedDir: n.cfg.UnpackedShareDir, UnpackedBytes: n.cfg.UnpackedShareBytes,
		DataDir: n.cfg.DataDir, ClusterID: n.ClusterID, Marks: n.cfg.Disk.Marks, Alarm: n.alarms.Set,
		Self: n.id.Node, ClusterStatus: n.reporter.ClusterStatus,
		Catalog: n.fsm, Cluster: n.leader, Blobs: n.blobs, Replicator: n.repl, Logger: n.log,
	})
	n.reporter.Shares, n.reporter.Notifier = n.shares, n.notifier
	return err
}

// openCatalog opens the catalog, and first makes the file smaller if most of it is free.
func (n *Node) openCatalog(path string) (*raftfsm.FSM, error) {
	defer slowlog.Step(n.log, "opening the catalog, which may have to be checked after a crash")()
	sp, err := n.blobs.Space()
	if err == nil {
		err = raftfsm.Compact(path, sp.Avail, n.log)
	}
	if err != nil && !errors.Is(err, schema.ErrDamaged) { // Open reports that
		n.log.Warn("cannot compact the catalog", "err", err)
	}
	return raftfsm.Open(path)
}

// failIndex stops the node after a commit of local.db with an unknown outcome. The next start compares the index with the files.
func (n *Node) failIndex(err error) {
	n.fail(errmsg.Advise(err, remedy.Say("check the free space and the kernel log, then restart the node")))
}
