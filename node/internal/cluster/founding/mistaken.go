package founding

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/datadir"
)

// Timings of members of another cluster that take this node for one of theirs.
const (
	ForeignAfter = 10 * time.Second // they go on calling for as long, or the address was reused and they give up
	foreignPause = time.Minute      // after which a call is a new beginning

	// ForeignFirst is when the first call has come at the latest after a start: without a leader they hold an election
	// every two election timeouts.
	ForeignFirst = 2*leader.ElectionTimeout + time.Second
)

// foreignCalls are those calls.
type foreignCalls struct {
	mu          sync.Mutex
	first, last time.Time
}

// heard notes a call, and reports whether there have been some for long enough.
func (f *foreignCalls) heard(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.last) > foreignPause {
		f.first = now
	}
	f.last = now
	return now.Sub(f.first) >= ForeignAfter
}

// lately reports whether there was one since which foreignPause has not passed.
func (f *foreignCalls) lately(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return now.Sub(f.last) <= foreignPause
}

// FoundedOver ends a node for good whose new cluster has no package while members of another
// cluster expect one of their own here: the data directory was lost, or its disk is not mounted, and
// --new-cluster had been left in place. It would tell debuggers that nothing is known.
func (s *Service) FoundedOver(foreign error) {
	if !s.foreign.heard(time.Now()) || !s.foundedAnew() || s.cfg.Stopping() != nil {
		return
	}
	err := s.cfg.Identity.MarkDiverged(fmt.Sprintf("%v: that cluster lists this node as a member, but the data directory contains a new, empty cluster: check that the disk is mounted", foreign))
	s.cfg.Fail(cmp.Or(err, datadir.CheckDiverged(s.cfg.DataDir)))
}

// foundedAnew reports whether nothing has come to the cluster that this node was told to found.
func (s *Service) foundedAnew() bool {
	return s.cfg.NewCluster && s.cfg.ClusterID() != "" && len(s.cfg.Members.All()) <= 1 && len(s.cfg.Catalog.Counts().Packages) == 0
}

// Mistaken returns an error after the start until members of another cluster would have called, and while FoundedOver
// makes up its mind. Until then this node says of nothing that it is unknown, and takes no package, which would settle
// the matter.
func (s *Service) Mistaken() error {
	called := s.foreign.lately(time.Now())
	switch {
	case !called && time.Since(s.cfg.Started) >= ForeignFirst, !s.foundedAnew():
		return nil
	case called:
		return errmsg.Errorf(catalog.ErrUnavailable, "members of another cluster list node %s as a member", s.cfg.Name)
	}
	return errmsg.Errorf(catalog.ErrUnavailable, "node %s has just created a cluster, and needs a few seconds to verify that it is not a member of another one", s.cfg.Name)
}

// joinCheckEvery is the interval of RunJoinCheck.
const joinCheckEvery = 30 * time.Second

// RunJoinCheck logs an error if this node is the only member of its cluster, and a join address leads to another one. The node keeps
// running, because anybody at that address can claim so.
func (s *Service) RunJoinCheck(ctx context.Context) error {
	seeds := s.cfg.Gossip.Seeds()
	for len(seeds) > 0 && s.cfg.Catalog.MemberCount() <= 1 {
		for seed, responses := range s.cfg.Gossip.Survey(ctx, seeds) {
			for _, r := range responses {
				if own := s.cfg.ClusterID(); r.Cluster != "" && r.Cluster != own {
					s.cfg.Logger.Error("this node cannot join, and keeps running as its own cluster", "err", gossip.OtherCluster(seed, r.Cluster, own))
					return nil
				}
			}
		}
		if !sleep.For(ctx, joinCheckEvery) {
			break
		}
	}
	return nil
}
