package duties

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/livepeers"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/cluster/membership"
	"symkeep/node/internal/cluster/rowcheck"
	"symkeep/raftfsm"
)

const (
	fitnessEvery     = time.Second
	badDiskRetry     = time.Minute // between two attempts to hand over leadership
	unreachableRetry = 5 * time.Second
	transferStuck    = 10 * leader.ElectionTimeout
	strandedPause    = 10 * leader.ElectionTimeout // for the others to elect a leader
)

var (
	errUnreachable = errors.New("a majority of the voters cannot reach the node's peer port")
	errIsolated    = errors.New("the node cannot reach the peer ports of a majority of the voters")
)

// Fitness decides whether this node should lead, and tells the other members how well it works. It is safe for concurrent use.
type Fitness struct {
	Name       string
	Catalog    *raftfsm.FSM
	Members    *members.Directory
	Leader     *leader.Link
	Membership *membership.Service
	Gossip     *gossip.Gossip
	Peers      *peerapi.Client
	Rows       *rowcheck.Check
	Alarms     cluster.Alarms
	Logger     *slog.Logger

	Ready       func(context.Context) bool // reports whether this node can serve debuggers
	DiskError   func() error               // returns why the disk is too slow or too full for a leader, or nil
	Stopping    func() error               // returns why this node is stopping, or nil
	Reconnected func()                     // this node reaches the majority again
	PauseRaft   func(time.Duration)        // disconnects Raft from the other members for a while
}

// RunPings tests the peer ports of the other members.
func (f *Fitness) RunPings(ctx context.Context) error {
	roles := func() livepeers.Roles {
		_, id := f.Leader.Raft().LeaderWithID()
		return livepeers.Roles{Leader: catalog.NodeID(id), Voters: f.Leader.Voters()}
	}
	f.Members.Health().Run(ctx, livepeers.Config{Ping: f.Peers.Ping, Gossips: f.Gossip.Responds, Roles: roles, Logger: f.Logger.With("node", f.Name)})
	return nil
}

// RunAnnouncements tells the other members through gossip whether this node reaches the majority.
func (f *Fitness) RunAnnouncements(ctx context.Context) error {
	var announced gossip.Flags
	for sleep.For(ctx, fitnessEvery) {
		flags := f.connectionFlags(ctx)
		if flags == announced {
			continue
		}
		if err := f.Gossip.SetMeta(func(m *gossip.Meta) { m.Flags = m.Flags&^announced | flags }); err != nil {
			return err
		}
		if announced == gossip.Isolated {
			f.Reconnected()
		}
		announced = flags
	}
	return nil
}

func (f *Fitness) connectionFlags(ctx context.Context) gossip.Flags {
	if f.Catalog.MemberCount() < 2 {
		return 0
	}
	view, voters := f.Members.Health(), f.Leader.Voters()
	switch {
	case view.Isolated(voters):
		return gossip.Isolated
	case view.ReachesMajority(voters) && f.Ready(ctx):
		return gossip.Connected
	}
	return 0
}

// RunHandOvers makes another voter the leader if this node is unreachable, or has a bad disk.
func (f *Fitness) RunHandOvers(ctx context.Context) error {
	var triedNetwork, triedDisk time.Time
	for sleep.For(ctx, fitnessEvery) {
		if !f.Leader.Leads() || f.Catalog.MemberCount() < 2 {
			continue
		}
		if time.Since(triedNetwork) > unreachableRetry && f.handOverForNetwork(ctx) {
			triedNetwork = time.Now()
		} else if time.Since(triedDisk) > badDiskRetry && f.handOverForDisk(ctx) {
			triedDisk = time.Now()
		}
	}
	return nil
}

// handOverForNetwork reports whether it had a reason to give up leadership.
func (f *Fitness) handOverForNetwork(ctx context.Context) (tried bool) {
	switch view, voters := f.Members.Health(), f.Leader.Voters(); {
	case view.Unreachable(voters):
		f.Logger.Warn("stepping down as leader", "node", f.Name, "err", errUnreachable)
		if err := f.Membership.HandOver(ctx, ""); err != nil { // even a voter with a bad disk is better
			f.Logger.Warn("cannot transfer leadership", "node", f.Name, "err", err)
		}
	case view.Stranded(voters): // a transfer would have to send the log to the successor first
		f.Logger.Warn("stepping down as leader", "node", f.Name, "err", errIsolated)
		f.PauseRaft(strandedPause)
	default:
		return false
	}
	return true
}

// handOverForDisk reports whether it had a reason to give up leadership.
func (f *Fitness) handOverForDisk(ctx context.Context) (tried bool) {
	if cause := f.DiskError(); cause != nil {
		f.Membership.HandOverToFit(ctx, cause)
		return true
	}
	faster := f.Members.Health().FasterLeaders(f.Leader.Voters())
	f.handOverToFaster(ctx, faster)
	return len(faster) > 0
}

// handOverToFaster makes the first of the voters that is fit to lead the leader.
func (f *Fitness) handOverToFaster(ctx context.Context, voters []catalog.NodeID) {
	for _, id := range voters {
		m, err := f.Catalog.Member(id)
		if err != nil || f.Members.PlannedAbsence(m) > 0 {
			continue
		}
		err = f.Membership.HandOver(ctx, id)
		if err == nil || !f.Leader.Leads() { // the voter may win a moment after the transfer has timed out
			f.Members.Health().RecordHandOver()
			f.Logger.Warn("stepped down as leader, because another voter's disk is much faster", "node", f.Name, "peer", m.Name)
			return
		}
		f.Logger.Warn("cannot transfer leadership to a voter with a faster disk", "node", f.Name, "peer", m.Name, "err", err)
	}
}

// Unfit returns why another member should lead, and why no member should hand leadership to this one.
func (f *Fitness) Unfit() error {
	if err := f.Stopping(); err != nil {
		return err
	}
	if f.Membership.Leaving() {
		return errors.New("the node is leaving the cluster")
	}
	if err := f.Rows.Unconfirmed(); err != nil {
		return err
	}
	switch view, voters := f.Members.Health(), f.Leader.Voters(); {
	case view.Unreachable(voters):
		return errUnreachable
	case view.Isolated(voters):
		return errIsolated
	}
	return f.DiskError()
}

// RunTransferWatch ends a leader that is stuck in a hand-over. The leader sends a tick or a
// barrier each second, so an idle cluster notices that, too.
func (f *Fitness) RunTransferWatch(ctx context.Context) error {
	for sleep.For(ctx, tickEvery) {
		if stuck := f.Leader.HandOverStuck(); stuck > transferStuck {
			err := errmsg.New(nil, remedy.Say("restart the node"),
				"a leadership transfer has been stuck for %s, which blocks all changes", stuck.Round(time.Second))
			f.Alarms.FailWith(catalog.AlarmStuck, err)
			return nil
		}
	}
	return nil
}
