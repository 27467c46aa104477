package agent

import (
	"context"
	"errors"
	"sync"
	"time"
)

// deadProbes is how many questions in a row a server may leave without an answer.
const deadProbes = 2

// errGone says that a server stopped giving signs of life while it had a request.
var errGone = errors.New("the server stopped responding; its process or host may be frozen")

// A prober checks that one server is alive, on behalf of all requests that are waiting for it.
type prober struct {
	requests int // guarded by servers.mu
	stop     context.CancelFunc
	running  sync.WaitGroup
	onGone   func(func()) (stop func() bool) // registers a function to call if the server stops responding
}

// watch returns a context that is canceled with the cause errGone once a server stops responding to probes. A frozen process or
// host keeps its connections open, so only probes can tell it from a busy one. Behind a load balancer another node may respond to
// the probes, so every request has its own timeout too. The caller must call stop.
func (p *servers) watch(ctx context.Context, no int) (watched context.Context, stop func()) {
	shared := p.joinProber(ctx, no)
	watched, cancel := context.WithCancelCause(ctx)
	unregister := shared.onGone(func() { cancel(errGone) })
	return watched, func() {
		unregister()
		cancel(nil)
		p.leaveProber(no, shared)
	}
}

// joinProber returns the prober of a server, and starts one if necessary.
func (p *servers) joinProber(ctx context.Context, no int) *prober {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.probers[no] == nil {
		probing, stop := context.WithCancel(context.WithoutCancel(ctx)) // it may outlive the request that starts it
		shared := &prober{stop: stop, onGone: func(f func()) func() bool { return context.AfterFunc(probing, f) }}
		shared.running.Go(func() {
			defer stop()
			p.probeUntilGone(probing, no)
			p.mu.Lock()
			defer p.mu.Unlock()
			p.removeProber(no, shared) // a retry starts a new one
		})
		p.probers[no] = shared
	}
	p.probers[no].requests++
	return p.probers[no]
}

// leaveProber stops a prober when its last request has finished.
func (p *servers) leaveProber(no int, shared *prober) {
	p.mu.Lock()
	shared.requests--
	unused := shared.requests == 0
	if unused {
		p.removeProber(no, shared)
	}
	p.mu.Unlock()
	if unused {
		shared.stop()
		shared.running.Wait()
	}
}

// removeProber keeps new requests from joining a prober. The caller has locked p.mu.
func (p *servers) removeProber(no int, shared *prober) {
	if p.probers[no] == shared {
		p.probers[no] = nil
	}
}

// probeUntilGone returns when a server has missed deadProbes probes in a row, or when ctx ends.
func (p *servers) probeUntilGone(ctx context.Context, no int) {
	tick := time.NewTicker(p.probe)
	defer tick.Stop()
	for missed := 0; missed < deadProbes; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if p.lives(ctx, no) {
			missed = 0
		} else {
			missed++
		}
	}
}

// lives asks a server once. An upload that moves meanwhile is as good as an answer:
// on a slow line the question queues up behind it. So is a refused connection: a
// server that is about to stop takes no new ones while it finishes what it has, and
// the connections of one that has ended are broken, so that nobody waits for it.
func (p *servers) lives(ctx context.Context, no int) bool {
	asked := time.Now()
	pctx, cancel := context.WithTimeout(ctx, p.probe)
	defer cancel()
	err := p.list[no].Live(pctx)
	if err == nil || ctx.Err() != nil || isRefusedConnection(err) {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.took[no].After(asked)
}

// moves says that a server takes bytes of an upload.
func (p *servers) moves(s Server) {
	no := p.number(s)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.took[no] = time.Now()
}
