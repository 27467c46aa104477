//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"symkeep/e2e/rig"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
)

// A half-dead node keeps gossiping, so the cluster needs up to a minute to react. These faults therefore run one at a time after the
// schedule, and last until the cluster has shown that it works around them.
const (
	blockLeader  kind = "leader's peer port blocked"
	hangFollower kind = "hung follower"
	slowLeader   kind = "slow leader disk"
)

const (
	resumeLimit  = 30 * time.Second // 20 s for the cluster, and the time of a push under load
	alarmLimit   = time.Minute
	slowSyncTime = 700 * time.Millisecond
)

// A halfDead is one of these faults while it lasts.
type halfDead struct {
	victim *host
	alarm  catalog.AlarmCode
	end    func() error
}

// runHalfDead injects each fault, and heals the cluster in between. It stops if the cluster doesn't become healthy.
func (c *crew) runHalfDead(ctx context.Context, user *client, heal func() bool) error {
	for _, k := range []kind{blockLeader, hangFollower, slowLeader} {
		f, err := c.injectHalfDead(ctx, k, user)
		if err != nil {
			c.tally.count("faults not done", string(k))
			c.tally.say("%s: %v", k, tail(err.Error(), 500))
		} else {
			c.tally.count("faults", string(k))
			c.tally.say("%s: %s", k, f.victim.Name)
			c.expectWorkaround(ctx, k, f, user)
			if err := f.end(); err != nil {
				return err
			}
		}
		if !heal() {
			break
		}
	}
	return nil
}

func (c *crew) injectHalfDead(ctx context.Context, k kind, user *client) (halfDead, error) {
	if k == slowLeader {
		return c.slowDownLeader(ctx)
	}
	leader := c.leader(ctx)
	if leader == nil {
		return halfDead{}, errors.New("there is no leader")
	}
	f := halfDead{victim: leader, alarm: catalog.AlarmNodeUnreachable, end: c.rig.Net.Heal}
	if k == blockLeader {
		return f, c.rig.Net.BlockPeerPort(leader.Host)
	}
	followers := c.others(leader)
	f.victim = followers[user.random.IntN(len(followers))]
	if user.random.IntN(2) == 0 {
		return f, c.rig.Net.BlockPeerPort(f.victim.Host)
	}
	return f, c.rig.Net.BlockPeerCalls(f.victim.Host)
}

// slowDownLeader makes a member with a suitable disk the leader, and delays its syncs. If only non-voters have such a disk, it delays theirs.
func (c *crew) slowDownLeader(ctx context.Context) (halfDead, error) {
	var victim *host
	for _, h := range c.members() {
		if h.disk != rig.DiskFUSE {
			continue
		}
		victim = h
		transfer := func(ctx context.Context, at *api.Client) error {
			return at.TransferLeader(ctx, api.NodeRequest{Node: h.Name})
		}
		if c.command(ctx, h, transfer) == nil {
			break
		}
		c.tally.say("%s cannot become the leader", h.Name)
	}
	if victim == nil {
		return halfDead{}, errors.New("no member has such a disk")
	}
	f := halfDead{victim: victim, alarm: catalog.AlarmDiskSlow, end: func() error { return victim.Sicken(rig.Sickness{}) }}
	return f, victim.Sicken(rig.Sickness{SlowSync: slowSyncTime})
}

// expectWorkaround checks that an alarm names the victim, that another node leads, and that pushes through the others succeed.
func (c *crew) expectWorkaround(ctx context.Context, k kind, f halfDead, user *client) {
	begun, others := time.Now(), c.others(f.victim)
	if k != slowLeader {
		c.expectPush(ctx, k, others, user)
	}
	err := rig.Eventually(ctx, alarmLimit-time.Since(begun), func() error { return f.checkStatus(ctx, others[0]) })
	if err != nil {
		c.tally.late("%s: after %v, %v", k, time.Since(begun).Round(time.Second), err)
		return
	}
	c.tally.say("%s: alarm %s after %v", k, f.alarm, time.Since(begun).Round(time.Second))
	c.expectPush(ctx, k, others, user)
}

func (f halfDead) checkStatus(ctx context.Context, at *host) error {
	st, err := at.Status(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return n.Name == f.victim.Name })
	switch {
	case i < 0:
		return fmt.Errorf("%s is not a member", f.victim.Name)
	case st.Leader == "" || st.Leader == st.Nodes[i].ID:
		return fmt.Errorf("no node other than %s leads", f.victim.Name)
	case !slices.ContainsFunc(st.Alarms, func(a catalog.Alarm) bool { return a.Node == st.Nodes[i].ID && a.Code == f.alarm }):
		return fmt.Errorf("there is no alarm %s about %s: %v", f.alarm, f.victim.Name, st.Alarms)
	}
	return nil
}

// expectPush pushes through some hosts until a package is good.
func (c *crew) expectPush(ctx context.Context, k kind, through []*host, user *client) {
	pusher := *user
	for _, h := range through {
		pusher.only = append(pusher.only, h.URL())
	}
	for begun := time.Now(); time.Since(begun) < resumeLimit; {
		p := &pkg{expect: good, files: []*file{newFile(user.random), newFile(user.random)}}
		pusher.runAgent(ctx, p)
		if took := pusher.lastGood.Sub(begun); took > 0 && took <= resumeLimit {
			c.tally.say("%s: a push succeeded after %v", k, took.Round(time.Millisecond))
			return
		}
		if !sleep.For(ctx, 200*time.Millisecond) {
			return
		}
	}
	c.tally.late("%s: no push succeeded within %v", k, resumeLimit)
}
