// Package rollout decides when a starting node may tell an orchestrator that the next node can stop. It provides the checks that
// /readyz?for=rollout adds to those of /readyz.
//
// Orchestrators also route clients by this probe, so it must not fail on every node at once. The checks therefore end once they have
// all passed: later pushes, repairs and failures of other nodes don't affect the result.
//
// A node without a leader never passes, because it can't tell whether its peers are down or a bad setting has isolated it.
package rollout

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"symkeep/internal/api/health"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/fanout"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/replication"
)

const (
	quickPoll   = 250 * time.Millisecond // during normalStart
	slowPoll    = 2 * time.Second
	normalStart = 20 * time.Second
	logEvery    = time.Minute
	askTimeout  = 3 * time.Second

	// outageLimit is how long all nodes may wait for peers or replicas before the leader stops waiting.
	outageLimit = 10 * time.Second
)

// A Config has the parts of the node that a Probe needs.
type Config struct {
	Self    catalog.NodeID
	Members *members.Directory
	Leader  *leader.Link
	Gossip  *gossip.Gossip
	Peers   *peerapi.Client
	Backlog *replication.Backlog
	Logger  *slog.Logger
}

// A Probe runs the checks in the background, so that reading them never blocks. It is safe for concurrent use.
type Probe struct {
	cfg    Config
	checks atomic.Pointer[[]health.Check]
	passed atomic.Bool

	reachedBy map[catalog.NodeID]reach // only Run uses it
}

// New returns a Probe that fails until Run has seen all checks pass.
func New(cfg Config) *Probe {
	p := &Probe{cfg: cfg, reachedBy: map[catalog.NodeID]reach{}}
	p.checks.Store(&[]health.Check{{Name: "started", Err: errors.New("this node has not checked its peers and replicas yet")}})
	return p
}

// Checks returns the latest results. The caller must not change them.
func (p *Probe) Checks() []health.Check { return *p.checks.Load() }

// Passed reports whether all checks have passed, which is final.
func (p *Probe) Passed() bool { return p.passed.Load() }

// Run repeats the checks until they pass or ctx ends. Raft must be running.
func (p *Probe) Run(ctx context.Context) error {
	started := time.Now()
	nextLog := started.Add(normalStart)
	outageSince := started
	for poll, pause := quickPoll, quickPoll; sleep.For(ctx, pause); pause = fanout.Interval(poll, len(p.cfg.Members.Others())) {
		essential, further, responding := p.check(ctx)
		checks := slices.Concat(essential, further)
		if !slices.ContainsFunc(checks, failed) {
			p.checks.Store(&[]health.Check{{Name: "started"}})
			p.passed.Store(true)
			return nil
		}
		if slices.ContainsFunc(essential, failed) || !p.leadsStartingCluster(ctx, responding) {
			outageSince = time.Now()
		}
		if time.Since(outageSince) >= outageLimit {
			checks = essential
		}
		p.checks.Store(&checks)
		if time.Now().After(nextLog) && ctx.Err() == nil {
			p.logFailures(checks)
			poll, nextLog = slowPoll, time.Now().Add(logEvery)
		}
	}
	return nil
}

func failed(c health.Check) bool { return c.Err != nil }

// check runs the checks once. The essential ones show that this node can serve clients, and the further ones that another node may stop. It
// also returns the other members that respond.
func (p *Probe) check(ctx context.Context) (essential, further []health.Check, responding []catalog.Member) {
	catalogErr := p.checkCatalog(ctx) // first, so that the member table is current
	responding, silent := p.findResponding(ctx)
	peersErr := p.checkPeers(ctx, responding, silent)
	essential = []health.Check{{Name: "catalog", Err: catalogErr}, {Name: "quorum", Err: p.checkQuorum(responding)}}
	further = []health.Check{{Name: "peers", Err: peersErr}}
	if catalogErr == nil && peersErr == nil {
		further = append(further, health.Check{Name: "replicas", Err: p.cfg.Backlog.Check(ctx)})
	}
	return essential, further, responding
}

func (p *Probe) checkCatalog(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if err := p.cfg.Leader.ConfirmApplied(ctx); err != nil {
		return err
	}
	if _, err := p.cfg.Members.Named(string(p.cfg.Self)); err != nil {
		return errmsg.Errorf(catalog.ErrUnavailable, "this node is not a member yet")
	}
	return nil
}

// leadsStartingCluster reports whether this node is the leader and no other node has passed its checks. If that lasts, for example
// because repair is paused, the leader reports ready so that clients are served. The other nodes still keep the orchestrator waiting.
func (p *Probe) leadsStartingCluster(ctx context.Context, others []catalog.Member) bool {
	if !p.cfg.Leader.Leads() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	ask := func(ctx context.Context, m catalog.Member) (peerapi.Activity, error) {
		return p.cfg.Peers.Activity(ctx, p.cfg.Members.AddrOf(m))
	}
	for a := range members.Ask(ctx, others, ask) {
		if a.Err != nil || !a.Value.Starting {
			return false
		}
	}
	return true
}

// logFailures repeats the response in the log, because Kubernetes shows only a probe's status code.
func (p *Probe) logFailures(checks []health.Check) {
	for _, c := range checks {
		if failed(c) {
			p.cfg.Logger.Info("not ready for another node to stop", "check", c.Name, "err", c.Err)
		}
	}
}
