package node

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"

	"symkeep/internal/api"
	"symkeep/internal/api/health"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/webui"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/packages"
	"symkeep/node/internal/packages/providers"
	"symkeep/node/internal/packages/retention"
	"symkeep/node/internal/push/ingest"
	"symkeep/node/internal/push/validation"
	"symkeep/node/internal/report"
	"symkeep/node/internal/report/history"
	"symkeep/node/internal/serve/programs"
	"symkeep/node/internal/tokens"
	"symkeep/raftfsm"
	"symkeep/symhttp"
	"symkeep/symhttp/apiv1"
	symupload "symkeep/symhttp/compat/breakpad"
	"symkeep/symhttp/compat/nuget"
	"symkeep/symhttp/compat/sentry"
	"symkeep/symhttp/debugger"
	"symkeep/symhttp/gate"
	"symkeep/symhttp/peerv1"
	"symkeep/symhttp/profiler"
)

// servers answer at the public address and the peer address. join gets the connections to the peer address that have no cluster id.
type servers struct {
	public, peer, join *symhttp.Server
	debuggers          *debugger.Handler // of public
	history            *history.Service
}

// identity is the symhttp.Self of a node.
type identity struct {
	cluster func() catalog.ClusterID
	fsm     *raftfsm.FSM
}

func (i identity) ClusterID() catalog.ClusterID { return i.cluster() }
func (i identity) AppliedIndex() uint64         { return i.fsm.AppliedIndex() }

func (n *Node) identity() identity { return identity{n.ClusterID, n.fsm} }

// probes is the symhttp.Health of a node.
type probes struct {
	*report.Reporter
	live func() []health.Check
}

func (p probes) Live(context.Context) []health.Check { return p.live() }

// uploadTarget turns the uploads of other vendors' tools into packages.
type uploadTarget struct {
	*ingest.Ingester
	*packages.Service
}

func (n *Node) newGate() *tokens.Gate {
	return &tokens.Gate{Registry: n.tokenRegistry, Self: n.id.Node, Name: n.name, Excluded: n.leftOut, FindPackage: n.packageTable.FindPackage}
}

func (n *Node) newServers() (s servers, err error) {
	n.reporter.RegisterMetrics(n.metrics)
	n.metrics.MustRegister(n.upstreams)
	n.symbols.RegisterMetrics(n.metrics)
	n.shares.RegisterMetrics(n.metrics)
	cfg := n.serverConfig()
	cfg.Hosts.Names, cfg.Hosts.LocalOnly = n.hostNames(), n.confinement.Applies
	cfg.Hosts.AdmitOthers = func() remedy.Remedy { return n.confinement.NextStep(len(n.fsm.Members())) }
	if n.certificate != nil {
		cfg.Certificate, cfg.Hosts.InCertificate = n.certificate.Certificate, n.certificate.HasName
	} else {
		cfg.Certificate = n.ownCertificate
	}
	if cfg.Proxies, err = gate.ParseProxies(n.cfg.TrustProxy); err != nil {
		return s, err
	}
	if s.public, s.debuggers, err = n.newPublicServer(cfg); err != nil {
		return s, err
	}
	join := peerv1.Join(n.memberChanges)
	if s.join, err = n.newPeerServer(cfg, join); err != nil {
		return s, err
	}
	s.peer, err = n.newPeerServer(cfg, join,
		peerv1.Consensus(n.leaderServer),
		peerv1.Leases(n.leaderServer.LeaseAges),
		peerv1.Ping(n.members.Health().Respond),
		peerv1.Lookup(n.locator),
		peerv1.Copies(n.replicas),
		peerv1.Parked(n.ingester),
		peerv1.Parts(n.ingester),
		peerv1.Chunks(n.chunks),
		peerv1.Results(n.validator.Results),
		peerv1.Members(n.memberChanges),
		peerv1.Missing(n.missingSymbols),
		peerv1.Reports(n.reporter),
		peerv1.Upstreams(n.upstreams),
		peerv1.Bucket(n.backups.TestBucket),
		peerv1.Indexes(n.symbols),
		peerv1.Objects(n.repl.RunObjectTask, n.repl.OpenObject),
		peerv1.Rollout(n.reporter.RolloutProbe().Reach, n.activity, n.replicas.Verify),
	)
	if err != nil {
		return s, err
	}
	s.history, err = n.mountHistory(s)
	n.log.Debug("public routes", "routes", s.public.Patterns())
	return s, err
}

// activity tells another member whether this node is still starting, and whether it has clients.
func (n *Node) activity(context.Context) (peerapi.Activity, error) {
	return peerapi.Activity{Starting: !n.reporter.RolloutProbe().Passed(), Serving: n.replicas.Serving()}, nil
}

// hostNames returns the names that the configuration and the machine have for this node.
func (n *Node) hostNames() []string {
	listening, _, _ := net.SplitHostPort(n.cfg.HTTPAddr)
	machine, _ := os.Hostname()
	return append([]string{n.advertise.Host, listening, machine}, n.cfg.HostNames...)
}

// serverConfig returns the settings that all servers of this node share.
func (n *Node) serverConfig() symhttp.Config {
	cfg := symhttp.DefaultConfig(n.name)
	cfg.Version, cfg.DrainTimeout, cfg.Audit = n.cfg.Version, n.cfg.DrainTimeout, n.auditLog
	cfg.Admit = n.upgrade.Admit
	cfg.IsOnlyNode = func() bool { return n.fsm.MemberCount() == 1 }
	return cfg
}

