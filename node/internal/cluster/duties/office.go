// Package duties runs what only the leader does, and decides whether this node is fit to lead. Package leader finds the leader,
// and sends it commands.
package duties

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/cluster/membership"
	"symkeep/node/internal/cluster/rowcheck"
	"symkeep/node/internal/cluster/upgrade"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
)

const barrierTimeout = 10 * time.Second

// A Duty runs until its context ends, which happens when this node stops leading.
type Duty func(context.Context) error

// An Office runs the leader's duties. It advances cluster time and removes unused rows itself, and the other parts add their duties.
type Office struct {
	Name        string
	DataDir     string
	Catalog     *raftfsm.FSM
	Members     *members.Directory
	Leader      *leader.Link
	Membership  *membership.Service
	Rows        *rowcheck.Check
	Upgrade     *upgrade.Gate
	Keys        *nodeauth.Keys
	Confinement *datadir.Confinement
	Logger      *slog.Logger

	ClusterID   func() catalog.ClusterID
	NewSettings catalog.Settings // for a cluster that this node creates
	WantsKey    bool             // the configuration asks for a cluster key

	Watches   []Duty // start at once
	Decisions []Duty // start when this node can rely on its rows
	Notify    Duty   // starts with Decisions, but a new term doesn't wait for it, because a mail server may take seconds to respond

	notifying sync.WaitGroup
}

// Run follows raft's leadership and keeps the leader's duties running
// while this node leads. Raft's channel holds only the newest change, so a second
// "true" means that leadership was lost and won again in between.
func (o *Office) Run(ctx context.Context) error {
	defer o.notifying.Wait()
	end := func() {}
	defer func() { end() }()
	for {
		select {
		case <-ctx.Done():
			return nil
		case leads := <-o.Leader.Raft().LeaderCh():
			o.Leader.SetLeading(leads)
			end()
			end = func() {}
			if leads {
				end = o.startDuties(ctx)
			} else {
				o.Logger.Info("no longer the leader", "node", o.Name)
			}
		}
	}
}

// startDuties runs lead until end is called, which waits for it.
func (o *Office) startDuties(ctx context.Context) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var duties sync.WaitGroup
	duties.Go(func() { o.lead(ctx) })
	return func() {
		cancel()
		duties.Wait()
	}
}

// lead does what only the leader does, until ctx ends. A duty that fails takes the
// others with it, and all begin again: without them time stands still.
func (o *Office) lead(ctx context.Context) {
	term := o.Leader.Raft().CurrentTerm()
	for ctx.Err() == nil {
		err := o.takeOffice(ctx, term)
		if err == nil {
			o.Logger.Info("leading", "node", o.Name, "term", term)
			err = o.RunDuties(ctx)
		}
		if err != nil && ctx.Err() == nil {
			o.Logger.Warn("leader tasks failed", "node", o.Name, "term", term, "err", err)
		}
		sleep.For(ctx, time.Second)
	}
}

// RunDuties runs all duties until ctx ends or one fails. Run calls it in each term in which this node leads.
func (o *Office) RunDuties(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	start := func(duties ...Duty) {
		for _, duty := range duties {
			g.Go(func() error { return duty(ctx) })
		}
	}
	start(o.runTicks)
	start(o.Watches...)
	if o.Rows.AwaitConfirmed(ctx) {
		start(o.Membership.RunVoters, o.runUpkeep)
		start(o.Decisions...)
		o.notifying.Go(func() { _ = o.Notify(ctx) })
	}
	return g.Wait()
}

// takeOffice makes sure that everything committed by earlier leaders is applied
// here, and that the newest entry is one the catalog sees, so that a commit index
// can be waited for. A new cluster is created, with its founder as first member, and a legacy catalog is raised.
func (o *Office) takeOffice(ctx context.Context, term uint64) error {
	if err := o.Leader.Barrier(barrierTimeout); err != nil {
		return fmt.Errorf("barrier: %w", err)
	}
	if o.Catalog.ClusterID() == "" {
		create := raftfsm.CreateCluster{ClusterID: o.ClusterID(), Settings: o.NewSettings, At: fault.Now().UTC()}
		if _, err := o.Leader.Propose(ctx, create); err != nil {
			return err
		}
	}
	if err := o.Upgrade.Raise(ctx); err != nil {
		return err
	}
	if len(o.Members.All()) == 0 && o.Rows.Confirmed() { // before anybody who joins can take the founder's name
		if err := o.requireTokens(); err != nil {
			return err
		}
		if _, err := o.Leader.Propose(ctx, raftfsm.PutMember{Member: o.Membership.Self()}); err != nil {
			return err
		}
	}
	if o.mayHaveNewKey() {
		if err := o.requireTokens(); err != nil {
			return err
		}
	}
	if _, err := o.Leader.Propose(ctx, raftfsm.Tick{Millis: 1, At: fault.Now().UTC()}); err != nil {
		return err
	}
	o.Leader.SetReady(term)
	return nil
}

// mayHaveNewKey reports whether this is a single node that was told to use a cluster key, and still serves only its own machine.
func (o *Office) mayHaveNewKey() bool {
	all := o.Catalog.Members()
	isSingle := len(all) == 1 && all[0].ID == o.Membership.Self().ID
	return isSingle && o.WantsKey && o.Confinement.Applies()
}

// requireTokens makes clients need tokens if this node has a cluster key. The leader calls it for a new or restored cluster, and for
// a single node with a new key.
func (o *Office) requireTokens() error {
	closed := o.Catalog.Access()
	if !o.Keys.Ring().Secure() || closed.API {
		return nil
	}
	closed.API = true
	o.Logger.Info("the API and source files require a token: create the first one with `symkeep token create --data-dir DIR --role operator admin`", "dir", o.DataDir)
	return o.Leader.ProposeHere(raftfsm.ChangeSettings{Access: &closed}) // Propose would wait until this leader is ready
}
