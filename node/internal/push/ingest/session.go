package ingest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
)

// Limits of the uploads on one node.
const (
	maxSessions   = 64               // for small files, and as many again for all others
	maxPacking    = 8                // uploads whose bytes are packed and written at once; the others wait
	maxArchives   = 4                // archives and drafts that are unpacked or stored at once; the others wait
	removeAfter   = 10 * time.Minute // an idle session is removed
	replaceAfter  = 30 * time.Second // an idle session is removed if the table is full
	lockTimeout   = 20 * time.Second // wait for another upload of the same blob; agents give up after 45 s
	slowAfter     = 10 * time.Second // after this time, a slow upload ends if another one waits for it
	slowUpload    = 4 << 20          // bytes per second, below which an upload is slow
	uploadBuffer  = 1 << 20
	packerThreads = 2
)

// A session collects the bytes of one blob. It outlives a broken connection, so that the agent can continue after the
// acknowledged bytes.
type session struct {
	sessionKey

	lock    chan struct{} // capacity 1; full while a request writes to the session
	waiting atomic.Int32  // requests that wait for the lock

	// Guarded by lock.
	staging *blobstore.Staging
	writer  blobWriter
	early   []part // by offset

	mu     sync.Mutex
	offset int64
	used   time.Time
}

// A sessionKey identifies a session. Two packages may list different lengths for one digest. Each length has its own
// session, so that an upload with the wrong length does not disturb the other one.
type sessionKey struct {
	digest catalog.Digest
	length int64           // of the raw bytes
	parts  upload.Encoding // empty unless the blob arrives in parts

	// prover is the only package that may use the session, if it has to send the blob even though that may be stored: see possession.go.
	prover catalog.PackageID
}

// blobKey returns the key of the session for an upload that is not in parts.
func blobKey(u upload.Blob, f catalog.File) sessionKey {
	return sessionKey{digest: u.Digest, length: f.Size, prover: u.Prover}
}

// isStored reports whether an upload can be skipped because this node has the blob.
func (g *Ingester) isStored(key sessionKey) bool { return key.prover == "" && g.store.Has(key.digest) }

// receiptFor is heldReceipt for an upload that can be skipped.
func (g *Ingester) receiptFor(key sessionKey) (catalog.Receipt, bool) {
	if key.prover != "" {
		return catalog.Receipt{}, false
	}
	return g.heldReceipt(key.digest)
}

// isSmall reports whether the blob normally arrives as a single part. Such sessions last for one request. They have their own limit,
// so that long uploads cannot crowd them out.
func (k sessionKey) isSmall() bool { return k.parts != "" && k.length <= upload.MaxPartBytes }

// A sessionTable contains the sessions of a node.
type sessionTable struct {
	mu       sync.Mutex
	sessions map[sessionKey]*session
}

func newSessionTable() *sessionTable { return &sessionTable{sessions: map[sessionKey]*session{}} }

// find returns a session, or nil if there is none.
func (t *sessionTable) find(key sessionKey) *session {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sessions[key]
}

// activeLarge returns the sessions that are not small, and have not been idle for long enough to be replaced.
func (t *sessionTable) activeLarge() map[sessionKey]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	active := map[sessionKey]bool{}
	for key, s := range t.sessions {
		if !key.isSmall() && time.Since(s.lastUsed()) <= replaceAfter {
			active[key] = true
		}
	}
	return active
}

// Sessions returns the number of incomplete uploads.
func (g *Ingester) Sessions() int {
	g.sessions.mu.Lock()
	defer g.sessions.mu.Unlock()
	return len(g.sessions.sessions)
}

// errBusy says that another upload of the same blob has not ended in time.
var errBusy = errmsg.Errorf(catalog.ErrUnavailable, "another upload of this blob is in progress")

// lockSession returns the locked session of a blob. The caller unlocks it. The wait is short, because the caller occupies
// one of the slots for uploads, and its client may have disconnected.
func (g *Ingester) lockSession(ctx context.Context, key sessionKey) (*session, error) {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	for {
		s, replaced, err := g.sessions.findOrAdd(key)
		if err != nil {
			return nil, err
		}
		if replaced != nil {
			g.endSession(replaced)
			replaced.unlock()
		}
		if err := s.awaitLock(ctx); err != nil {
			return nil, fmt.Errorf("blob %s: %w", key.digest, err)
		}
		if g.sessions.find(key) == s {
			return s, nil
		}
		s.unlock() // the session ended during the wait, so the table no longer has it
	}
}

