package upstream

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/symid"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/upstream"
)

// homeTimeout is how long a node waits for a home node that gossip reports as alive, before it asks the next one. It is long, because a
// busy home node would otherwise cause a second fetch.
const homeTimeout = 10 * time.Second

// A savedResult is a result of a home node that answers further requests.
type savedResult struct {
	upstream.Result
	choices []choice // of the plan for which it was found
	until   time.Time
}

// FinderWithin returns the finder for a result of upstream.KeyOf, or nil if no upstream may be read for the key within the scope. It is
// valid until the catalog changes.
func (s *Service) FinderWithin(scope catalog.Scope, k symid.Key) upstream.Finder {
	p := s.plan(k, s.hiddenFrom(scope, k))
	if !p.readsAny() {
		return nil
	}
	plain := requestIDOf(upstream.Request{Key: k})
	return func(checksum string, w upstream.Wait) upstream.Result {
		r, id := upstream.NewRequest(k, checksum), plain
		if r.Relay = w.Relay; r != (upstream.Request{Key: k}) {
			id = requestIDOf(r)
		}
		p := p.within(r.Relay)
		result, ok := s.known(p, id, r.Relay)
		switch {
		case ok:
		case w.Until.IsZero():
			return upstream.Result{}
		default:
			result = s.await(p, r, id, w)
		}
		return s.withoutPurged(scope, p, result)
	}
}

// known returns the result if this node has it without asking the home node.
func (s *Service) known(p plan, id requestID, relay upstream.Relay) (upstream.Result, bool) {
	f := s.cached(p)
	s.mu.Lock()
	defer s.mu.Unlock()
	if f != nil && s.isSettled(p, f, relay) {
		s.places.put(f.Digest, p.placeOf(s.cfg.Self, f))
		return upstream.Result{File: f}, true
	}
	saved, ok := s.results.get(id)
	if ok && saved.File != nil {
		_, ok = s.places.get(saved.File.Digest)
	}
	return saved.Result, ok && time.Until(saved.until) > 0 && slices.Equal(saved.choices, p.choices)
}

// isSettled reports whether a cached file can be served without any request to an upstream. The caller has locked s.mu.
func (s *Service) isSettled(p plan, f *upstream.File, relay upstream.Relay) bool {
	check, current := p.supplier(f).lastCheck(p.file, f, relay)
	return current && check.withheld == "" && len(s.alternatives(p, f)) == 0
}

// await polls the home node until the result is final or the time is over. Requests for the same key share their polls.
func (s *Service) await(p plan, r upstream.Request, id requestID, w upstream.Wait) (result upstream.Result) {
	start := time.Now()
	ctx, cancel := context.WithDeadline(s.base, w.Until)
	defer cancel()
	key := string(id[:]) + w.Patience.String() + fmt.Sprint(p.hidden)
	for ctx.Err() == nil {
		q := peerapi.UpstreamQuery{Request: r, WaitedMS: time.Since(start).Milliseconds(), PatienceMS: w.Patience.Milliseconds()}
		select {
		case <-ctx.Done():
		case poll := <-s.queries.DoChan(key, func() (any, error) { return s.poll(p, q, id), nil }):
			if result = poll.Val.(upstream.Result); !result.Pending() {
				return result
			}
		}
	}
	return result
}

// poll asks the home node once, and saves the result.
func (s *Service) poll(p plan, q peerapi.UpstreamQuery, id requestID) upstream.Result {
	result, home := s.askHome(s.base, p, q)
	s.rememberFile(p, home, result)
	s.mu.Lock()
	defer s.mu.Unlock()
	if result.ValidMS > 0 && (result.File == nil || home != s.cfg.Self) { // the cache itself knows whether it still has a file
		s.results.put(id, savedResult{result.Result, p.choices, time.Now().Add(time.Duration(result.ValidMS) * time.Millisecond)})
	}
	return result.Result
}

// rememberFile records which node stores the file of a result, and its rating if that node knows it.
func (s *Service) rememberFile(p plan, home catalog.NodeID, result peerapi.UpstreamResult) {
	f := result.File
	if f == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.places.put(f.Digest, p.placeOf(home, f))
	if result.Rating != nil {
		s.ratings.put(ratingIDOf(p.key, f.Digest), *result.Rating)
	}
}

