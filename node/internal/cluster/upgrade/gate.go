// Package upgrade keeps a node from working with a legacy catalog, which is one below raftfsm.PreviousFeature, and raises such a
// catalog to the highest feature level. That is why no other part needs to know the older levels.
//
// Every cluster passes through it, because a new catalog begins at the lowest level. The steps are:
//
//  1. CheckStart refuses to start on old data next to older nodes, or without enough disk space. It writes nothing.
//  2. The node runs only Raft. Its other workers wait for Gate.Wait, and its clients for Gate.Admit.
//  3. The leader applies all earlier entries, and then calls Gate.Raise before it accepts any command.
//  4. Each member begins to work when it has applied the raise. A member that was down, or that has just joined, does so later.
//
// The raise is a single Raft command, so a crash leaves a catalog either before or after it. A cluster at
// raftfsm.PreviousFeature is never raised here, so that its operator can still roll back.
package upgrade

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/raftfsm"
)

const (
	admitPatience = 8 * time.Second // how long a request waits for the raise
	watchEvery    = 2 * time.Second
)

// A Config has the parts of the node that a Gate needs.
type Config struct {
	Self    catalog.NodeID
	Name    string
	Catalog *raftfsm.FSM
	Members *members.Directory
	Leader  *leader.Link
	Peers   *peerapi.Client
	Logger  *slog.Logger

	Level int         // the target of the raise; 0 means raftfsm.MaxFeature, and only tests choose raftfsm.PreviousFeature
	Fail  func(error) // stops the node because of an error
}

// A Gate holds back a node's workers and clients until its catalog is raised. It is safe for concurrent use.
type Gate struct{ cfg Config }

// NewGate returns the Gate of a node. Call Run once Raft has started.
func NewGate(cfg Config) *Gate { return &Gate{cfg} }

// Err returns an error that wraps catalog.ErrUnavailable while this node is in a cluster and has a legacy catalog. A node
// without a cluster gets nil, because it has no data, and must accept the request to join one.
func (g *Gate) Err() error {
	fsm := g.cfg.Catalog
	if !fsm.IsLegacy() || g.cfg.Leader.Joined() != nil {
		return nil
	}
	if _, err := fsm.Member(g.cfg.Self); err != nil {
		return errmsg.Errorf(catalog.ErrUnavailable, "node %s has not loaded the cluster's catalog yet", g.cfg.Name)
	}
	return errmsg.New(catalog.ErrUnavailable, remedy.Say("start a majority of the voters with this version"),
		"node %s is waiting for a leader to upgrade its data from feature level %d", g.cfg.Name, fsm.FeatureLevel())
}

// Admit is Err for a client's request. While there is a leader, the raise is near, so it first waits a few seconds for that.
func (g *Gate) Admit(ctx context.Context) error {
	if g.Err() == nil {
		return nil
	}
	if g.cfg.Leader.LeaderMissing() == nil {
		ctx, cancel := context.WithTimeout(ctx, admitPatience)
		defer cancel()
		g.Wait(ctx)
	}
	return g.Err()
}

// Wait blocks while Err returns an error. It returns false if ctx ends first.
func (g *Gate) Wait(ctx context.Context) bool {
	fsm := g.cfg.Catalog
	for {
		applied := fsm.AppliedIndex() // first, so that the raise cannot be missed
		if g.Err() == nil {
			return true
		}
		if fsm.WaitApplied(ctx, applied+1) != nil {
			return false
		}
	}
}

// Raise raises a legacy catalog. The caller leads, and has applied all entries of earlier leaders. A member that is down doesn't
// delay the raise: if it returns with an older version, it stops at that entry. If an older member is running, Raise stops this
// node instead, so that an older majority can elect a leader of its own.
func (g *Gate) Raise(ctx context.Context) error {
	fsm := g.cfg.Catalog
	if g.Err() == nil {
		return nil
	}
	before := fsm.FeatureLevel()
	if old := outdated(ctx, g.cfg.Members.Others(), g.cfg.Members.AwaitStatus); len(old) > 0 {
		err := mixingError(describe(old), before)
		g.cfg.Fail(err)
		return err
	}
	if err := ctx.Err(); err != nil { // the members had no chance to respond
		return err
	}
	level := cmp.Or(g.cfg.Level, raftfsm.MaxFeature)
	fault.Point("raise-checked")
	if err := g.cfg.Leader.ProposeHere(raftfsm.RaiseFeature{Level: level}); err != nil {
		return err
	}
	fault.Point("raise-committed")
	if hasData(fsm) {
		g.cfg.Logger.Info("feature level raised", "level", level, "before", before)
	}
	return nil
}

// Run stops this node if it follows a leader that will never raise the catalog. CheckStart misses that if the older members
// were down at the time, or have changed their addresses. Run returns once the catalog is raised.
func (g *Gate) Run(ctx context.Context) error {
	leads := func() error { return nil } // Raise checks the members
	follows := func(ctx context.Context, addr string) error {
		return CheckCluster(ctx, g.cfg.Peers, addr, g.cfg.Self)
	}
	for sleep.For(ctx, watchEvery) && g.Err() != nil {
		if err := g.cfg.Leader.AskOnce(ctx, askTimeout, leads, follows); errors.Is(err, ErrMixing) {
			g.cfg.Fail(err)
			break
		}
	}
	return nil
}
