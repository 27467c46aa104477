// Package leader sends commands and queries to the leader of the cluster. While this node leads, it answers the commands and
// queries of the other members. A Link is the cluster.Client of the node.
//
// Raft elects the leader, and node/internal/cluster/membership decides which voter should lead. Package node runs the tasks of the leader,
// and decides which commands it refuses.
package leader

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/sys/suspend"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/members"
	"symkeep/raftfsm"
)

// Timings of elections. They fit machines with two processors that share a disk with others. A new leader is elected after
// about twice the election timeout.
const (
	HeartbeatTimeout = 1500 * time.Millisecond
	ElectionTimeout  = 1500 * time.Millisecond
	LeaseTimeout     = suspend.Limit // a leader without contact to a majority stops leading after this time
)

const (
	askLimit       = 15 * time.Second // for all attempts
	forwardTimeout = 4 * time.Second  // for one attempt, because the leader may be disconnected
	retryPause     = 100 * time.Millisecond

	// Patience is how long the request of an agent waits for the end of an election. After that the agent gets an error, and
	// tries another node.
	Patience = 6 * time.Second
)

var (
	// ErrNoCluster is the error of a node that has never been in a cluster.
	ErrNoCluster = errmsg.New(catalog.ErrUnavailable, remedy.Say("start it with --join, or run `symkeep cluster join`"),
		"this node does not belong to a cluster yet")
	// ErrNoLeader is the error of a node that does not know a leader now.
	ErrNoLeader = errmsg.New(catalog.ErrUnavailable, remedy.StartMajority.With(), "no leader is known")
)

// A Config has the parts of the node that a Link needs.
type Config struct {
	Self    catalog.NodeID
	Name    string
	Started time.Time // of the node
	FSM     *raftfsm.FSM
	Members *members.Directory
	Peers   *peerapi.Client

	Excluded   func() error                    // returns why the other members refuse this node, or nil
	Stopping   func() error                    // returns the error because of which this node is stopping, or nil
	Refuses    func(cmd raftfsm.Command) error // returns why this node refuses a command now although it leads, or nil
	Incomplete func() error                    // returns why the local catalog may lack rows although it is up to date, or nil

	// Verify returns nil if a majority of the voters confirm this node as the leader after the call. The default is Raft's
	// VerifyLeader, which also counts members without a vote.
	Verify func(*raft.Raft) error
}

// A Link connects this node to the leader. It is safe for concurrent use.
type Link struct {
	*members.Directory
	cfg       Config
	Suspended suspend.Detector // Run it

	raft     atomic.Pointer[raft.Raft]
	leading  atomic.Bool   // latest message of Raft about whether this node leads
	ready    atomic.Uint64 // latest term in which this node led and had applied all earlier commits
	handOver atomic.Int32  // running transfers of leadership
	stuck    stuckHandOver
	leases   leaseLog
	clock    *Clock

	changingSettings chan struct{} // a lock for acceptBasedOn, which holds it while it waits for Raft
}

var _ cluster.Client = (*Link)(nil)

// New returns the Link of a node. Call Start when the node is in a cluster.
func New(cfg Config) *Link {
	if cfg.Verify == nil {
		cfg.Verify = func(r *raft.Raft) error { return r.VerifyLeader().Error() }
	}
	l := &Link{Directory: cfg.Members, cfg: cfg, changingSettings: make(chan struct{}, 1)}
	l.clock = newClock(l.commitTick, l.nothingWaitsForClock)
	return l
}

// Start sets the Raft instance of this node. It is called once.
func (l *Link) Start(r *raft.Raft) { l.raft.Store(r) }

// Raft returns the Raft instance of this node, or nil before Start.
func (l *Link) Raft() *raft.Raft { return l.raft.Load() }

// Joined returns ErrNoCluster while this node is in no cluster.
func (l *Link) Joined() error {
	if l.Raft() == nil {
		return ErrNoCluster
	}
	return nil
}

// Excluded returns why the other members refuse this node, or nil.
func (l *Link) Excluded() error { return l.cfg.Excluded() }

// Leads reports whether this node is the leader according to Raft. Another node may have been elected since.
func (l *Link) Leads() bool {
	r := l.Raft()
	return r != nil && r.State() == raft.Leader
}

// SetLeading records whether this node leads, when Raft reports a change.
func (l *Link) SetLeading(leads bool) { l.leading.Store(leads) }

// SetReady records that this node leads in a term and has applied everything that was committed before.
func (l *Link) SetReady(term uint64) {
	l.leases.reset()
	l.ready.Store(term)
}

// Ready returns the Raft instance if this node leads and has applied everything that was committed before. Otherwise the
// error wraps api.ErrNotLeader.
func (l *Link) Ready() (*raft.Raft, error) {
	r := l.Raft()
	if r == nil || r.State() != raft.Leader || l.ready.Load() != r.CurrentTerm() {
		return nil, l.notLeader("is not the leader")
	}
	return r, nil
}