// newPublicServer returns the server of debuggers, builds and people.
func (n *Node) newPublicServer(cfg symhttp.Config) (s *symhttp.Server, served *debugger.Handler, err error) {
	sessions := tokens.Browsers{Tokens: n.tokenRegistry, Keys: n.keys, Cluster: n.ClusterID}
	s, err = symhttp.NewPublic(cfg, symhttp.Public{
		Log: n.log, Self: n.identity(), Tokens: n.newGate(), Health: probes{n.reporter, n.live}, Metrics: n.metrics, Refusals: n.reporter.RecentRequests(),
		Sessions: sessions, Pages: func(c *api.Client) http.Handler { return webui.New(c, n.log, sessions, n.signIn) },
	})
	if err != nil {
		return nil, nil, err
	}
	served, err = debugger.Mount(s, debugger.Config{
		Locator: n.locator, Blobs: n.replicas, Cache: n.cache, Origins: n.cfg.CORSOrigins, Misses: n.missingSymbols.Misses(), Refusals: n.missingSymbols.Refusals(),
		Used: n.retainer.Used, Requests: n.reporter.RecentRequests(),
		EmbedsSource: n.examiner.EmbedsSource, Verdicts: n.fsm, Results: n.validator.Cache(),
		Fingerprint: n.examiner.Fingerprint, Upstreams: n.upstreams, Profiler: profiler.New(n.openByDebugID),
	})
	if err != nil {
		return nil, nil, err
	}
	n.explainer.UseFingerprints(served.Fingerprint)
	return s, served, s.Mount(n.apiGroups(s, served)...)
}

// apiGroups returns the routes that the socket in the data directory has in common with the public server.
func (n *Node) apiGroups(s *symhttp.Server, served *debugger.Handler) []symhttp.Group {
	self, _ := os.Executable() // without it, the node offers no program
	uploads := uploadTarget{n.ingester, n.packageTable}
	return []symhttp.Group{
		apiv1.About(s),
		apiv1.Push(n.ingester),
		sentry.Routes(uploads, n.chunks),
		apiv1.Packages(n.packageTable),
		apiv1.Downloads(n.packageTable, served),
		apiv1.ZipDownloads(n.packageTable, served),
		apiv1.Releases(n.releases),
		apiv1.Acceptances(n.releases),
		apiv1.Waivers(n.releases),
		apiv1.Dependencies(n.releases),
		apiv1.ReleasePins(n.packageTable, n.releases),
		apiv1.ReleaseScope(n.packageTable, n.releases),
		apiv1.Modules(n.packageTable),
		apiv1.Find(n.explainer, n.fileReader, served),
		apiv1.FindAs(n.explainer, served, n.tokenRegistry.TokenScope),
		apiv1.Symbolicate(scopedStacks{n.fsm, n.symbols, n.explainer}, n.fileReader, n.explainer, served),
		apiv1.Missing(n.missingSymbols),
		apiv1.Statistics(n.packageCounter),
		apiv1.Shares(n.shares.Transaction),
		apiv1.Status(n.reporter),
		apiv1.GoProfiles(),
		apiv1.Members(n.memberChanges),
		apiv1.Backup(n.replicas),
		apiv1.SavedBackups(n.reporter.BackupSaved),
		apiv1.BlobRepair(n.replicas.Repair),
		apiv1.LostFiles(n.ingester),
		apiv1.ReleaseNeeds(providers.Finder{Catalog: n.fsm, Cluster: n.leader}.Find),
		apiv1.BackupList(n.backups.ListBackups),
		apiv1.Bucket(n.backups),
		apiv1.BucketChain(n.backups),
		apiv1.Programs(programs.Beside(self)),
		nuget.Group(uploads),
		symupload.Group(uploads),
		apiv1.Maintenance(n.memberChanges),
		apiv1.Checks(n.reporter),
		apiv1.Revisions(func(context.Context) (api.Revisions, error) { return cluster.Revisions(n.fsm) }),
		apiv1.Settings(n.settingsFiles()),
		apiv1.Policy(validation.PolicySettings{Catalog: n.fsm, Leader: n.leader, Logger: n.log}),
		apiv1.Retention(retention.Scoped{Service: n.retainer}),
		apiv1.Notifications(n.notifier),
		apiv1.Tokens(n.tokenRegistry),
		apiv1.PersonalTokens(n.tokenRegistry),
		apiv1.Upstreams(n.upstreamSettings()),
	}
}

func (n *Node) newPeerServer(cfg symhttp.Config, groups ...symhttp.Group) (*symhttp.Server, error) {
	s, err := symhttp.NewPeer(cfg, n.log, n.identity())
	if err != nil {
		return nil, err
	}
	return s, s.Mount(groups...)
}

// mountHistory creates the service behind the download and disk usage charts, and adds its routes to the servers.
func (n *Node) mountHistory(s servers) (*history.Service, error) {
	h := history.New(history.Config{
		Node: n.name, DataDir: n.cfg.DataDir, Totals: s.debuggers.Totals, DiskUsage: n.disk.DailyUsage, Stored: n.blobs.Totals,
		Members: n.members, Peers: n.peers, Logger: n.log,
	})
	publicErr := s.public.Mount(apiv1.History(h.Collect))
	peerErr := s.peer.Mount(peerv1.History(h.Local))
	return h, errors.Join(publicErr, peerErr)
}
