// Package report reports on a node and its cluster to operators: status, health, checks, alarms and metrics. It reads the
// other parts of the node and asks the other members. It only changes alarms and the settings of repair and scrub, and shrinks
// the caches before it reports a full disk.
package report

import (
	"context"
	"log/slog"
	"time"
	"uuid"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/requestlog"
	"symkeep/internal/store/blobstore"
	"symkeep/node/internal/bucketbackup"
	"symkeep/node/internal/cluster/duties"
	"symkeep/node/internal/cluster/founding"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/cluster/membership"
	"symkeep/node/internal/cluster/rowcheck"
	"symkeep/node/internal/cluster/upgrade"
	"symkeep/node/internal/datadir"
	"symkeep/node/internal/push/ingest"
	"symkeep/node/internal/push/validation"
	"symkeep/node/internal/report/diskwatch"
	"symkeep/node/internal/report/rollout"
	"symkeep/node/internal/serve/lookup"
	"symkeep/node/internal/serve/shares"
	"symkeep/node/internal/serve/upstream"
	"symkeep/raftfsm"
	"symkeep/replication"
)

// askTimeout is how long a member may take to send its status.
const askTimeout = time.Second

// A Config has the parts of the node that a Reporter reads.
type Config struct {
	Self       catalog.NodeID
	Name       string
	Version    string
	PeerAddr   string
	DataDir    string
	Catalog    *raftfsm.FSM
	Members    *members.Directory
	Leader     *leader.Link
	Membership *membership.Service
	Gossip     *gossip.Gossip
	Peers      *peerapi.Client
	Keys       *nodeauth.Keys
	Replicator *replication.Replicator
	Blobs      *blobstore.Store
	Cache      *blobstore.Cache
	Disk       *diskwatch.Watch
	Alarms     *Alarms
	Audit      *audit.Log
	Logger     *slog.Logger

	Rows        *rowcheck.Check
	Founding    *founding.Service
	Upgrade     *upgrade.Gate
	Fitness     *duties.Fitness
	Confinement *datadir.Confinement
	Ingester    *ingest.Ingester
	Validator   *validation.Validator
	Locator     *lookup.Locator
	Upstreams   *upstream.Service
	Backups     *bucketbackup.Service
	Releases    Releases
	Retention   Retention
	Certificate Certificate // nil if none was configured

	SingleSignOn bool // the web interface has an OpenID Connect provider

	ClusterID  func() catalog.ClusterID
	LocalPorts string // describes the ports that this node advertises although they are on loopback; empty if there are none
}

// Releases finds the releases that need attention.
type Releases interface {
	LargeReleases(context.Context) ([]string, error)
	CountRed(context.Context) (int, error)
}

// Retention finds the packages that their tags keep from the retention rules.
type Retention interface {
	ShowRetentionTags(context.Context) (api.RetentionTags, error)
}

// A Certificate is the one that the operator configured for HTTPS.
type Certificate interface{ Expires() time.Time }

// A Notifier says what this node lacks to send notifications.
type Notifier interface{ Missing() string }

// A Reporter describes a node and its cluster. It is safe for concurrent use.
type Reporter struct {
	// These parts read the Reporter themselves, so the node sets them after New, and before the first request.
	Shares   *shares.Shares
	Notifier Notifier

	cfg     Config
	self    catalog.NodeID
	fsm     *raftfsm.FSM
	members *members.Directory
	leader  *leader.Link
	rollout *rollout.Probe
	backups *backupRecord

	requests requestlog.Requests // latest requests of debuggers to this node
}

// New returns the Reporter of a node.
func New(cfg Config) *Reporter {
	probe := rollout.New(rollout.Config{
		Self: cfg.Self, Members: cfg.Members, Leader: cfg.Leader, Gossip: cfg.Gossip, Peers: cfg.Peers, Backlog: cfg.Replicator.NewBacklog(), Logger: cfg.Logger,
	})
	return &Reporter{
		cfg: cfg, self: cfg.Self, fsm: cfg.Catalog, members: cfg.Members, leader: cfg.Leader,
		backups: readBackupRecord(cfg.DataDir), rollout: probe,
	}
}

// ClearAlarms clears the alarms with a code, about a node, or both. A node that was removed can only be named by its id.
func (r *Reporter) ClearAlarms(ctx context.Context, req api.AlarmRequest) error {
	cmd := raftfsm.ClearAlarm{Code: req.Code, At: time.Now().UTC()}
	if req.Node != "" {
		m, err := r.members.Named(req.Node)
		if id, uerr := uuid.Parse(req.Node); err != nil && uerr == nil {
			m, err = catalog.Member{ID: catalog.NodeID(id.String())}, nil
		}
		if err != nil {
			return err
		}
		cmd.Node = m.ID
	}
	_, err := r.leader.Propose(ctx, cmd)
	return err
}

// RolloutProbe returns the part that provides the checks of /readyz?for=rollout. The node must run it.
func (r *Reporter) RolloutProbe() *rollout.Probe { return r.rollout }
