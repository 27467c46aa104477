package upstream

import (
	"context"
	"fmt"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
)

const (
	// pollTime is how long a home node waits for a fetch before it answers. It is short, so that callers know the state of the fetch when
	// their time is over.
	pollTime = 2 * time.Second
	// saveFor is how long other nodes may use a result at most.
	saveFor = 5 * time.Minute

	maxAttempts = 4096 // running or waiting, for one upstream
	maxHopeless = 16   // running, for an upstream that is dead; it may fail only for the files that it lacks, and so for probes
	maxTrials   = 3    // running; up to here clients give a silent upstream a head start, because only its misses may be slow
)

// FindAtHome answers a query as the home node of its key. The error wraps catalog.ErrFull if this node has no space for files.
func (s *Service) FindAtHome(ctx context.Context, q peerapi.UpstreamQuery) (peerapi.UpstreamResult, error) {
	since := time.Now().Add(-time.Duration(q.WaitedMS) * time.Millisecond)
	ctx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	if err := q.Key.Valid(); err != nil {
		return peerapi.UpstreamResult{}, errmsg.Errorf(catalog.ErrInvalid, "%w", err)
	}
	if !slices.Equal(s.planOf(q).asks(), q.Asks) { // otherwise it does not matter that this node is behind, as during an election
		if err := s.cfg.Catalog.WaitApplied(ctx, q.Index); err != nil {
			return peerapi.UpstreamResult{}, err
		}
	}
	if q.Peek {
		since = time.Time{} // shows the latest failure
	}
	return s.find(ctx, q, since)
}

func (s *Service) find(ctx context.Context, q peerapi.UpstreamQuery, since time.Time) (peerapi.UpstreamResult, error) {
	p := s.planOf(q)
	if !q.Peek {
		s.refresh(ctx, p, q.Request)
	}
	if s.cached(p) == nil && len(p.asks()) > 0 {
		if err := s.checkRoom(); err != nil {
			return peerapi.UpstreamResult{}, err
		}
		if q.Key.Kind == symid.KindSource && slices.ContainsFunc(p.choices, choice.asksForeign) {
			if debug, known, err := s.keepSupplier(ctx, q, since, p); !known {
				return debug, err
			}
		}
	}
	search := search{plan: p, request: q.Request, id: requestIDOf(q.Request), since: since, peek: q.Peek}
	search.patience = time.Duration(q.PatienceMS) * time.Millisecond
	for {
		result, changed, recheck := s.advance(search)
		if q.Peek || !result.Pending() || ctx.Err() != nil {
			return result, nil
		}
		select {
		case <-changed:
		case <-time.After(recheck):
		case <-ctx.Done():
		}
		s.refresh(ctx, p, q.Request) // a request with another number of hops may have cached the file
	}
}

// keepSupplier changes the plan for a source file, so that it asks only own upstreams and the supplier of the debug file. The paths
// of a private program must not leave the company. If the supplier is not known yet, debug says why.
func (s *Service) keepSupplier(ctx context.Context, q peerapi.UpstreamQuery, since time.Time, p plan) (debug peerapi.UpstreamResult, known bool, err error) {
	q.Key = symid.BuildIDKey(symid.BuildID(q.Key.ID), symid.Debuginfo, "")
	if debug, err = s.find(ctx, q, since); err != nil || debug.ValidMS == 0 {
		for i := range debug.Answers {
			debug.Answers[i].Redirect = "" // it leads to the debug file
		}
		return debug, false, err
	}
	for i, c := range p.choices {
		if c.asksForeign() && (debug.File == nil || debug.File.Upstream != c.server.Name) {
			p.choices[i].skip = upstream.SkipSupplier
		}
	}
	return debug, true, nil
}

func (c choice) asksForeign() bool { return c.skip == "" && !c.server.Own }

// A search is the request of one caller at the home node.
type search struct {
	plan
	request upstream.Request
	id      requestID
	since   time.Time // failures after this time are results; after earlier ones the upstream is asked again
	peek    bool

	patience time.Duration // see upstream.Monitor.Outlook
}

// An attemptID says which searches share an attempt. A request that has come back from another site must not wait for itself.
type attemptID struct {
	file  fileID
	relay upstream.Relay
}

func (q search) attemptID() attemptID { return attemptID{q.file, q.request.Relay} }

// advance returns the present result of a search, and starts the next attempt if it is due. The result may be outdated when changed
// is closed, or after the time recheck.
func (s *Service) advance(q search) (result peerapi.UpstreamResult, changed <-chan struct{}, recheck time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.cached(q.plan); f != nil {
		result, recheck = s.advanceCached(q, f)
		return result, s.changed, recheck
	}
	result, recheck = s.askChoices(q)
	if f := s.cachedForOthers(q.plan); f != nil && !result.Pending() {
		result.Result = upstream.Result{File: f}
	}
	return result, s.changed, recheck
}

