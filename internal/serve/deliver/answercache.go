package deliver

import (
	"errors"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/lru"
)

const maxAnswerBytes = 64 << 20 // of all answers in an answerCache

// An answerCache has the answers that were requested last. If several requests need a new answer, one of them
// creates it, and the others wait.
type answerCache struct {
	now func() time.Time

	mu      sync.Mutex
	cached  lru.Map[Variant, cachedAnswer]
	pending map[Variant]*pendingAnswer
}

type cachedAnswer struct {
	variant Variant
	a       *Answer
	until   time.Time
}

// A pendingAnswer is an answer that one request is creating.
type pendingAnswer struct {
	ended chan struct{}
	a     *Answer // nil if there is an error
	err   error
}

func newAnswerCache(now func() time.Time) *answerCache {
	return &answerCache{now: now, pending: map[Variant]*pendingAnswer{}}
}

// errNotCreated is the error for waiting requests if the request that creates the answer panics.
var errNotCreated = errors.New("the request that was preparing this response failed")

// get returns the cached answer for v, or calls create.
func (c *answerCache) get(v Variant, create func() (*Answer, error)) (*Answer, error) {
	c.mu.Lock()
	if a := c.find(v); a != nil {
		c.mu.Unlock()
		return a, nil
	}
	if m := c.pending[v]; m != nil {
		c.mu.Unlock()
		<-m.ended
		return m.a, m.err
	}
	m := &pendingAnswer{ended: make(chan struct{}), err: errNotCreated}
	c.pending[v] = m
	c.mu.Unlock()
	defer c.finish(v, m)
	a, err := create()
	if m.err = err; err == nil {
		m.a = a.shared()
	}
	return a, err
}

// finish adds a new answer to the cache, and wakes the requests that wait for it.
func (c *answerCache) finish(v Variant, m *pendingAnswer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.pending, v)
	if m.a != nil {
		c.add(v, m.a)
	}
	close(m.ended)
}

// find returns the cached answer for v, or nil. The caller holds c.mu.
func (c *answerCache) find(v Variant) *Answer {
	e, ok := c.cached.Get(v)
	if ok && c.now().After(e.until) {
		c.cached.Delete(v)
		return nil
	}
	return e.a
}

// add adds an answer, and removes the answers with the oldest use if the cache is too large. The caller holds
// c.mu.
func (c *answerCache) add(v Variant, a *Answer) {
	c.cached.Put(v, cachedAnswer{v, a, c.now().Add(a.keepFor)}, a.memory())
	c.cached.Trim(maxAnswerBytes)
}

// drop removes all answers for a blob.
func (c *answerCache) drop(d catalog.Digest) {
	c.erase(func(other catalog.Digest) bool { return other == d })
}

// erase removes all answers for the selected blobs. It calls selected without the lock.
func (c *answerCache) erase(selected func(catalog.Digest) bool) {
	c.mu.Lock()
	all := slices.Collect(c.cached.Values())
	c.mu.Unlock()
	all = slices.DeleteFunc(all, func(e cachedAnswer) bool { return !selected(e.variant.Digest) })
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range all {
		c.cached.Delete(e.variant)
	}
}
