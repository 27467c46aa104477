// Package partstest connects the parts that receive, validate, serve and delete packages, so that their tests need no whole node. The
// parts, the state machine and the HTTP routes are real, but there is no Raft, no other member and no backup. Tests run in virtual time,
// inside memnet.Simulate, and their package's TestMain calls Main.
package partstest

import (
	"context"
	"log/slog"
	"net/http"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/api/health"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/notify"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/testenv/memnet"
	protocol "symkeep/internal/upstream"
	"symkeep/internal/validate"
	"symkeep/internal/webui"
	"symkeep/node/internal/blobs"
	"symkeep/node/internal/child"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/packages"
	"symkeep/node/internal/packages/deletion"
	"symkeep/node/internal/packages/releases"
	"symkeep/node/internal/packages/retention"
	"symkeep/node/internal/packages/statistics"
	"symkeep/node/internal/push/ingest"
	"symkeep/node/internal/push/validation"
	"symkeep/node/internal/serve/explain"
	"symkeep/node/internal/serve/lookup"
	"symkeep/node/internal/serve/upstream"
	"symkeep/node/internal/tokens"
	"symkeep/node/nodetest/childtest"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
	"symkeep/replication"
	"symkeep/symhttp"
	"symkeep/symhttp/apiv1"
	"symkeep/symhttp/debugger"
)

// Network connects the servers, upstreams and clients of all tests.
var Network memnet.Network

// Main runs the tests of a package, or the child process of one of their servers. It returns the exit status.
func Main(m *testing.M) int {
	http.DefaultTransport = Network.Client().Transport
	new(fasthttp.ResponseHeader).Header() // starts fasthttp's date goroutine, which never ends, so no test may own it
	return childtest.Main(m, child.Main)
}

// A Server is the only member of its cluster. It stops when its test ends.
type Server struct {
	T       *testing.T
	Cluster *Cluster
	FSM     *raftfsm.FSM
	Addr    string       // of the HTTP server, on Network
	API     *api.Client  // has no token
	Web     *http.Client // for debuggers and browsers

	Blobs     *blobstore.Store
	Ingester  *ingest.Ingester
	Packages  *packages.Service
	Releases  *releases.Service
	Retention *retention.Service
	Explainer *explain.Explainer
	Upstreams upstream.Settings

	log        *slog.Logger
	replicator *replication.Replicator
	locator    *lookup.Locator
	validator  *validation.Validator
	counter    *statistics.Counter
	runner     child.Runner
	alarms     sync.Map // texts by catalog.AlarmCode
}

// Start starts a server with the default settings.
func Start(t *testing.T) *Server {
	t.Helper()
	return StartAt(t, raftfsm.MaxFeature)
}

// StartWithoutLines starts a server whose policy accepts packages without any line information.
func StartWithoutLines(t *testing.T) *Server {
	t.Helper()
	s := Start(t)
	s.Cluster.Apply(raftfsm.ChangeSettings{Policy: &catalog.Policy{Allow: []string{validate.CodeNoLines}}})
	return s
}

// StartAt is Start at a feature level.
func StartAt(t *testing.T, level int) *Server {
	t.Helper()
	c := newCluster(t, level)
	s := &Server{T: t, Cluster: c, FSM: c.FSM, Web: Network.Client(), log: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))}
	s.connectParts()
	public := s.newPublicServer()
	ln, err := Network.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	s.Addr = ln.Addr().String()
	s.API, err = api.NewClient("http://" + s.Addr)
	s.must(err)
	s.API.UseDialer(Network.DialContext)

	expirer := &deletion.Expirer{Catalog: s.FSM, Cluster: c, Logger: s.log, SetAlarm: func(code catalog.AlarmCode, text string) { s.alarms.Store(code, text) }}
	s.run(
		c.runUpkeep, s.Ingester.Run, s.validator.Run, s.Releases.Run, s.Releases.Lead, s.Retention.RunUses, s.Retention.RunRetention,
		expirer.Run, s.Upstreams.Run, s.counter.RunStatistics,
		func(ctx context.Context) error { return public.Run(ctx, ln) },
		func(ctx context.Context) error {
			s.FSM.MaintainIndex(ctx, s.log)
			return nil
		},
	)
	t.Cleanup(s.API.Close)
	t.Cleanup(s.Web.CloseIdleConnections)
	return s
}

// HasAlarm reports whether the expiry of packages has raised an alarm.
func (s *Server) HasAlarm(code catalog.AlarmCode) bool {
	text, found := s.alarms.Load(code)
	return found && text != ""
}

func (s *Server) must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

func (s *Server) run(workers ...func(context.Context) error) {
	var running sync.WaitGroup
	s.T.Cleanup(running.Wait)
	for _, work := range workers {
		running.Go(func() {
			if err := work(s.T.Context()); err != nil && s.T.Context().Err() == nil {
				s.T.Errorf("a worker failed: %v", err)
			}
		})
	}
}

