package livepeers_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/livepeers"
)

// A cluster connects the views of some voters, of which "a" leads. Gossip shows all of them as alive.
type cluster struct {
	voters []catalog.NodeID
	views  map[catalog.NodeID]*livepeers.View
}

// A path decides what happens to a ping.
type path func(from, to catalog.NodeID) (arrives, returns bool)

func allWell(_, _ catalog.NodeID) (arrives, returns bool) { return true, true }

type members struct {
	self    catalog.NodeID
	all     []catalog.NodeID
	started time.Time
}

// movesAfter is when gossip begins to show the member "moving" at a new address.
const movesAfter = 20 * time.Second

func (m members) Others() (others []catalog.Member) {
	for _, id := range m.all {
		if id != m.self {
			others = append(others, catalog.Member{ID: id})
		}
	}
	return others
}
func (members) Alive(catalog.NodeID) bool      { return true }
func (members) AddrOf(m catalog.Member) string { return string(m.ID) }

func (m members) Gossip(id catalog.NodeID) (p gossip.Peer, seen bool) {
	if id == "moving" && time.Since(m.started) >= movesAfter {
		p.PeerAddr = "new"
	}
	if strings.HasPrefix(string(id), "connected") {
		p.Flags = gossip.Connected
	}
	return p, true
}

// start runs the views. The member "behind" does not list the others yet. Those named "killed..." no longer respond to gossip.
func start(t *testing.T, route path, voters ...catalog.NodeID) cluster {
	c := cluster{voters, map[catalog.NodeID]*livepeers.View{}}
	for _, id := range voters {
		c.views[id] = livepeers.New(id, members{id, voters, time.Now()})
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for id, view := range c.views {
		ping := func(ctx context.Context, addr string, p peerapi.Ping) (peerapi.Ping, error) {
			to := catalog.NodeID(addr)
			if to == "behind" {
				return peerapi.Ping{}, catalog.ErrNotFound
			}
			arrives, returns := route(id, to)
			if arrives {
				p = c.views[to].Respond(p)
			}
			if !returns {
				<-ctx.Done()
			}
			return p, ctx.Err()
		}
		roles := func() livepeers.Roles { return livepeers.Roles{Leader: "a", Voters: voters} }
		gossips := func(id catalog.NodeID) bool { return !strings.HasPrefix(string(id), "killed") }
		if id != "behind" {
			running.Go(func() {
				view.Run(t.Context(), livepeers.Config{Ping: ping, Gossips: gossips, Roles: roles, Logger: slog.New(slog.DiscardHandler)})
			})
		}
	}
	return c
}

func TestUnreachableLeader(t *testing.T) {
	three, five := []catalog.NodeID{"a", "b", "c"}, []catalog.NodeID{"a", "b", "c", "d", "e"}
	blocked := func(callers ...catalog.NodeID) path {
		return func(from, to catalog.NodeID) (bool, bool) {
			works := to != "a" || !slices.Contains(callers, from)
			return works, works
		}
	}
	for name, tt := range map[string]struct {
		voters []catalog.NodeID
		route  path
		want   bool
	}{
		"healthy":            {three, allWell, false},
		"one of three":       {three, blocked("b"), false},
		"two of three":       {three, blocked("b", "c"), true},
		"two of five":        {five, blocked("b", "c"), false},
		"three of five":      {five, blocked("b", "c", "d"), true},
		"a member is behind": {[]catalog.NodeID{"a", "b", "behind"}, blocked("b"), false},
		"overload":           {three, func(_, to catalog.NodeID) (bool, bool) { return true, to != "a" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				leader, got := start(t, tt.route, tt.voters...).views["a"], false
				for range 60 {
					time.Sleep(time.Second)
					got = got || leader.Unreachable(tt.voters)
				}
				if got != tt.want {
					t.Errorf("Unreachable = %t, want %t", got, tt.want)
				}
				if !leader.Works("behind") {
					t.Error("a member that is behind does not work")
				}
			})
		})
	}
}

