package upstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/sys/watchdog"
	"symkeep/internal/upstream"
)

const (
	firstMissTime = 5 * time.Minute // doubles with each further miss; a file may appear days after its program
	maxMissTime   = 4 * time.Hour
	holdPerMiB    = time.Second // until a refused file is downloaded again

	minRetryPause = 500 * time.Millisecond
	maxRetryPause = 5 * time.Second // if the upstream asks for more, debuggers don't wait
)

// An attempt is a running request for one file to one upstream.
type attempt struct {
	server *server
	search search

	started   time.Time
	download  *upstream.Download        // nil until the answer has begun; Service.mu guards it
	reading   atomic.Pointer[time.Time] // since when a read of the download waits; nil if none does
	connected atomic.Bool
}

// receiving reports whether the file is arriving or being verified. The caller has locked Service.mu.
func (a *attempt) receiving() bool {
	since := a.reading.Load()
	return a.download != nil && (since == nil || time.Since(*since) < upstream.Stalled)
}

// A note is the result of an attempt that got no file.
type note struct {
	outcome  upstream.Outcome
	reason   string
	full     bool          // see upstream.Answer
	until    time.Time     // the upstream is not asked again before
	missTime time.Duration // of a miss
}

// errUnwanted ends an attempt without a result.
var errUnwanted = errors.New("the file is no longer needed from this upstream")

// start starts an attempt, unless the node stops or the upstream was removed. The caller has locked s.mu.
func (s *Service) start(srv *server, q search) {
	a := &attempt{server: srv, search: q, started: time.Now()}
	if srv.ctx.Err() == nil && s.spawn(func() { s.run(a) }) {
		srv.running[q.attemptID()] = a
	}
}