// awaitLock waits until no other request writes to the session.
func (s *session) awaitLock(ctx context.Context) error {
	s.waiting.Add(1)
	defer s.waiting.Add(-1)
	select {
	case s.lock <- struct{}{}:
		return nil
	case <-ctx.Done():
		return errBusy
	}
}

// tryLock locks the session if no request writes to it.
func (s *session) tryLock() bool {
	select {
	case s.lock <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s *session) unlock() { <-s.lock }

// tooSlow reports whether an upload that began at an offset has to end, because it is slow and another upload waits to
// continue it.
func (s *session) tooSlow(began time.Time, offset int64) bool {
	took, got := time.Since(began), s.acked()
	return took >= slowAfter && s.waiting.Load() > 0 && got < s.length && got-offset < int64(took.Seconds()*slowUpload)
}

// findOrAdd returns the session of a blob, and adds one if there is none. If the table is full, it removes the session that
// has been idle for longest from the table, and returns it locked as replaced. The caller has to end and unlock it.
func (t *sessionTable) findOrAdd(key sessionKey) (s, replaced *session, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.sessions[key]; s != nil {
		return s, nil, nil
	}
	var sameLimit []*session
	for _, other := range t.sessions {
		if other.isSmall() == key.isSmall() {
			sameLimit = append(sameLimit, other)
		}
	}
	if len(sameLimit) >= maxSessions {
		replaced = lockIdle(sameLimit)
		if replaced == nil {
			return nil, nil, errmsg.New(catalog.ErrUnavailable, remedy.Say("try another node, or try again later"),
				"this node is busy with %d other uploads", maxSessions)
		}
		delete(t.sessions, replaced.sessionKey)
	}
	s = &session{sessionKey: key, lock: make(chan struct{}, 1), used: time.Now()}
	t.sessions[key] = s
	return s, replaced, nil
}

// lockIdle locks and returns the session that has been idle for longest. It returns nil if no session has been idle for
// replaceAfter.
func lockIdle(sessions []*session) *session {
	var oldest *session
	since := time.Now().Add(-replaceAfter)
	for _, s := range sessions {
		if used := s.lastUsed(); used.Before(since) && len(s.lock) == 0 {
			oldest, since = s, used
		}
	}
	if oldest == nil || !oldest.tryLock() {
		return nil
	}
	return oldest
}

// endSession removes a session and the bytes that it has received. The caller has locked the session.
func (g *Ingester) endSession(s *session) {
	g.sessions.mu.Lock()
	if g.sessions.sessions[s.sessionKey] == s {
		delete(g.sessions.sessions, s.sessionKey)
	}
	g.sessions.mu.Unlock()
	if s.writer != nil {
		s.writer.Abort()
	}
	if s.staging != nil {
		s.staging.Abort()
	}
	s.writer, s.staging = nil, nil
	g.dropEarly(s, len(s.early))
	s.mu.Lock()
	s.offset = 0 // a request that waits for the lock starts at the beginning
	s.mu.Unlock()
}

// abandonSession locks and ends a session. If the lock takes too long, it leaves the session to runSessions.
func (g *Ingester) abandonSession(ctx context.Context, s *session) {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	if s.awaitLock(ctx) == nil {
		defer s.unlock()
		g.endSession(s)
	}
}

// runSessions ends sessions that are idle for too long, and all of them when ctx ends.
func (g *Ingester) runSessions(ctx context.Context) error {
	tick := time.NewTicker(removeAfter / 10)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			g.endIdleSessions(0)
			return nil
		case <-tick.C:
			g.endIdleSessions(removeAfter)
			g.eachIdleSession(dropEarlyAfter, func(s *session) { g.dropEarly(s, len(s.early)) })
		}
	}
}

func (g *Ingester) endIdleSessions(idle time.Duration) { g.eachIdleSession(idle, g.endSession) }

// eachIdleSession locks each session that has been idle for that long, and calls f with it.
func (g *Ingester) eachIdleSession(idle time.Duration, f func(*session)) {
	g.sessions.mu.Lock()
	var old []*session
	for _, s := range g.sessions.sessions {
		if time.Since(s.lastUsed()) >= idle {
			old = append(old, s)
		}
	}
	g.sessions.mu.Unlock()
	for _, s := range old {
		if s.tryLock() {
			f(s)
			s.unlock()
		}
	}
}

// acked returns how many bytes were received and acknowledged.
func (s *session) acked() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.offset
}

func (s *session) lastUsed() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

func (s *session) advance(m int64) {
	s.mu.Lock()
	s.offset += m
	s.used = time.Now()
	s.mu.Unlock()
}
