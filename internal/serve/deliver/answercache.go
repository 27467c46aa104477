package deliver

import (
	"container/list"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
)

const (
	maxAnswerBytes = 64 << 20 // of all answers in an answerCache
	entryBytes     = 512      // of one answer, without its data
)

// An answerCache has the answers that were requested last. If several requests need a new answer, one of them
// creates it, and the others wait.
type answerCache struct {
	now func() time.Time

	mu      sync.Mutex
	cached  map[Variant]*list.Element
	order   *list.List // of *cachedAnswer, latest use first
	bytes   int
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
	a     *Answer // nil if there is an error, or if only the request that created the answer can use it
	err   error
}

func newAnswerCache(now func() time.Time) *answerCache {
	return &answerCache{now: now, cached: map[Variant]*list.Element{}, order: list.New(), pending: map[Variant]*pendingAnswer{}}
}

// errNotCreated is the error for waiting requests if the request that creates the answer panics.
var errNotCreated = errors.New("the request that made the answer has failed")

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
		if m.a == nil && m.err == nil {
			return create()
		}
		return m.a, m.err
	}
	m := &pendingAnswer{ended: make(chan struct{}), err: errNotCreated}
	c.pending[v] = m
	c.mu.Unlock()
	defer c.finish(v, m)
	a, err := create()
	if m.err = err; err == nil && a.keepFor > 0 {
		m.a = a
	}
	return a, err
}

// finish adds a new answer to the cache if other requests can use it, and wakes the requests that wait for
// it.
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
	el, ok := c.cached[v]
	if !ok {
		return nil
	}
	e := el.Value.(*cachedAnswer)
	if c.now().After(e.until) {
		c.remove(el)
		return nil
	}
	c.order.MoveToFront(el)
	return e.a
}

// put adds an answer that was not created by get.
func (c *answerCache) put(v Variant, a *Answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.add(v, a)
}

// add adds an answer, and removes the answers with the oldest use if the cache is too large. The caller holds
// c.mu.
func (c *answerCache) add(v Variant, a *Answer) {
	if el, ok := c.cached[v]; ok {
		c.remove(el)
	}
	c.cached[v] = c.order.PushFront(&cachedAnswer{v, a, c.now().Add(a.keepFor)})
	for c.bytes += entryBytes + len(a.Data); c.bytes > maxAnswerBytes; {
		c.remove(c.order.Back())
	}
}

// remove removes an answer. The caller holds c.mu.
func (c *answerCache) remove(el *list.Element) {
	e := c.order.Remove(el).(*cachedAnswer)
	delete(c.cached, e.variant)
	c.bytes -= entryBytes + len(e.a.Data)
}

// drop removes all answers for a blob.
func (c *answerCache) drop(d catalog.Digest) {
	c.erase(func(other catalog.Digest) bool { return other == d })
}

// erase removes all answers for the selected blobs. It calls selected without the lock.
func (c *answerCache) erase(selected func(catalog.Digest) bool) {
	c.mu.Lock()
	variants := slices.Collect(maps.Keys(c.cached))
	c.mu.Unlock()
	variants = slices.DeleteFunc(variants, func(v Variant) bool { return !selected(v.Digest) })
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, v := range variants {
		if el, ok := c.cached[v]; ok {
			c.remove(el)
		}
	}
}
