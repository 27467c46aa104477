// Package admission bounds the memory of requests that alternate between computing and waiting for a client or another server.
//
// A request that computes has one of a few slots, because it may need many times the memory of its input. A request that waits has no
// slot. Only the bytes that it has in memory count, against a budget. Each request must leave as much of the budget free as it uses,
// so large requests cannot lock out smaller ones. If a request does not fit, it waits with a slot after all.
package admission

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"time"
)

// Limits of a Limiter.
const (
	SmallSlots = 16
	LargeSlots = 2
	Budget     = 256 << 20        // bytes of all waiting requests
	MaxWait    = 30 * time.Second // for a slot
	LargeBody  = 4 << 20          // bytes above which a body needs a large slot
)

// A Limiter admits the requests of one kind. It is safe for concurrent use.
type Limiter struct {
	small, large chan struct{} // one element for each slot in use
	busy         error

	mu   sync.Mutex
	free int // bytes of the budget
}

// New returns a Limiter whose tickets fail with busy if they get no slot within MaxWait.
func New(busy error) *Limiter {
	return &Limiter{small: make(chan struct{}, SmallSlots), large: make(chan struct{}, LargeSlots), busy: busy, free: Budget}
}

// A Ticket has the slot or the part of the budget that one request uses. It is not safe for concurrent use.
type Ticket struct {
	// Bytes is the memory that the request needs while it waits. A change takes effect at the next Pause.
	Bytes int

	limiter *Limiter
	slot    chan struct{} // nil if it has none
	isLarge bool          // the argument of the last Compute
	charged int           // to the budget
}

type ticketKey struct{}

// Begin returns the ticket of a new request, and a context for Grow and Wait. The caller calls Release.
func (l *Limiter) Begin(ctx context.Context) (context.Context, *Ticket) {
	t := &Ticket{limiter: l}
	return context.WithValue(ctx, ticketKey{}, t), t
}

// ErrTooLong says that a body exceeds the limit of Receive.
var ErrTooLong = errors.New("the request body is too large")

// Receive reads a body of at most limit bytes, which counts for the budget as it arrives. Then it calls Compute.
func (t *Ticket) Receive(r io.Reader, limit int) ([]byte, error) {
	const minPart, maxPart = 4 << 10, 1 << 20
	var full [][]byte
	var part []byte
	for size := 0; ; {
		if len(part) == cap(part) {
			next := min(max(size, minPart), maxPart)
			t.Bytes += next
			if err := t.Pause(); err != nil {
				return nil, err
			}
			full, part = append(full, part), make([]byte, 0, next)
		}
		n, err := r.Read(part[len(part):cap(part)])
		switch part, size = part[:len(part)+n], size+n; {
		case size > limit:
			return nil, ErrTooLong
		case err == io.EOF:
			if err := t.Compute(size > LargeBody); err != nil {
				return nil, err
			}
			return bytes.Join(append(full, part), nil), nil
		case err != nil:
			return nil, err
		}
	}
}

// Compute waits for a small or a large slot, unless the ticket has one that is large enough.
func (t *Ticket) Compute(large bool) error {
	t.isLarge = large
	wanted := t.limiter.small
	if large {
		wanted = t.limiter.large
	}
	if t.slot == wanted || t.slot == t.limiter.large {
		return nil
	}
	t.moveToBudget()
	return t.acquire(wanted)
}

// Pause returns the slot before the request waits. It blocks only if the ticket has no slot and does not fit into the budget.
func (t *Ticket) Pause() error {
	if t.moveToBudget() || t.slot != nil {
		return nil
	}
	return t.acquire(t.limiter.large)
}

// Release returns the slot and the memory of the ticket. It may be called more than once.
func (t *Ticket) Release() {
	t.charge(0)
	t.releaseSlot()
}

// Grow adds to the Bytes of the ticket in ctx, if there is one.
func Grow(ctx context.Context, bytes int) {
	if t, ok := ctx.Value(ticketKey{}).(*Ticket); ok {
		t.Bytes += bytes
	}
}

// Wait calls f, which may wait for another server. If ctx has a ticket, it pauses in the meantime. f must not use the ticket.
func Wait(ctx context.Context, f func() error) error {
	t, ok := ctx.Value(ticketKey{}).(*Ticket)
	if !ok {
		return f()
	}
	err := t.pauseIfSlow(f)
	if busy := t.Compute(t.isLarge); busy != nil {
		return busy
	}
	return err
}

// pauseAfter lets a request keep its slot during short calls. Otherwise it would queue again for each module and source file.
const pauseAfter = 20 * time.Millisecond

func (t *Ticket) pauseIfSlow(f func() error) error {
	paused := make(chan bool, 1)
	timer := time.AfterFunc(pauseAfter, func() { paused <- t.moveToBudget() })
	defer func() {
		if !timer.Stop() {
			<-paused
		}
	}()
	return f()
}

func (t *Ticket) acquire(slots chan struct{}) error {
	select {
	case slots <- struct{}{}:
		t.Release()
		t.slot = slots
		return nil
	case <-time.After(MaxWait):
		return t.limiter.busy
	}
}

// moveToBudget exchanges the slot for a part of the budget, if the request fits.
func (t *Ticket) moveToBudget() (fits bool) {
	if fits = t.charge(t.Bytes); fits {
		t.releaseSlot()
	}
	return fits
}

// charge changes the ticket's part of the budget to n bytes, if they fit.
func (t *Ticket) charge(n int) (fits bool) {
	l := t.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	free := l.free + t.charged - n
	if fits = n <= t.charged || n <= free; fits {
		l.free, t.charged = free, n
	}
	return fits
}

func (t *Ticket) releaseSlot() {
	if t.slot != nil {
		<-t.slot
		t.slot = nil
	}
}
