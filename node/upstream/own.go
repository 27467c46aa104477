package upstream

import (
	"context"
	"errors"
	"time"

	"symkeep/internal/symid"
	"symkeep/internal/upstream"
)

// People push to an own upstream, and purge files there. So nodes do not rely on its answers for long.
const (
	ownMissTime = 5 * time.Second
	ownFileTime = 30 * time.Second
)

// requestTo returns a request as an upstream gets it. Another site cannot know which names are private here, so the request says so.
func (s *Service) requestTo(srv *server, r upstream.Request) upstream.Request {
	if k := r.Key; srv.Own && k.Name != "" && k.Kind != symid.KindSource && s.cfg.Catalog.IsPrivate(k.Name) {
		r.Relay.OwnOnly = true
	}
	return r
}

// validFor returns how long a cached file may be served without a refresh. The caller has locked Service.mu.
func (srv *server) validFor(id fileID) time.Duration {
	if !srv.Own {
		return saveFor
	}
	checked, _ := srv.checked.get(id)
	return time.Until(checked.Add(ownFileTime))
}

// refresh deletes the cached file of a plan if its own upstream no longer has it, or has another one. If the upstream does not
// answer before ctx ends, the caller uses the cached file.
func (s *Service) refresh(ctx context.Context, p plan, r upstream.Request) {
	f := s.cached(p)
	if f == nil {
		return
	}
	srv := p.supplier(f)
	s.mu.Lock()
	valid := srv.validFor(p.file) > 0
	s.mu.Unlock()
	if outlook, _ := srv.monitor.Outlook(pollTime); valid || outlook != upstream.Answering {
		return
	}
	id := requestIDOf(r)
	select {
	case <-ctx.Done():
	case <-s.refreshes.DoChan(string(p.file[:])+string(id[:]), func() (any, error) {
		if e := s.cache.Get(p.file); e != nil && s.isOutdated(srv, r, &e.Value) {
			s.cache.Remove(e)
			s.forget(e.Value.Digest)
		}
		s.noteChecked(srv, p.file)
		return nil, nil
	}):
	}
}

// isOutdated requests a file, and reads only the header of the answer. Some servers refuse the method HEAD.
func (s *Service) isOutdated(srv *server, r upstream.Request, f *upstream.File) bool {
	ctx, cancel := context.WithTimeout(srv.ctx, ownFileTime)
	defer cancel()
	release, err := acquire(ctx, srv.slots)
	if err != nil {
		return false
	}
	defer release()
	began := time.Now()
	srv.monitor.Expect()
	d, err := srv.client.Get(ctx, s.requestTo(srv, r))
	if err != nil {
		return errors.Is(err, upstream.ErrMiss) && r.Relay.Hops+1 < upstream.MaxHops // at the last hop, a site omits its upstreams
	}
	defer d.Close()
	srv.monitor.Answered(time.Since(began))
	return !d.Digest.IsZero() && d.Digest != f.Digest
}

func (s *Service) noteChecked(srv *server, id fileID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if srv.Own {
		srv.checked.put(id, time.Now())
	}
}
