package upstream

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/upstream"
	"symkeep/node/internal/cluster/members"
)

// Time limits for the answers of other members.
const (
	noticeTimeout = time.Second
	stateTimeout  = 3 * time.Second
)

const (
	watchEvery  = 500 * time.Millisecond
	testTimeout = 20 * time.Second // a request of the API has 30 s
)

// watch sends the probes and reports that the monitor of an upstream asks for, until the upstream is removed.
func (s *Service) watch(srv *server) {
	for wasDown := false; sleep.For(srv.ctx, watchEvery); {
		if len(srv.slots) > 0 {
			srv.monitor.Expect()
		}
		if srv.monitor.StartProbe() {
			s.spawn(func() {
				began := time.Now()
				srv.monitor.EndProbe(began, srv.probe(srv.ctx, upstream.GiveUp))
			})
		}
		if report, ok := srv.monitor.News(); ok {
			s.tell(srv.ctx, peerapi.UpstreamNotice{Name: srv.Name, From: s.cfg.Self, Report: report})
		}
		health, reason := srv.monitor.State()
		down := health == upstream.HealthDown
		if down && !wasDown {
			s.cfg.Logger.Warn("upstream is down", "upstream", srv.Name, "err", reason)
		} else if wasDown && !down {
			s.cfg.Logger.Info("upstream is responding again", "upstream", srv.Name)
		}
		wasDown = down
	}
}

// tell sends a notice to the other members.
func (s *Service) tell(ctx context.Context, notice peerapi.UpstreamNotice) {
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	for range members.Ask(ctx, s.running(), func(ctx context.Context, m catalog.Member) (struct{}, error) {
		if m.ID == s.cfg.Self {
			return struct{}{}, nil
		}
		return struct{}{}, s.cfg.Peers.ReportUpstream(ctx, s.cfg.Members.AddrOf(m), notice)
	}) { // a member that misses the notice finds out by itself
	}
}

// NoteDown notes that an upstream does not answer another member, or answers again.
func (s *Service) NoteDown(_ context.Context, n peerapi.UpstreamNotice) error {
	srv, err := s.named(n.Name)
	if err == nil {
		srv.monitor.Learn(n.Report)
	}
	return err
}

func (s *Service) named(name string) (*server, error) {
	for _, srv := range s.servers() {
		if srv.Name == name {
			return srv, nil
		}
	}
	return nil, errmsg.New(catalog.ErrNotFound, remedy.ListUpstreams.With(), "there is no upstream named %q", name)
}

// probe sends a probe, and waits up to a time for its result.
func (srv *server) probe(ctx context.Context, limit time.Duration) error {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := srv.client.Probe(limited)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return &upstream.OutageError{Err: fmt.Errorf("no response for %v", limit)}
	}
	return err
}

// forgetResults makes this node ask an upstream again for the files that it has missed or failed to send.
func (s *Service) forgetResults(srv *server) {
	s.mu.Lock()
	defer s.mu.Unlock()
	srv.notes, s.results = bounded[requestID, note]{}, bounded[requestID, savedResult]{}
}

// checkDisk returns an error if this node is meant to cache files, and its disk is too full.
func (s *Service) checkDisk() error {
	if s.cfg.CacheBytes == 0 {
		return nil
	}
	return s.checkRoom()
}

// Probe tests an upstream from this node, and forgets its misses. The error wraps catalog.ErrNotFound if there is no such upstream.
func (s *Service) Probe(ctx context.Context, n peerapi.UpstreamNotice) (upstream.Test, error) {
	srv, err := s.named(n.Name)
	if err != nil {
		return upstream.Test{}, err
	}
	s.forgetResults(srv)
	start := time.Now()
	srv.monitor.Expect()
	switch err = srv.probe(ctx, testTimeout); {
	case err == nil:
		srv.monitor.Passed()
	case time.Since(start) >= testTimeout:
		err = errmsg.New(nil, remedy.Say("run `symkeep upstream list` in a few minutes to check its status"), "%w: it is down or very slow", err)
	case ctx.Err() == nil:
		srv.monitor.Record(err)
	}
	t := upstream.Test{Node: s.name(), TookMS: time.Since(start).Milliseconds()}
	if err = cmp.Or(err, s.checkDisk()); err != nil {
		t.Error = errmsg.Line(err)
	}
	return t, nil
}

// Test asks an upstream from each running node for a file that does not exist. It takes 23 s at most, and the nodes forget the misses
// of the upstream. The results are sorted by node. The error wraps catalog.ErrNotFound if there is no such upstream.
func (s *Service) Test(ctx context.Context, name string) (tests []upstream.Test, err error) {
	if _, err := s.named(name); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, testTimeout+stateTimeout)
	defer cancel()
	notice := peerapi.UpstreamNotice{Name: name, From: s.cfg.Self}
	for a := range members.Ask(ctx, s.running(), func(ctx context.Context, m catalog.Member) (upstream.Test, error) {
		if m.ID == s.cfg.Self {
			return s.Probe(ctx, notice)
		}
		return s.cfg.Peers.ProbeUpstream(ctx, s.cfg.Members.AddrOf(m), notice)
	}) {
		if a.Err != nil {
			a.Value = upstream.Test{Node: a.Member.Name, Error: "the node cannot test it: " + errmsg.Line(a.Err)}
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
		st.Health, st.Reason = srv.monitor.State()
		if err := s.checkDisk(); err != nil && st.Reason == "" {
			st.Health, st.Reason = upstream.HealthFailing, errmsg.Line(err)
		}
		if st.Reason != "" {
			st.Nodes = []string{s.name()}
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
