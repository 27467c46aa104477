// Package rowcheck notices if this node's catalog differs from the other members', or if its counters differ from its rows.
//
// Disks lose bytes unnoticed, and bbolt has no checksums. If a catalog loses a row while its node is down, the row seems
// never to have existed. Therefore members compare their rows: the command CheckContents makes each of them compute a
// digest of all its rows at the same log index.
//
// After a start the rows of a node are unconfirmed until a majority of the voters has the same digest. Until then the node
// reports a key as missing only if another member lacks it, too. It accepts no client command as the leader, and makes no
// snapshot, for two minutes at most: the other voters may be lost, or their catalogs too large to wait for. A node stops for
// good if a majority of the members has other rows.
package rowcheck

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/fanout"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
)

const (
	rowPoll        = 5 * time.Second
	rowPollStart   = 200 * time.Millisecond // while the rows are unconfirmed, which delays clients
	longestRowPoll = 5 * time.Minute        // while too few members have the newest digest
	digestEvery    = time.Hour              // how often the leader requests a digest
	digestRetry    = 20 * time.Second       // between two requests of one node; doubled each time, because members skip a request while they compute
	handOverAfter  = 3 * time.Second        // then a leader with unconfirmed rows hands over leadership
	handOverRetry  = 10 * time.Second
	undecidedLimit = 2 * time.Minute // if members have different rows for this long and no majority agrees, the node raises an alarm
	unconfirmedFor = 2 * time.Minute // after that a node decides without a comparison
)

// A Config has the parts of the node that a Check needs.
type Config struct {
	Identity *datadir.Identity
	Name     string
	DataDir  string
	Started  time.Time // of the node
	Catalog  *raftfsm.FSM
	Members  *members.Directory
	Leader   *leader.Link
	Alarms   cluster.Alarms
	Logger   *slog.Logger

	HandOver func(ctx context.Context, cause error) // makes a voter that is fit to lead the leader
	Fail     func(error)                            // stops the node
	Stopping func() error                           // returns the error because of which the node is stopping, or nil
}

// A Check decides whether this node has the same rows as the cluster. It is safe for concurrent use.
type Check struct {
	cfg Config

	confirmed atomic.Bool
	missing   atomic.Uint64             // times that this node noticed a missing row
	ledSince  atomic.Pointer[time.Time] // when this process first led; nil: never

	// Only Run uses the fields below.
	requested      time.Time     // when this node last requested a digest
	retry          time.Duration // pause before the next request
	handled        uint64        // missing or unreadable rows that were noticed before that request
	comparedIndex  uint64        // log index of the digest in the last comparison
	comparedAt     time.Time     // when that comparison ended
	comparePause   time.Duration // until the same digest is compared again
	settled        bool          // comparing it again cannot change the result
	undecidedSince time.Time     // since when the rows of members differ and no majority agrees; zero: there is no such difference
}

// New returns a Check with unconfirmed rows.
func New(cfg Config) *Check { return &Check{cfg: cfg} }

// Begin is called when Raft starts. trusted means that no other member could contradict this node.
func (c *Check) Begin(trusted bool) { c.confirmed.Store(trusted || c.tooFewToCompare()) }

// Confirmed reports whether this node can rely on its rows.
func (c *Check) Confirmed() bool { return c.confirmed.Load() }

// NoteMissing records that a row seems to be missing, which leads to a comparison.
func (c *Check) NoteMissing() { c.missing.Add(1) }

// Run regularly compares the rows of this node with the rows of the other members until ctx ends.
func (c *Check) Run(ctx context.Context) error {
	for poll := rowPollStart; sleep.For(ctx, poll) && c.cfg.Stopping() == nil; {
		if err := c.cfg.Catalog.Damage(); err != nil && !c.MustUseDamaged(err) {
			c.stopDiverged(ctx, err.Error())
			return nil
		}
		if c.digestDue() {
			c.requestDigest(ctx)
		}
		c.compareRows(ctx)
		if c.confirmed.Load() {
			poll = rowPoll
		}
	}
	return nil
}