// askHome returns the result of the first home node that answers, and that has space for the file.
func (s *Service) askHome(ctx context.Context, p plan, q peerapi.UpstreamQuery) (result peerapi.UpstreamResult, home catalog.NodeID) {
	q.Asks, q.Index = p.asks(), s.cfg.Catalog.AppliedIndex()
	q.NoSecrets, q.NoOwn, q.Anonymous = p.hidden.secrets, p.hidden.own, p.hidden.anonymous
	err := errors.New("the cluster has no members")
	homes := s.homes(q.Key)
	for i, m := range homes {
		result, err = s.askMember(ctx, m, q)
		full := slices.ContainsFunc(result.Answers, func(a upstream.Answer) bool { return a.Full })
		if err == nil && (!full || i == len(homes)-1) {
			return result, m.ID
		}
	}
	if ctx.Err() == nil {
		s.quiet.Warn("no node can fetch from upstreams", "err", err)
	}
	result = peerapi.UpstreamResult{}
	for _, c := range p.choices {
		a := upstream.Answer{Upstream: c.server.Name, Outcome: upstream.Failed, Reason: errmsg.Line(err), Full: errors.Is(err, catalog.ErrFull)}
		if c.skip != "" {
			a = c.skipped()
		}
		result.Answers = append(result.Answers, a)
	}
	return result, ""
}

// askMember sends a query to one member. It gives up as soon as gossip reports the member as dead.
func (s *Service) askMember(ctx context.Context, m catalog.Member, q peerapi.UpstreamQuery) (peerapi.UpstreamResult, error) {
	if m.ID == s.cfg.Self {
		return s.FindAtHome(ctx, q)
	}
	ctx, cancel := context.WithTimeout(ctx, homeTimeout)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		for sleep.For(ctx, time.Second) {
			if !s.cfg.Members.Works(m.ID) {
				cancel()
			}
		}
	})
	result, err := s.cfg.Peers.FindUpstream(ctx, s.cfg.Members.AddrOf(m), q)
	if err != nil && ctx.Err() == nil && !errors.As(err, new(*api.Error)) {
		// The member may have closed an idle connection just now. Asking the next member would cause a second fetch.
		result, err = s.cfg.Peers.FindUpstream(ctx, s.cfg.Members.AddrOf(m), q)
	}
	if err != nil && !errors.Is(err, catalog.ErrFull) && s.base.Err() == nil {
		s.quiet.Warn("cannot reach the node responsible for an upstream file", "peer", m.Name, "err", err)
	}
	return result, err
}

// homes returns the running members in the order in which they are the home node of a key. All keys with the same build id have the
// same order, so that the home node of a source file knows which upstream has supplied the debug file.
func (s *Service) homes(k symid.Key) []catalog.Member {
	running := s.running()
	rank := map[catalog.NodeID][]byte{}
	for _, m := range running {
		sum := sha256.Sum256([]byte(string(m.ID) + k.ID))
		rank[m.ID] = sum[:]
	}
	slices.SortFunc(running, func(a, b catalog.Member) int { return bytes.Compare(rank[a.ID], rank[b.ID]) })
	return running
}

// running returns this node and the other members that work.
func (s *Service) running() []catalog.Member {
	return slices.DeleteFunc(slices.Clone(s.cfg.Members.All()), func(m catalog.Member) bool { return m.ID != s.cfg.Self && !s.cfg.Members.Works(m.ID) })
}

// Explain says what the upstreams have for a lookup for which no package has a file. It fetches nothing. The result is empty if there
// is no upstream, or if upstreams are never asked for this kind of lookup.
func (s *Service) Explain(ctx context.Context, l symid.Lookup) upstream.Result {
	k, ok := upstream.KeyOf(l)
	if !ok {
		return upstream.Result{}
	}
	scope := access.ScopeOf(ctx)
	p := s.plan(k, s.hiddenFrom(scope, k))
	if f := s.cached(p); f != nil {
		result := upstream.Result{File: f}
		s.rememberFile(p, s.cfg.Self, peerapi.UpstreamResult{Result: result})
		return s.withoutPurged(scope, p, result)
	}
	if !p.readsAny() {
		return p.skipped()
	}
	result, home := s.askHome(ctx, p, peerapi.UpstreamQuery{Request: upstream.Request{Key: k}, Peek: true})
	s.rememberFile(p, home, result)
	return s.withoutPurged(scope, p, result.Result)
}

func (c choice) skipped() upstream.Answer {
	return upstream.Answer{Upstream: c.server.Name, Outcome: upstream.Skipped, Skip: c.skip}
}