func (s *Server) connectParts() {
	const self = clustertest.Self
	t, c, dir := s.T, s.Cluster, clustertest.MemoryDir(s.T)
	var err error
	s.Blobs, err = blobstore.Open(blobstore.Config{Dir: dir, Logger: s.log})
	s.must(err)
	t.Cleanup(func() { s.Blobs.Close() })
	peers := peerapi.NewClient(peerapi.Dialer{Cluster: s.FSM.ClusterID, DialContext: Network.DialContext})
	t.Cleanup(peers.Close)
	started := time.Now().Add(-time.Hour)
	directory := members.New(self, c.PeerAddr(self), s.FSM, clustertest.Gossip(t), peers, started)
	s.replicator, err = replication.New(replication.Config{
		Self: self, Store: s.Blobs, Catalog: s.FSM, Proposer: cluster.Copies{Client: c}, Peers: peers, PeerAddr: c.PeerAddr,
		ConfirmApplied: c.ConfirmApplied, Logger: s.log,
	})
	s.must(err)
	const childMemory = 1 << 30
	s.runner = child.Runner{
		Command: childtest.Command(t, filepath.Join(dir, "behavior")), Memory: childMemory, Budget: child.NewBudget(childMemory), TempDir: filepath.Join(dir, "tmp"),
	}
	s.locator = lookup.New(s.FSM, lookup.MissConditions{UpToDate: c.ConfirmApplied, Compared: c.LeaderMissing}, directory, peers, started)
	t.Cleanup(func() { s.locator.Close() })

	upstreams, err := upstream.Open(upstream.Config{
		Self: self, Catalog: s.FSM, Members: directory, Peers: peers, Store: s.Blobs, CacheBytes: 1 << 30, Child: s.runner, Logger: s.log,
		PrivacyOf:   func(name string) catalog.Privacy { return s.Explainer.PrivacyOf(name) },
		Environment: protocol.Environment{UserAgent: "symkeep", Dial: Network.DialContext, Secret: notify.SecretFile("").Secret},
	})
	s.must(err)
	s.Explainer = explain.New(self, s.FSM, c, peers, upstreams)
	s.Upstreams = upstream.Settings{Service: upstreams, Node: string(self), Leader: c, AwaitVisible: s.locator.AwaitVisible, FindKeys: s.Explainer.FindKeys}
	s.Releases = releases.New(s.FSM, c, upstreams, s.log, s.Explainer.Behind)
	explain.UseWaivers(s.Explainer, s.Releases.WaiversOf)
	s.Retention = retention.New(s.FSM, s.Releases.Deleter(), nil, s.log)
	s.counter = statistics.New(s.FSM, s.log, func(context.Context) (api.ClusterStatus, error) { return api.ClusterStatus{}, nil })
	s.Ingester = ingest.New(ingest.Config{
		Self: self, Catalog: s.FSM, Cluster: c, Store: s.Blobs, Replicator: s.replicator, Peers: peers, Logger: s.log, Refuses: c.LeaderMissing,
	})
	s.validator = validation.New(validation.Config{
		Self: self, Catalog: s.FSM, Cluster: c, Replicator: s.replicator, Logger: s.log,
		Child: s.runner, KnownDir: filepath.Join(dir, "known"), Peers: peers, WaiversOf: s.Releases.WaiversOf,
	})
	s.Packages = packages.New(packages.Config{
		Self: self, Catalog: s.FSM, Cluster: s.Releases.Deleter(), Members: directory, Locator: s.locator, Checked: s.validator.Checked,
		DescribeFailures: s.Releases.DescribeFailures, Retryable: s.Releases.Retryable,
	})
}

// noProbes is a symhttp.Health without checks.
type noProbes struct{}

func (noProbes) Live(context.Context) []health.Check                  { return nil }
func (noProbes) Ready(context.Context, health.Purpose) []health.Check { return nil }

func (s *Server) newPublicServer() *symhttp.Server {
	registry := tokens.New(tokens.Config{
		Catalog: s.FSM, Cluster: s.Cluster, Logger: s.log, Joined: s.Cluster.Joined, AwaitAll: func(context.Context, uint64) {},
	})
	keys, err := nodeauth.Load(s.T.TempDir(), clustertest.Self, s.FSM.ClusterID)
	s.must(err)
	sessions := tokens.Browsers{Tokens: registry, Keys: keys, Cluster: s.FSM.ClusterID}
	cfg := symhttp.DefaultConfig(string(clustertest.Self))
	cfg.DrainTimeout = 2 * time.Second
	public, err := symhttp.NewPublic(cfg, symhttp.Public{
		Log: s.log, Self: s.FSM, Health: noProbes{}, Sessions: sessions,
		Tokens: &tokens.Gate{Registry: registry, Self: clustertest.Self, FindPackage: s.Packages.FindPackage},
		Pages:  func(c *api.Client) http.Handler { return webui.New(c, s.log, sessions, nil) },
	})
	s.must(err)
	cache, err := blobstore.OpenCache(s.Blobs, 1<<20)
	s.must(err)
	s.T.Cleanup(func() { cache.Close() })
	examiner := s.runner.NewExaminer()
	s.T.Cleanup(examiner.Close)
	served, err := debugger.Mount(public, debugger.Config{
		Locator: s.locator, Blobs: blobs.Storage{Replicator: s.replicator}, Cache: cache, Upstreams: s.Upstreams.Service, Used: s.Retention.Used,
		Fingerprint: examiner.Fingerprint,
	})
	s.must(err)
	s.Explainer.UseFingerprints(served.Fingerprint)
	s.must(public.Mount(
		apiv1.About(public), apiv1.Push(s.Ingester), apiv1.Tokens(registry),
		apiv1.Packages(s.Packages), apiv1.Downloads(s.Packages, served), apiv1.ZipDownloads(s.Packages, served), apiv1.Modules(s.Packages),
		apiv1.Statistics(s.counter),
		apiv1.Releases(s.Releases), apiv1.Acceptances(s.Releases), apiv1.Waivers(s.Releases), apiv1.Dependencies(s.Releases),
		apiv1.ReleasePins(s.Packages, s.Releases), apiv1.ReleaseScope(s.Packages, s.Releases),
		apiv1.Find(s.Explainer, child.NewKeyReader(s.runner, s.Blobs, s.log), served),
		apiv1.Retention(retention.Scoped{Service: s.Retention}), apiv1.Upstreams(s.Upstreams),
	))
	return public
}