// run fetches a file, and records the result.
func (s *Service) run(a *attempt) {
	srv := a.server
	size, err := s.fetch(a)
	if srv.ctx.Err() != nil {
		err = errUnwanted
	}
	n := note{outcome: upstream.Failed, until: time.Now().Add(time.Duration(size>>20) * holdPerMiB)}
	switch {
	case errors.Is(err, errUnwanted):
	case err == nil:
		srv.hits.Add(1)
		srv.monitor.Record(nil)
	case errors.Is(err, errPurged):
		n.outcome, n.until = upstream.Skipped, n.until.Add(firstMissTime)
		srv.monitor.Record(nil)
	case errors.Is(err, upstream.ErrMiss):
		n.outcome = upstream.Missed
		srv.misses.Add(1)
		srv.monitor.Record(nil)
	default:
		n.reason, n.full = errmsg.Line(err), errors.Is(err, catalog.ErrFull)
		if outage, ok := errors.AsType[*upstream.OutageError](err); ok {
			n.outcome, n.until = upstream.Down, time.Now().Add(outage.RetryAfter)
		}
		if time.Since(a.started) >= upstream.LateFailure {
			n.until = n.until.Add(upstream.RepeatWithin)
		}
		err = fmt.Errorf("%s: %w", upstream.FileName(a.search.key), err)
		srv.failures.Add(1)
		srv.monitor.Record(err)
		s.quiet.Warn("cannot fetch a file from an upstream", "upstream", srv.Name, "err", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.outcome == upstream.Missed {
		last, _ := srv.notes.get(a.search.id)
		n.missTime = min(max(2*last.missTime, firstMissTime), maxMissTime)
		if srv.Own {
			n.missTime = ownMissTime
		}
		n.until = time.Now().Add(n.missTime)
	}
	if err == nil {
		srv.notes.delete(a.search.id)
	} else if !errors.Is(err, errUnwanted) {
		srv.notes.put(a.search.id, n)
	}
	delete(srv.running, a.search.attemptID())
	s.notify()
}

// acquire waits for one of the slots.
func acquire(ctx context.Context, slots chan struct{}) (release func(), err error) {
	select {
	case slots <- struct{}{}:
		return func() { <-slots }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// downloadWithRetry is download, with a second try after a transient failure of an upstream that otherwise works. Debuggers cache the
// 404 that they would get instead.
func (s *Service) downloadWithRetry(a *attempt, path string) (size int64, err error) {
	size, err = s.download(a, path)
	outage, failed := errors.AsType[*upstream.OutageError](err)
	if !failed || !outage.IsTransient() || outage.RetryAfter > maxRetryPause {
		return size, err
	}
	health, _ := a.server.monitor.State()
	hasWaitedLong := outage.Status != 0 && time.Since(a.started) > maxRetryPause
	if health == upstream.HealthDown || hasWaitedLong {
		return size, err
	}
	s.mu.Lock()
	a.download = nil
	s.mu.Unlock()
	if !sleep.For(a.server.ctx, max(outage.RetryAfter, minRetryPause)) {
		return size, err
	}
	return s.download(a, path)
}

// download writes the answer of the upstream to a file, and creates its directory.
func (s *Service) download(a *attempt, path string) (size int64, err error) {
	srv := a.server
	release, err := acquire(srv.ctx, srv.slots)
	if err != nil {
		return 0, err
	}
	defer release()
	if !srv.awaitRequest() {
		return 0, errUnwanted
	}
	ctx, dog := watchdog.Start(srv.ctx, upstream.GiveUp)
	defer dog.Stop()
	d, err := s.ask(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn:              func(httptrace.GotConnInfo) { a.connected.Store(true) },
		GotFirstResponseByte: func() { dog.Reset(upstream.GiveUp) },
	}), a)
	if err = dog.Explain(err); errors.Is(err, watchdog.ErrStalled) {
		err = &upstream.OutageError{Err: err}
	}
	if err != nil {
		return 0, err
	}
	defer d.Close()
	if err := s.claim(a, d); err != nil {
		return 0, err
	}
	return s.save(body{dog.Reader(d, upstream.GiveUp, nil), a, time.Since(a.started)}, d.Size, path)
}

// awaitRequest waits while the upstream wants a pause. It reports whether an attempt that has a slot should send its request.
func (srv *server) awaitRequest() bool {
	for began := time.Now(); ; {
		outlook, _ := srv.monitor.Outlook(upstream.GiveUp)
		if outlook != upstream.Paused {
			return outlook != upstream.Dead || len(srv.slots) <= maxHopeless
		}
		if time.Since(began) >= upstream.ShortHold || !sleep.For(srv.ctx, watchEvery) {
			return false
		}
	}
}

// ask requests the file of an attempt. If the upstream recovers from an outage meanwhile, it may have lost the request. Then ask sends
// a second one, and returns the first result that is no outage. The other request ends with ctx.
func (s *Service) ask(ctx context.Context, a *attempt) (*upstream.Download, error) {
	type answer struct {
		download *upstream.Download
		err      error
	}
	answers := make(chan answer)
	get := func() {
		a.server.monitor.Expect()
		d, err := a.server.client.Get(ctx, s.requestTo(a.server, a.search.request))
		select {
		case answers <- answer{d, err}:
		case <-ctx.Done():
			if err == nil {
				d.Close()
			}
		}
	}
	recovered := a.server.monitor.Recovered()
	s.spawn(get)
	for open := 1; ; {
		select {
		case got := <-answers:
			open--
			if open == 0 || !errors.As(got.err, new(*upstream.OutageError)) {
				return got.download, got.err
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-recovered:
			recovered, open = nil, open+1
			s.spawn(get)
		}
	}
}

// claim notes that the answer of an attempt has begun. It fails if another upstream was faster, unless this file may be better.
func (s *Service) claim(a *attempt, d *upstream.Download) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.search.downloading() {
		return errUnwanted
	}
	if f := s.cached(a.search.plan); f != nil && !s.mayReplace(a, f, d.Digest) {
		a.server.postponeComparison(f, a.search.comparisonInterval(a.server, f))
		return errUnwanted
	}
	a.download = d
	return nil
}

// A body records the progress of a download. Its errors are outages of the upstream.
type body struct {
	io.Reader
	attempt *attempt
	took    time.Duration // until the answer began
}

// Read implements io.Reader.
func (b body) Read(p []byte) (int, error) {
	b.attempt.reading.Store(new(time.Now()))
	n, err := b.Reader.Read(p)
	b.attempt.reading.Store(nil)
	if n > 0 {
		b.attempt.server.monitor.Answered(b.took)
	}
	if err != nil && err != io.EOF {
		err = &upstream.OutageError{Err: fmt.Errorf("the download is truncated: %w", err)}
	}
	return n, err
}