// digestDue reports whether this node has a reason to request a digest, and the cluster accepts a request.
func (c *Check) digestDue() bool {
	switch {
	case !c.cfg.Catalog.AcceptsCheck(), time.Since(c.requested) < c.retry:
		return false
	case !c.confirmed.Load(), c.missing.Load()+c.cfg.Catalog.Doubts() > c.handled:
		return true
	case c.requested.IsZero() && c.cfg.Leader.Leads(): // once after each start, because a disk can also lose bytes while the node is stopped
		return true
	}
	age := time.Duration(c.cfg.Catalog.ClusterTime()-c.cfg.Catalog.ContentsChecked()) * time.Millisecond
	return c.cfg.Leader.Leads() && age >= digestEvery
}

func (c *Check) requestDigest(ctx context.Context) {
	if c.cfg.Leader.ConfirmApplied(ctx) != nil { // a node that is behind does not see its earlier requests, and would repeat them
		return
	}
	handled := c.missing.Load() + c.cfg.Catalog.Doubts()
	_, err := c.cfg.Leader.Propose(ctx, raftfsm.CheckContents{})
	switch {
	case err == nil:
		c.requested, c.retry, c.handled = time.Now(), min(max(2*c.retry, digestRetry), digestEvery), handled
	case !errors.Is(err, catalog.ErrConflict) && ctx.Err() == nil: // a conflict: another node was faster
		c.cfg.Logger.Warn("cannot compare the catalog with other members", "node", c.cfg.Name, "err", err)
	}
}

// compareRows compares the newest digest of this node with the digests of the other members.
func (c *Check) compareRows(ctx context.Context) {
	digests := c.Digests()
	if len(digests) == 0 || !c.comparisonDue(digests[0].Index) {
		return
	}
	servers := c.cfg.Leader.Raft().GetConfiguration().Configuration().Servers // the member table may have lost rows, too
	v := compareDigests(digests, c.cfg.Identity.Node, servers, c.askServers(ctx, servers))
	if v.confirmed {
		c.confirmed.Store(true)
		c.retry = digestRetry
	}
	c.noteComparison(digests[0].Index, v, len(servers)-1)
	switch {
	case v.diverged:
		c.stopDiverged(ctx, v.differs)
	case v.differs == "" || v.confirmed:
		c.undecidedSince = time.Time{}
	case c.undecidedSince.IsZero():
		c.undecidedSince = time.Now()
	case time.Since(c.undecidedSince) >= undecidedLimit:
		c.cfg.Alarms.Set(catalog.AlarmDiverged, v.differs+"; no majority agrees on the correct catalog: save every member's data directory, and restore from a backup")
	}
}

// comparisonDue reports whether to compare the digest at a log index now.
func (c *Check) comparisonDue(index uint64) bool {
	return index != c.comparedIndex || !c.settled && time.Since(c.comparedAt) >= c.comparePause
}

// noteComparison plans the next comparison. Members that are down or have just joined may never have this digest, so a node that has
// no reason to doubt its rows asks less and less often.
func (c *Check) noteComparison(index uint64, v rowVerdict, peers int) {
	pause := fanout.Interval(rowPollStart, peers)
	if inDoubt := !c.confirmed.Load() || v.differs != ""; !inDoubt && index == c.comparedIndex {
		pause = min(max(2*c.comparePause, rowPoll), longestRowPoll)
	}
	c.comparedIndex, c.comparedAt, c.comparePause, c.settled = index, time.Now(), pause, v.settled
}

// askServers returns the status of each server that answers.
func (c *Check) askServers(ctx context.Context, servers []raft.Server) map[catalog.NodeID]peerapi.Status {
	var others []catalog.Member
	for _, s := range servers {
		if id := catalog.NodeID(s.ID); id != c.cfg.Identity.Node {
			others = append(others, catalog.Member{ID: id, PeerAddr: string(s.Address)})
		}
	}
	answers := map[catalog.NodeID]peerapi.Status{}
	for a := range members.Ask(ctx, others, c.cfg.Members.Status) {
		if a.Err == nil {
			answers[a.Member.ID] = a.Value
		}
	}
	return answers
}

// Digests returns the digests of this node's rows, newest first.
func (c *Check) Digests() (digests []peerapi.CatalogHash) {
	for _, rows := range c.cfg.Catalog.Contents() {
		digests = append(digests, peerapi.CatalogHash{Index: rows.Index, Hash: rows.Digest.String()})
	}
	return digests
}

