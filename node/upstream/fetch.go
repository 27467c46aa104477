package upstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"symkeep/internal/upstream"
)

const (
	firstMissTime = 5 * time.Minute // doubles with each further miss; a file may appear days after its program
	maxMissTime   = 4 * time.Hour
	holdPerMiB    = time.Second // until a refused file is downloaded again

	// giveUp is how long a request continues after the upstream counts as down. A debuginfod may need a minute to extract a file.
	giveUp = time.Minute - upstream.Patience
)

// An attempt is a running request for one file to one upstream.
type attempt struct {
	server *server
	search search

	started time.Time
	took    time.Duration // from the request to the beginning of its answer
	// Service.mu guards these fields.
	download *upstream.Download // nil until the answer has begun
	silence  error              // nil unless the upstream has sent nothing for too long
}

// A note is the result of an attempt that got no file.
type note struct {
	outcome  upstream.Outcome
	reason   string
	until    time.Time     // the upstream is not asked again before
	missTime time.Duration // of a miss
}

// errUnwanted ends an attempt without a result.
var errUnwanted = errors.New("the file is not wanted from this upstream now")

// start starts an attempt, unless the node stops or the upstream was removed. The caller has locked s.mu.
func (s *Service) start(srv *server, q search) bool {
	a := &attempt{server: srv, search: q, started: time.Now()}
	if srv.ctx.Err() != nil || !s.spawn(func() { s.run(a) }) {
		return false
	}
	srv.running[q.file] = a
	return true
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
		srv.breaker.RecordAnswer(a.took)
	case errors.Is(err, upstream.ErrMiss):
		n.outcome = upstream.Missed
		srv.misses.Add(1)
		srv.breaker.RecordAnswer(a.took)
		if srv.breaker.TooLong(a.took) {
			s.recordFailure(srv.ctx, srv, &upstream.OutageError{Err: fmt.Errorf("%v for a miss", a.took.Round(time.Second)), Slow: true})
		}
	case errors.As(err, new(upstream.SilentError)): // watch has recorded it long ago
		n = note{outcome: upstream.Down, reason: err.Error(), until: time.Now()}
	default:
		n.reason = err.Error()
		if outage, ok := errors.AsType[*upstream.OutageError](err); ok {
			outage.Slow = srv.breaker.TooLong(a.took)
			n.outcome, n.until = upstream.Down, time.Now()
		}
		s.recordFailure(srv.ctx, srv, fmt.Errorf("%s: %w", upstream.FileName(a.search.key), err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.outcome == upstream.Missed {
		last, _ := srv.notes.get(a.search.id)
		n.missTime = min(max(2*last.missTime, firstMissTime), maxMissTime)
		n.until = time.Now().Add(n.missTime)
	}
	if err == nil {
		srv.notes.delete(a.search.id)
	} else if !errors.Is(err, errUnwanted) {
		srv.notes.put(a.search.id, n)
	}
	delete(srv.running, a.search.file)
	s.notify()
}

// acquire waits for one of the slots. release may be called more than once.
func acquire(ctx context.Context, slots chan struct{}) (release func(), err error) {
	select {
	case slots <- struct{}{}:
		return sync.OnceFunc(func() { <-slots }), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// download writes the answer of the upstream to a new file in a new directory.
func (s *Service) download(a *attempt, path string) (size int64, err error) {
	release, err := acquire(a.server.ctx, a.server.slots)
	if err != nil {
		return 0, err
	}
	defer release()
	if health, _ := a.server.breaker.State(); health == upstream.HealthDown {
		return 0, errUnwanted
	}
	ctx, cancel := context.WithCancel(a.server.ctx)
	progress := make(chan struct{}, 1)
	var watching sync.WaitGroup
	var gaveUp error
	watching.Go(func() {
		gaveUp = s.watch(ctx, a, progress, release)
		cancel()
	})
	asked := time.Now()
	d, err := a.server.client.Get(ctx, a.search.request)
	a.took = time.Since(asked)
	if err == nil {
		defer d.Close()
		progress <- struct{}{} // the header; the channel is still empty
		if err = s.claim(a, d); err == nil {
			size, err = s.save(progressReader{d, progress}, d.Size, path)
		}
	}
	cancel()
	watching.Wait()
	if gaveUp != nil && err != nil {
		return size, gaveUp
	}
	s.setSilence(a, nil)
	return size, err
}

// claim notes that the answer of an attempt has begun. It fails if another upstream was faster.
func (s *Service) claim(a *attempt, d *upstream.Download) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.search.downloading() || s.cached(a.search.plan) != nil {
		return errUnwanted
	}
	a.download = d
	return nil
}

// watch marks an attempt as silent while it makes no progress. Such an attempt releases its slot. watch returns nil when ctx ends,
// and an error if the caller should give up.
func (s *Service) watch(ctx context.Context, a *attempt, progress <-chan struct{}, release func()) error {
	patience := a.server.breaker.Patience()
	timer := time.NewTimer(patience)
	defer timer.Stop()
	var silence error
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-progress:
			if silence != nil {
				silence = nil
				s.setSilence(a, nil)
			}
			timer.Reset(patience)
		case <-timer.C:
			if silence != nil {
				return silence
			}
			silence = upstream.SilentError(patience)
			s.recordFailure(ctx, a.server, silence) // first, so that the next request of the debugger waits on no node
			s.setSilence(a, silence)
			release()
			timer.Reset(giveUp)
		}
	}
}

func (s *Service) setSilence(a *attempt, silence error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !errors.Is(a.silence, silence) {
		a.silence = silence
		s.notify()
	}
}

// A progressReader signals each read of a download. Its errors are outages of the upstream.
type progressReader struct {
	io.Reader
	progress chan<- struct{}
}

// Read implements io.Reader.
func (r progressReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	select {
	case r.progress <- struct{}{}:
	default:
	}
	if err != nil && err != io.EOF {
		err = &upstream.OutageError{Err: fmt.Errorf("the download ends early: %w", err)}
	}
	return n, err
}
