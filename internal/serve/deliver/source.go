package deliver

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/blobstore"
)

// sources are the blobs that requests are using.
type sources struct {
	mu       sync.Mutex
	joinable map[catalog.Digest]*source
	users    map[*source]int
}

func newSources() *sources {
	return &sources{joinable: map[catalog.Digest]*source{}, users: map[*source]int{}}
}

// A source is what all requests for one blob share: the open replica, and the blocks that were loaded from it.
type source struct {
	st     *Store
	digest catalog.Digest
	ctx    context.Context // ends with the last user, or with a purge
	cancel context.CancelCauseFunc

	opening singleflight.Group
	replica atomic.Pointer[replica]

	streams map[blobstore.CacheKey]*stream // guarded by memory.mu
}

// join returns the source of a blob, and creates it if necessary. It does not open a replica. The caller must call leave.
func (all *sources) join(st *Store, d catalog.Digest) *source {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.joinable[d]
	if s == nil {
		s = &source{st: st, digest: d, streams: map[blobstore.CacheKey]*stream{}}
		s.ctx, s.cancel = context.WithCancelCause(st.base)
		all.joinable[d] = s
	}
	all.users[s]++
	return s
}

// erase stops the sources of the blobs that retired selects. Their downloads are aborted.
func (all *sources) erase(retired func(catalog.Digest) bool) {
	all.mu.Lock()
	running := slices.Collect(maps.Keys(all.users))
	all.mu.Unlock()
	for _, s := range running {
		if retired(s.digest) {
			s.withdraw()
			s.cancel(ErrPurged)
			s.stop()
		}
	}
}

// retain adds a user, who must call leave. It reports false if the last user has already left.
func (s *source) retain() bool {
	all := s.st.sources
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.users[s] == 0 {
		return false
	}
	all.users[s]++
	return true
}

// leave ends one use. After the last one, the source releases everything.
func (s *source) leave() {
	all := s.st.sources
	all.mu.Lock()
	all.users[s]--
	last := all.users[s] == 0
	if last {
		delete(all.users, s)
	}
	if last && all.joinable[s.digest] == s {
		delete(all.joinable, s.digest)
	}
	all.mu.Unlock()
	if last {
		s.stop()
	}
}

// withdraw makes later requests open the blob again. Its present users continue.
func (s *source) withdraw() {
	all := s.st.sources
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.joinable[s.digest] == s {
		delete(all.joinable, s.digest)
	}
}

// stop ends the loads, closes the replica, and releases the blocks and cached files. It may be called again.
func (s *source) stop() {
	s.cancel(nil)
	if rep := s.replica.Load(); rep != nil {
		rep.close()
	}
	m := s.st.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, stream := range s.streams {
		stream.releaseCachedFile()
		stream.settleAll()
	}
}

// stopped returns an error if the source no longer works.
func (s *source) stopped() error {
	if s.ctx.Err() == nil {
		return nil
	}
	why := errStopping
	if errors.Is(context.Cause(s.ctx), ErrPurged) {
		why = ErrPurged
	}
	return errmsg.Errorf(catalog.ErrUnavailable, "blob %s: %w", s.digest, why)
}

// open returns the replica, and opens it if necessary. Concurrent callers share one attempt, which ends at the first caller's until.
func (s *source) open(until time.Time) (*replica, error) {
	if rep := s.replica.Load(); rep != nil {
		return rep, nil
	}
	_, err, _ := s.opening.Do("", func() (any, error) { return nil, s.openOnce(until) })
	if err != nil {
		return nil, err
	}
	return s.replica.Load(), nil
}

// openOnce sets s.replica, unless an earlier attempt has done so.
func (s *source) openOnce(until time.Time) error {
	if s.replica.Load() != nil {
		return nil
	}
	ctx, cancel := context.WithDeadline(s.ctx, until)
	defer cancel()
	rep, err := openReplica(ctx, s)
	if err != nil {
		return err
	}
	s.replica.Store(rep)
	if s.stopped() != nil { // stop may have missed it
		rep.close()
	}
	return nil
}

// fail handles an error of the replica.
func (s *source) fail(err error) {
	if s.stopped() != nil { // closing the replica causes errors, too
		return
	}
	s.withdraw()
	s.st.suspect(s.digest, err)
}
