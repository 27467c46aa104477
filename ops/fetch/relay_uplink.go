package fetch

import (
	"cmp"
	"context"
	"sync"
	"time"

	"symkeep/internal/api"
)

// reconnectWait is how long requests wait for a new attempt to reach a server that has failed before.
const reconnectWait = 500 * time.Millisecond

// An uplink keeps a debugging session connected. A source gives up for good when its servers fail, so the uplink replaces it. Only the
// first failure makes a debugger wait for a timeout. It is safe for concurrent use.
type uplink struct {
	clients  []*api.Client
	noServer error // why there are no clients
	progress *progress

	ctx     context.Context // of the attempts, which outlive the requests that start them
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	latest *attempt
}

// An attempt connects one source.
type attempt struct {
	source   *source
	begun    time.Time
	done     chan struct{}
	previous error // why the attempt before it has failed, or nil
}

// err returns why the source is unusable. Call it only after done is closed.
func (a *attempt) err() error { return cmp.Or(a.source.firstErr, a.source.unavailable()) }

// newUplink returns an uplink that the caller must close.
func newUplink(ctx context.Context, clients []*api.Client, noServer error) *uplink {
	u := &uplink{clients: clients, noServer: noServer, progress: &progress{unit: "module"}}
	u.ctx, u.cancel = context.WithCancel(context.WithoutCancel(ctx))
	return u
}

func (u *uplink) close() {
	u.mu.Lock()
	u.cancel()
	u.mu.Unlock()
	u.running.Wait()
	for _, c := range u.clients {
		c.Close()
	}
}

// connect returns the latest attempt. It starts another one if there is none, or if that one has failed.
func (u *uplink) connect() *attempt {
	u.mu.Lock()
	defer u.mu.Unlock()
	var previous error
	if u.latest != nil {
		select {
		case <-u.latest.done:
			previous = u.latest.err()
		default:
		}
		if previous == nil || u.ctx.Err() != nil {
			return u.latest
		}
	}
	a := &attempt{source: newSource(u.clients, 0, u.progress), begun: time.Now(), done: make(chan struct{}), previous: previous}
	a.source.interactive = true
	if u.noServer != nil {
		a.source = offlineSource(u.noServer, u.progress)
	}
	u.latest = a
	u.running.Go(func() {
		defer close(a.done)
		_ = a.source.ready(u.ctx) // see attempt.err
	})
	return a
}

// source returns a connected source.
func (u *uplink) source(ctx context.Context) (*source, error) {
	a := u.connect()
	var impatient <-chan time.Time
	if a.previous != nil {
		impatient = time.After(time.Until(a.begun.Add(reconnectWait)))
	}
	select {
	case <-a.done:
	case <-impatient:
	case <-ctx.Done():
	}
	select {
	case <-a.done:
		return a.source, a.err()
	default:
		return nil, cmp.Or(ctx.Err(), a.previous)
	}
}
