// Package report reports on a node and its cluster to operators: status, health, checks, alarms and metrics. It reads the
// other parts of the node and asks the other members. It only changes alarms and the settings of repair and scrub.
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
	"symkeep/internal/upstream"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/cluster/membership"
	"symkeep/node/internal/report/diskwatch"
	"symkeep/node/internal/report/rollout"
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

	ClusterID          func() catalog.ClusterID
	RowDigests         func() []peerapi.CatalogHash           // returns the digests of the catalog's rows, the newest first
	Checked            func() map[catalog.PackageID]int       // returns how many files this node has checked, for each package that it validates
	Uploads            func() int                             // returns the number of incomplete uploads
	CertificateExpires func() time.Time                       // returns when the certificate expires; nil if none was configured
	Upstreams          func(context.Context) []upstream.State // returns the state of each upstream in the cluster
	Bucket             func() api.BucketStatus                // may be nil
	Shares             func() []api.ShareStatus               // may be nil
	CannotNotify       func() string                          // returns what this node lacks to send notifications; may be nil

	Unconfirmed func() error                // returns why the catalog of this node may lack rows, or nil
	Excluded    func() error                // returns why the other members refuse this node, or nil
	Stopping    func() error                // returns an error if the node is stopping
	Unfit       func() error                // returns why this node should not lead, or nil
	Current     func(context.Context) error // returns why the catalog may still be out of date after the start of the node, or nil

	Bootstrap func() error // returns why this node has not created its cluster yet, or nil; may be nil
	Founding  func() error // returns an error while a new cluster waits for its expected nodes; may be nil

	LargeReleases func(context.Context) ([]string, error) // returns a warning for each oversized pinned release; may be nil
	RedBuilds     func(context.Context) (int, error)      // counts the versions that need action; may be nil

	KeptFromRules func(context.Context) (api.RetentionTags, error) // may be nil

	LocalOnly func() bool // this node requires a token from other machines, even if the API is open; may be nil

	LocalPorts string // describes the ports that this node advertises although they are on loopback; empty if there are none
}

// A Reporter describes a node and its cluster. It is safe for concurrent use.
type Reporter struct {
	cfg     Config
	self    catalog.NodeID
	name    string
	fsm     *raftfsm.FSM
	members *members.Directory
	leader  *leader.Link
	changes *membership.Service
	gossip  *gossip.Gossip
	peers   *peerapi.Client
	keys    *nodeauth.Keys
	repl    *replication.Replicator
	blobs   *blobstore.Store
	cache   *blobstore.Cache
	disk    *diskwatch.Watch
	alarms  *Alarms
	rollout *rollout.Probe
	backups *backupRecord
	log     *slog.Logger

	requests requestlog.Requests // latest requests of debuggers to this node
}

// New returns the Reporter of a node.
func New(cfg Config) *Reporter {
	return &Reporter{
		cfg: cfg, self: cfg.Self, name: cfg.Name, fsm: cfg.Catalog, members: cfg.Members, leader: cfg.Leader, changes: cfg.Membership,
		gossip: cfg.Gossip, peers: cfg.Peers, keys: cfg.Keys, repl: cfg.Replicator, blobs: cfg.Blobs, cache: cfg.Cache, disk: cfg.Disk,
		alarms: cfg.Alarms, backups: readBackupRecord(cfg.DataDir), log: cfg.Logger, rollout: newRolloutProbe(cfg),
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