// Undecided is Unconfirmed until this node has led for unconfirmedFor. Then it returns nil.
func (c *Check) Undecided() error {
	if led := c.ledSince.Load(); led != nil && time.Since(*led) >= unconfirmedFor {
		return nil
	}
	return c.Unconfirmed()
}

// SnapshotError returns why this node makes no snapshot now.
func (c *Check) SnapshotError() error {
	if time.Since(c.cfg.Started) >= unconfirmedFor {
		return nil
	}
	return c.Unconfirmed()
}

// Unconfirmed returns an error that wraps catalog.ErrUnavailable while the rows of this node are unconfirmed.
func (c *Check) Unconfirmed() error {
	if c.confirmed.Load() {
		return nil
	}
	return errmsg.New(catalog.ErrUnavailable, remedy.Say("try again in a few seconds"),
		"node %s has just started and has not yet compared its catalog with the other members", c.cfg.Name)
}

// Refuses returns why this node refuses a command although it leads, or nil.
func (c *Check) Refuses(cmd raftfsm.Command) error {
	if !needsConfirmedRows(cmd) {
		return nil
	}
	return c.Undecided()
}

// needsConfirmedRows reports whether a client relies on the result of a command. The other commands advance the time, renew
// and release the claims of validators, change alarms, or request a comparison.
func needsConfirmedRows(cmd raftfsm.Command) bool {
	switch cmd.(type) {
	case raftfsm.Tick, raftfsm.CheckContents, raftfsm.RaiseAlarm, raftfsm.ClearAlarm, raftfsm.RenewClaim, raftfsm.ReleaseClaim:
		return false
	}
	return true
}

// AwaitConfirmed delays the duties of a leader while Undecided returns an error. Meanwhile it tries to hand over
// leadership to a voter that is fit to lead. It returns false if ctx ends.
func (c *Check) AwaitConfirmed(ctx context.Context) bool {
	now := time.Now()
	c.ledSince.CompareAndSwap(nil, &now)
	for handOver := now.Add(handOverAfter); c.Undecided() != nil; {
		if time.Now().After(handOver) {
			c.cfg.HandOver(ctx, c.Unconfirmed())
			handOver = time.Now().Add(handOverRetry)
		}
		if !sleep.For(ctx, rowPollStart/2) {
			return false
		}
	}
	return ctx.Err() == nil
}

// stopDiverged raises the alarm and stops this node for good, because its catalog is wrong.
func (c *Check) stopDiverged(ctx context.Context, why string) {
	rejoin := remedy.Say("save a copy of its data directory, then empty the directory and start the node with --join")
	text := rejoin.After(why + ", so this node is shutting down")
	if err := c.cfg.Identity.MarkDiverged(why); err != nil {
		c.cfg.Logger.Error("cannot record the divergence in the data directory", "node", c.cfg.Name, "err", err)
	}
	c.cfg.Alarms.Set(catalog.AlarmDiverged, text)
	_ = c.cfg.Alarms.Raise(ctx, catalog.AlarmDiverged, text) // now, because the process ends
	c.cfg.Fail(errmsg.New(catalog.ErrConflict, rejoin, "catalog diverged: %s", why))
}

// tooFewToCompare reports whether the cluster has fewer than three members. If the catalogs of two members differ, no
// majority can show which one is right. It may be called before Raft runs.
func (c *Check) tooFewToCompare() bool {
	servers := 0
	if conf, _, err := c.cfg.Catalog.Configuration(); err == nil {
		servers = len(conf.Servers)
	}
	return max(servers, c.cfg.Catalog.MemberCount()) < 3
}

// MustUseDamaged reports whether a node with a damaged catalog or log has to continue, because fewer than two other members
// could replace it. In this case it raises an alarm. It may be called before Raft runs.
func (c *Check) MustUseDamaged(damage error) bool {
	if !c.tooFewToCompare() {
		return false
	}
	c.cfg.Alarms.Set(catalog.AlarmDiverged, fmt.Sprintf("%v; too few members are left to continue without this node: stop it, run `%s`, and then clear this alarm",
		damage, datadir.Command(c.cfg.DataDir, "fsck --repair")))
	return true
}