func (l *Link) notLeader(why string) error {
	return errmsg.Errorf(api.ErrNotLeader, "node %s %s", l.cfg.Name, why)
}

// AskOnce calls local if this node leads, and otherwise remote with the address of the leader. The context of remote ends
// after limit. It also ends when this node learns of another leader, because the former leader may hang.
func (l *Link) AskOnce(ctx context.Context, limit time.Duration, local func() error, remote func(ctx context.Context, addr string) error) error {
	r := l.Raft()
	if r == nil {
		return ErrNoCluster
	}
	addr, id := r.LeaderWithID()
	switch id {
	case raft.ServerID(l.cfg.Self):
		return local()
	case "":
		return cmp.Or(l.cfg.Excluded(), ErrNoLeader)
	}
	ctx, done := whileLeads(ctx, limit, r, id)
	defer done()
	err := remote(ctx, l.AddrOf(catalog.Member{ID: catalog.NodeID(id), PeerAddr: string(addr)}))
	if api.IsUnknownRoute(err) { // a client would think that the object of its request does not exist
		err = errmsg.Errorf(catalog.ErrUnavailable, "the leader %s no longer lists node %s as a member", l.NameOf(catalog.NodeID(id)), l.cfg.Name)
	}
	return err
}

// Ask repeats AskOnce until a leader has answered, for 15 seconds at most. If none does, the error is "no leader could" and
// what.
func (l *Link) Ask(ctx context.Context, what string, local func() error, remote func(ctx context.Context, addr string) error) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	return retry(ctx, what, func() error { return l.AskOnce(ctx, askLimit, local, remote) })
}

// retry calls once until it succeeds, fails with an error that Retriable rejects, or ctx ends. The pause does not grow,
// because that would add to the time in which an election stops all writes.
func retry(ctx context.Context, what string, once func() error) error {
	for {
		err := once()
		if err == nil || !Retriable(ctx, err) {
			return err
		}
		if !sleep.For(ctx, retryPause+rand.N(retryPause)) {
			return errmsg.Errorf(catalog.ErrUnavailable, "no leader could %s: %v", what, err)
		}
	}
}

// Retriable reports whether another attempt within ctx may succeed. This includes errors because only the context of the
// attempt has ended.
func Retriable(ctx context.Context, err error) bool {
	if errors.Is(err, ErrNoCluster) {
		return false
	}
	return errors.Is(err, catalog.ErrUnavailable) || errors.Is(err, api.ErrNotLeader) ||
		(errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)) && ctx.Err() == nil
}

// whileLeads returns a context that ends after limit, or as soon as this node learns that the leader is no longer id. The
// caller calls done.
func whileLeads(ctx context.Context, limit time.Duration, r *raft.Raft, id raft.ServerID) (_ context.Context, done func()) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	var watch sync.WaitGroup
	watch.Go(func() {
		for sleep.For(ctx, retryPause) {
			if _, now := r.LeaderWithID(); now != "" && now != id {
				cancel()
			}
		}
	})
	return ctx, func() {
		cancel()
		watch.Wait()
	}
}

// LastKnown returns when this node last knew a leader. That is now if it knows one, and the start of the node if it never
// has.
func (l *Link) LastKnown() time.Time {
	r := l.Raft()
	if r == nil {
		return l.cfg.Started
	}
	// When this node stops leading, Raft first resets the leader, then writes a term to the disk, and only then records the
	// time of the last contact. This moment does not count as time without a leader.
	if _, id := r.LeaderWithID(); id != "" || l.leading.Load() {
		return time.Now()
	}
	if last := r.LastContact(); last.After(l.cfg.Started) {
		return last
	}
	return l.cfg.Started
}

// LeaderMissing implements cluster.Client.
func (l *Link) LeaderMissing() error {
	if l.Raft() == nil || time.Since(l.LastKnown()) > Patience {
		return ErrNoLeader
	}
	return nil
}

// leaderLost returns an error if this node hears from the leader, but has long been unable to send requests to it.
func (l *Link) leaderLost() error {
	r := l.Raft()
	if r == nil {
		return nil
	}
	_, id := r.LeaderWithID()
	if leader := catalog.NodeID(id); l.Health().Lost(leader) {
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("use another node, and check the firewall and the network"),
			"node %s cannot reach the peer port of the leader %s", l.cfg.Name, l.NameOf(leader))
	}
	return nil
}

// Working is the cluster.Client for parts that choose between members. For them, a hung member is as useless as a dead one.
type Working struct{ *Link }

// Alive implements cluster.Client.
func (c Working) Alive(id catalog.NodeID) bool { return c.Works(id) }