// advanceCached is advance for a search whose file is in the cache. The caller has locked s.mu.
func (s *Service) advanceCached(q search, f *upstream.File) (result peerapi.UpstreamResult, recheck time.Duration) {
	if outcome := q.withheldOutcome(f); outcome != "" {
		result.Answers = []upstream.Answer{{Upstream: f.Upstream, Outcome: outcome}}
		return result, upstream.HeadStart
	}
	result.Answers = s.askAlternatives(q, f)
	if result.Pending() {
		return result, upstream.HeadStart
	}
	result.File = f
	if rating, ok := s.ratings.get(ratingIDOf(q.key, f.Digest)); ok {
		result.Rating = &rating
	}
	check, _ := q.supplier(f).lastCheck(q.file, f, q.request.Relay)
	result.ValidMS = max(1, time.Until(check.until).Milliseconds())
	return result, 0
}

// askChoices returns what is known of each upstream of a search, and starts the next attempt if it is due. The caller has locked s.mu.
func (s *Service) askChoices(q search) (result peerapi.UpstreamResult, recheck time.Duration) {
	valid := saveFor
	mayStart, recheck := !q.peek && !q.downloading(), pollTime/2
	for _, c := range q.choices {
		a, validFor, due := q.answer(c)
		if due && mayStart {
			s.start(c.server, q)
			a, validFor, _ = q.answer(c)
		}
		if a.Outcome == upstream.Asking {
			if left := upstream.HeadStart - time.Since(c.server.running[q.attemptID()].started); left > 0 {
				mayStart, recheck = false, min(recheck, left)
			}
		}
		result.Answers, valid = append(result.Answers, a), min(valid, validFor)
	}
	result.ValidMS = valid.Milliseconds()
	return result, recheck
}

// downloading reports whether an upstream that may be asked is sending the file. The caller has locked Service.mu.
func (q search) downloading() bool {
	for _, c := range q.choices {
		if a := c.server.running[q.attemptID()]; c.skip == "" && a != nil && a.receiving() {
			return true
		}
	}
	return false
}

// answer returns what is known of one upstream, how long that stays true, and whether an attempt is due. The caller has locked
// Service.mu.
func (q search) answer(c choice) (a upstream.Answer, validFor time.Duration, due bool) {
	srv := c.server
	if c.skip == "" && srv.NeedsChecksum && q.request.Checksum == "" {
		c.skip = upstream.SkipChecksum
	}
	if c.skip != "" {
		return c.skipped(), saveFor, false
	}
	a = upstream.Answer{Upstream: srv.Name, Outcome: upstream.Unasked}
	running := srv.running[q.attemptID()]
	n, noted := srv.notes.get(q.id)
	outlook, reason := srv.monitor.Outlook(q.patience)
	alive := outlook == upstream.Answering || outlook == upstream.Paused
	switch {
	case noted && n.outcome == upstream.Missed && time.Until(n.until) > 0:
		a.Outcome, validFor = upstream.Missed, time.Until(n.until)
	case noted && n.outcome == upstream.Skipped && time.Until(n.until) > 0:
		a.Outcome, a.Skip, validFor = upstream.Skipped, upstream.SkipPurged, time.Until(n.until)
	case running != nil && running.receiving() && alive:
		a.Outcome = upstream.Downloading
		if srv.Redirect {
			a.Redirect, a.Cabinet = running.download.URL, running.download.Cabinet
		}
	case running != nil && (alive || running.onTrial()):
		a.Outcome = upstream.Asking
	case running != nil:
		a.Outcome, a.Reason, a.Continues = upstream.Down, reason, outlook == upstream.Silent || running.connected.Load()
	case noted && n.outcome != upstream.Missed && n.outcome != upstream.Skipped && !n.until.Before(q.since):
		a.Outcome, a.Reason, a.Full = n.outcome, n.reason, n.full
	case outlook != upstream.Answering:
		a.Outcome, a.Reason = upstream.Down, reason
		due = outlook == upstream.Silent && len(srv.running) < maxAttempts || outlook == upstream.Dead && len(srv.running) < maxHopeless
	case len(srv.running) >= maxAttempts:
		a.Outcome, a.Reason = upstream.Failed, fmt.Sprintf("%d other files are being fetched", maxAttempts)
	default:
		due = true
	}
	return a, validFor, due
}

// onTrial reports whether clients wait for an attempt, although its upstream seems to be down. The caller has locked Service.mu.
func (a *attempt) onTrial() bool {
	return len(a.server.running) <= maxTrials && time.Since(a.started) < upstream.HeadStart
}

// notify wakes all searches. The caller has locked s.mu.
func (s *Service) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}
