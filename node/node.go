// Package node is one running symkeep server. It only opens the parts, connects them, and starts and stops them in order.
// The parts are in the directory internal.
//
// New creates a Node, and Run runs it until it stops. open.go and connect.go create the parts, servers.go lists their routes,
// workers.go their background work, and leadership.go what only the leader does.
//
// The command go get cannot download the module symkeep, so name a clone in your go.mod, and run go mod tidy:
//
//	require symkeep v0.0.0
//	replace symkeep => ../symkeep
package node

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"symkeep/internal/auth/audit"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket/directory"
	"symkeep/node/internal/blobs"
	"symkeep/node/internal/bucketbackup"
	"symkeep/node/internal/child"
	"symkeep/node/internal/cluster/consensus"
	"symkeep/node/internal/cluster/duties"
	"symkeep/node/internal/cluster/founding"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/cluster/membership"
	"symkeep/node/internal/cluster/peernet"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/internal/cluster/rowcheck"
	"symkeep/node/internal/cluster/upgrade"
	"symkeep/node/internal/crash/symbolicate"
	"symkeep/node/internal/datadir"
	"symkeep/node/internal/notifications"
	"symkeep/node/internal/packages"
	"symkeep/node/internal/packages/releases"
	"symkeep/node/internal/packages/retention"
	"symkeep/node/internal/packages/statistics"
	"symkeep/node/internal/push/chunks"
	"symkeep/node/internal/push/ingest"
	"symkeep/node/internal/push/validation"
	"symkeep/node/internal/report"
	"symkeep/node/internal/report/diskwatch"
	"symkeep/node/internal/serve/explain"
	"symkeep/node/internal/serve/lookup"
	"symkeep/node/internal/serve/missing"
	"symkeep/node/internal/serve/shares"
	"symkeep/node/internal/serve/upstream"
	"symkeep/node/internal/tokens"
	"symkeep/raftfsm"
	"symkeep/replication"
	"symkeep/symhttp/conns"
)

// ErrRestoreNeeded is wrapped by the error of Run when a node with Config.BootstrapRestore is chosen to create the cluster. The caller
// restores a backup into the data directory, and starts a node on it.
var ErrRestoreNeeded = founding.ErrRestoreNeeded

// A Node is one running server.
type Node struct {
	cfg     Config
	log     *slog.Logger
	name    string
	started time.Time
	metrics *prometheus.Registry

	// The data directory, from openStores.
	id          *datadir.Identity
	fsm         *raftfsm.FSM
	blobs       *blobstore.Store
	cache       *blobstore.Cache
	keys        *nodeauth.Keys
	confinement *datadir.Confinement

	// The addresses, from listen.
	httpLn, peerLn                 net.Listener
	httpAdvertised, peerAdvertised string
	advertise                      members.Advertisement
	address                        *members.OwnAddress     // after New only runAddress uses it
	certificate                    *conns.CertificateFiles // nil: no files were named

	// The cluster, from openCluster.
	gossip        *gossip.Gossip
	peers         *peerapi.Client
	listener      *peernet.Listener
	members       *members.Directory
	memberChanges *membership.Service
	leader        *leader.Link
	leaderServer  *leader.Server
	founding      *founding.Service
	upgrade       *upgrade.Gate
	rows          *rowcheck.Check
	guard         *raftstore.Guard
	disk          *diskwatch.Watch
	alarms        *report.Alarms
	auditLog      *audit.Log

	// The features, from openParts.
	replicas       *blobs.Service
	repl           *replication.Replicator
	backups        *bucketbackup.Service
	backupFiles    directory.Client
	ingester       *ingest.Ingester
	chunks         *chunks.Service
	validator      *validation.Validator
	packageTable   *packages.Service
	releases       *releases.Service
	retainer       *retention.Service
	packageCounter *statistics.Counter
	locator        *lookup.Locator
	upstreams      *upstream.Service
	shares         *shares.Shares
	explainer      *explain.Explainer
	missingSymbols *missing.Service
	symbols        *symbolicate.Service
	fileReader     *child.KeyReader
	childMemory    *child.Budget // shared by validation and indexing
	examiner       *child.Examiner
	tokenRegistry  *tokens.Registry
	signIn         *oidc.SignIn // nil if people can log in only with a token
	notifier       *notifications.Service
	reporter       *report.Reporter
	fitness        *duties.Fitness

	// Raft, which enter starts once the node knows its cluster.
	mu      sync.Mutex
	cons    atomic.Pointer[consensus.Instance]
	entered chan struct{} // closed once cons is set
	closed  bool
	stream  atomic.Pointer[peernet.Stream]

	end        *ending
	stopping   atomic.Bool
	stragglers sync.WaitGroup // goroutines that may outlive Run after a disk has hung
}