// TestKilledVotersIsolateNobody covers the seconds in which gossip still shows killed members as running. The last node must stay ready.
func TestKilledVotersIsolateNobody(t *testing.T) {
	for other, want := range map[catalog.NodeID]bool{"killed": false, "hung": true} {
		t.Run(string(other), func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				c := start(t, func(_, _ catalog.NodeID) (bool, bool) { return false, false }, "a", other+"1", other+"2")
				time.Sleep(20 * time.Second)
				if got := c.views["a"].Isolated(c.voters); got != want {
					t.Errorf("Isolated = %t, want %t", got, want)
				}
			})
		})
	}
}

// TestMovedMemberIsNotSuspect covers a restart at another address. A node that avoided the member would miss the files in its cache.
func TestMovedMemberIsNotSuspect(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		view := start(t, func(_, _ catalog.NodeID) (bool, bool) { return false, false }, "a", "moving").views["a"]
		time.Sleep(movesAfter - time.Millisecond)
		if view.Works("moving") {
			t.Error("the member works, although it does not respond at its old address")
		}
		time.Sleep(time.Millisecond)
		if !view.Works("moving") {
			t.Error("the member does not work, although no ping has failed at its new address")
		}
		time.Sleep(15 * time.Second)
		if view.Works("moving") {
			t.Error("the member works, although it does not respond at its new address either")
		}
	})
}

// compareDisks has the members compare their disks for some time, and reports whether the first one lags in the end.
func (c cluster) compareDisks(lasts time.Duration, syncMillis ...time.Duration) (lags bool) {
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(time.Second) {
		for i, id := range slices.Backward(c.voters) {
			lags = c.views[id].CompareDisk(syncMillis[i]*time.Millisecond, c.voters)
		}
	}
	return lags
}

func TestLaggingDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := start(t, allWell, "a", "b", "c")
		for _, tt := range []struct {
			lasts   time.Duration
			a, b, c time.Duration
			want    bool
		}{
			{time.Minute, 100, 1, 1, false},
			{time.Minute, 500, 101, 500, false},
			{time.Minute, 500, 0, 0, false}, // not measured
			{25 * time.Second, 500, 1, 1, false},
			{time.Second, 1, 1, 1, false},
			{25 * time.Second, 500, 1, 1, false},
			{15 * time.Second, 500, 500, 100, true},
			{5 * time.Second, 1, 1, 1, true},
			{10 * time.Second, 1, 1, 1, false},
		} {
			if got := c.compareDisks(tt.lasts, tt.a, tt.b, tt.c); got != tt.want {
				t.Errorf("after %d, %d and %d ms for %s, the first disk lags: %t, want %t", tt.a, tt.b, tt.c, tt.lasts, got, tt.want)
			}
		}

		c.views["b"].RecordHandOver() // as an earlier leader
		c.compareDisks(9*time.Minute+50*time.Second, 500, 2, 1)
		if got := c.views["a"].FasterLeaders(c.voters); len(got) > 0 {
			t.Errorf("FasterLeaders within ten minutes = %q, want none", got)
		}
		c.compareDisks(20*time.Second, 500, 2, 1)
		if got, want := c.views["a"].FasterLeaders(c.voters), []catalog.NodeID{"c", "b"}; !slices.Equal(got, want) {
			t.Errorf("FasterLeaders after ten minutes = %q, want %q", got, want)
		}
	})
}

// TestIsolatedTogether blocks all peer ports at once, while gossip needs two seconds to spread what each node announces.
func TestIsolatedTogether(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := start(t, func(_, _ catalog.NodeID) (bool, bool) { return false, false }, "a", "connected1", "connected2")
		for !c.views["a"].Isolated(c.voters) {
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(2 * time.Second)
		if m, ok := c.views["a"].Substitute(); ok {
			t.Errorf("the substitute is %s, whose claim may be outdated", m.ID)
		}
		time.Sleep(5 * time.Second)
		if _, ok := c.views["a"].Substitute(); !ok {
			t.Error("there is no substitute, although the others still claim to be connected")
		}
	})
}
