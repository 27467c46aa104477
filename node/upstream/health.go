package upstream

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/upstream"
	"symkeep/node/members"
)

// Time limits for the answers of other members.
const (
	noticeTimeout = time.Second
	stateTimeout  = 3 * time.Second
)

// recordFailure counts a failed request. If that opens the breaker, it opens the breakers of all nodes. Otherwise a debugger would wait
// once for each home node. If the upstream answers another node, the next probe of that node closes its breaker.
func (s *Service) recordFailure(ctx context.Context, srv *server, err error) {
	srv.failures.Add(1)
	if !srv.breaker.Record(err) {
		s.quiet.Warn("file not fetched", "upstream", srv.Name, "err", err)
		s.probeIfDue(srv)
		return
	}
	s.cfg.Logger.Warn("upstream is down", "upstream", srv.Name, "err", err)
	notice := peerapi.UpstreamNotice{Name: srv.Name, From: s.cfg.Self, Reason: err.Error()}
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	for range members.Ask(ctx, s.running(), func(ctx context.Context, m catalog.Member) (struct{}, error) {
		if m.ID == s.cfg.Self {
			return struct{}{}, nil
		}
		return struct{}{}, s.cfg.Peers.UpstreamDown(ctx, s.cfg.Members.AddrOf(m), notice)
	}) { // a member that misses the notice finds out by itself
	}
}

// NoteDown opens the breaker of an upstream that is down for another member.
func (s *Service) NoteDown(_ context.Context, n peerapi.UpstreamNotice) error {
	srv, err := s.named(n.Name)
	peer := s.cfg.Members.NameOf(n.From)
	if err == nil && srv.breaker.Record(&upstream.OutageError{Err: fmt.Errorf("%s on node %s", n.Reason, peer), Slow: true}) {
		s.cfg.Logger.Warn("upstream is down", "upstream", srv.Name, "peer", peer, "err", n.Reason)
	}
	return err
}

func (s *Service) named(name string) (*server, error) {
	for _, srv := range s.servers() {
		if srv.Name == name {
			return srv, nil
		}
	}
	return nil, fmt.Errorf("upstream %q: `symkeep upstream list` shows the names: %w", name, catalog.ErrNotFound)
}

// probeIfDue sends a probe in the background if the breaker wants one.
func (s *Service) probeIfDue(srv *server) {
	if srv.breaker.StartProbe() {
		s.spawn(func() { _ = s.probe(srv.ctx, srv) }) // the breaker has the result
	}
}

// probe sends a probe, and gives the result to the breaker.
func (s *Service) probe(ctx context.Context, srv *server) error {
	limited, cancel := context.WithTimeout(ctx, upstream.Patience)
	defer cancel()
	err := srv.client.Probe(limited)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil && limited.Err() != nil:
		err = upstream.SilentError(upstream.Patience)
	}
	if opened, closed := srv.breaker.EndProbe(err); opened {
		s.cfg.Logger.Warn("upstream is down", "upstream", srv.Name, "err", err)
	} else if closed {
		s.cfg.Logger.Info("upstream answers again", "upstream", srv.Name)
	}
	return err
}

// Probe tests an upstream from this node. The error wraps catalog.ErrNotFound if there is no such upstream.
func (s *Service) Probe(ctx context.Context, n peerapi.UpstreamNotice) (upstream.Test, error) {
	srv, err := s.named(n.Name)
	if err != nil {
		return upstream.Test{}, err
	}
	start := time.Now()
	err = s.probe(ctx, srv)
	t := upstream.Test{Node: s.name(), TookMS: time.Since(start).Milliseconds()}
	if err != nil {
		t.Error = err.Error()
	}
	return t, nil
}

// Test asks an upstream from each running node for a file that does not exist. It takes 15 s at most, and closes the breakers of the
// nodes that get an answer. The results are sorted by node. The error wraps catalog.ErrNotFound if there is no such upstream.
func (s *Service) Test(ctx context.Context, name string) (tests []upstream.Test, err error) {
	if _, err := s.named(name); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, upstream.Patience+stateTimeout)
	defer cancel()
	notice := peerapi.UpstreamNotice{Name: name, From: s.cfg.Self}
	for a := range members.Ask(ctx, s.running(), func(ctx context.Context, m catalog.Member) (upstream.Test, error) {
		if m.ID == s.cfg.Self {
			return s.Probe(ctx, notice)
		}
		return s.cfg.Peers.ProbeUpstream(ctx, s.cfg.Members.AddrOf(m), notice)
	}) {
		if a.Err != nil {
			a.Value = upstream.Test{Node: a.Member.Name, Error: "the node cannot test it: " + a.Err.Error()}
		}
		tests = append(tests, a.Value)
	}
	slices.SortFunc(tests, func(a, b upstream.Test) int { return cmp.Compare(a.Node, b.Node) })
	return tests, nil
}

// LocalStates returns the state of each upstream on this node. It never fails.
func (s *Service) LocalStates(context.Context) ([]upstream.State, error) { return s.localStates(), nil }

func (s *Service) localStates() []upstream.State {
	states := []upstream.State{}
	for _, srv := range s.servers() {
		u := s.cache.Usage(srv.folder)
		st := upstream.State{Name: srv.Name, Hits: srv.hits.Load(), Misses: srv.misses.Load(), Failures: srv.failures.Load(), Files: u.Files, Bytes: u.Bytes}
		var cause error
		if st.Health, cause = srv.breaker.State(); cause != nil {
			st.Reason, st.Nodes = cause.Error(), []string{s.name()}
		}
		states = append(states, st)
	}
	return states
}

// States returns the state of each upstream in the cluster, in the order of the catalog. It omits the nodes that do not answer within
// three seconds.
func (s *Service) States(ctx context.Context) []upstream.State {
	states := s.localStates()
	if len(states) == 0 {
		return states
	}
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	for a := range members.Ask(ctx, s.running(), func(ctx context.Context, m catalog.Member) ([]upstream.State, error) {
		if m.ID == s.cfg.Self {
			return nil, nil
		}
		return s.cfg.Peers.UpstreamStates(ctx, s.cfg.Members.AddrOf(m))
	}) {
		for _, other := range a.Value {
			if i := slices.IndexFunc(states, func(st upstream.State) bool { return st.Name == other.Name }); i >= 0 {
				merge(&states[i], other)
			}
		}
	}
	return states
}

// healthOrder lists the values of upstream.Health. The state of a cluster has the last one that any node has.
var healthOrder = []upstream.Health{upstream.HealthUnused, upstream.HealthOK, upstream.HealthFailing, upstream.HealthDown}

func merge(to *upstream.State, other upstream.State) {
	if slices.Index(healthOrder, other.Health) > slices.Index(healthOrder, to.Health) {
		to.Health, to.Reason = other.Health, other.Reason
	}
	to.Nodes = append(to.Nodes, other.Nodes...)
	slices.Sort(to.Nodes)
	to.Hits += other.Hits
	to.Misses += other.Misses
	to.Failures += other.Failures
	to.Files += other.Files
	to.Bytes += other.Bytes
}
