// Package watchdog cancels a transfer that makes no progress.
package watchdog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

// ErrStalled is wrapped by the error of a transfer that a Watchdog has cancelled.
var ErrStalled = errors.New("no progress")

// A Watchdog cancels the context of one transfer when a time limit expires. It is safe for concurrent use.
type Watchdog struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	timer  *time.Timer
	limit  atomic.Int64 // the latest time.Duration, for the error text
}

// Start returns a context for a transfer, and a Watchdog that cancels it after limit. The caller must call Stop.
func Start(ctx context.Context, limit time.Duration) (context.Context, *Watchdog) {
	w := &Watchdog{}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	w.limit.Store(int64(limit))
	w.timer = time.AfterFunc(limit, func() { w.cancel(fmt.Errorf("%w for %s", ErrStalled, time.Duration(w.limit.Load()))) })
	return w.ctx, w
}

// Reset replaces the time limit with one that begins now.
func (w *Watchdog) Reset(limit time.Duration) {
	w.limit.Store(int64(limit))
	w.timer.Reset(limit)
}

// Reader replaces the time limit with a limit for each read of body, which must fail when the context ends. The time between reads
// and after the last read does not count, because a slow consumer is not the fault of the sender. If received is not nil, it is
// called with the size of each read, and its time does not count either.
func (w *Watchdog) Reader(body io.Reader, limit time.Duration, received func(n int)) io.Reader {
	w.timer.Stop()
	return &reader{w, body, limit, received}
}

// Explain returns an error that wraps ErrStalled if err is a failure and the time limit has expired. Otherwise it returns err.
// Without it, a stall would look like a cancellation by the caller.
func (w *Watchdog) Explain(err error) error {
	if cause := context.Cause(w.ctx); err != nil && errors.Is(cause, ErrStalled) {
		return cause
	}
	return err
}

// Stop cancels the context and releases the timer.
func (w *Watchdog) Stop() {
	w.timer.Stop()
	w.cancel(nil)
}

type reader struct {
	dog      *Watchdog
	body     io.Reader
	limit    time.Duration
	received func(n int)
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	r.dog.Reset(r.limit)
	n, err := r.body.Read(p)
	r.dog.timer.Stop()
	if r.received != nil {
		r.received(n)
	}
	if err == io.EOF {
		return n, err
	}
	return n, r.dog.Explain(err)
}
