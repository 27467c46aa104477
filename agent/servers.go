package agent

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
)

// ErrOtherCluster says that a server belongs to another cluster than the one the
// push began in.
var ErrOtherCluster = errors.New("the servers belong to different clusters")

// A Server is the way to one node. *api.Client is one. Methods may be called from
// several goroutines.
type Server interface {
	Base() string // URL
	// Live asks over a fresh connection whether the server lives; any answer is nil.
	Live(ctx context.Context) error
	Cluster(ctx context.Context) (api.ClusterStatus, error)
	// Unwrap returns the client itself, for the requests that a wrapper has no reason to change.
	Unwrap() *api.Client
	Ingester
	Watcher
}

const (
	// refusedGrace is how long every server may refuse the connection before the package is open: a node that
	// restarts is back before; a wrong URL never is.
	refusedGrace = 4 * time.Second
	firstWait    = 100 * time.Millisecond // between rounds, doubled each time
	maxWait      = 5 * time.Second
	probeTimeout = 3 * time.Second
	// verifyWait is how long a push waits for servers that it may not need.
	verifyWait = time.Second
	// stubbornRounds is how often every server may answer that it knows nothing of
	// the package, or with an error of its own making, before that is believed: one
	// that has just joined or restarted may lag behind the others.
	stubbornRounds = 3
)

// servers sends each request to one node of a cluster and fails over to the next.
// A request may therefore arrive twice; all of them are idempotent.
type servers struct {
	list    []Server
	report  Reporter
	timeout time.Duration // without progress
	probe   time.Duration // between questions whether a server lives that is asked for something

	mu       sync.Mutex
	current  int // sticky: the last one that answered
	cluster  catalog.ClusterID
	known    []bool // belongs to cluster
	silent   []bool // did not answer when the push chose its first server
	progress time.Time
	took     []time.Time // when each server last took bytes of an upload
	probers  []*prober   // nil for a server that no request is waiting for
}

// newServers starts at server number start, so that many agents spread over the
// nodes.
func newServers(list []Server, start int, cfg Config, report Reporter) *servers {
	return &servers{
		list: list, report: report, timeout: cfg.Timeout, probe: cfg.Probe, current: start % len(list),
		known: make([]bool, len(list)), silent: make([]bool, len(list)), progress: time.Now(), took: make([]time.Time, len(list)),
		probers: make([]*prober, len(list)),
	}
}

// do calls f with one server after the other until one succeeds. It returns a node's rejection at once, and retries other errors
// with backoff until the timeout passes without progress. Before the package is open the address may be wrong, so it gives up early
// if all servers refuse the connection or are not symkeep nodes. what names the request in errors.
func (p *servers) do(ctx context.Context, what string, f func(context.Context, Server) error) error {
	return p.doResumable(ctx, what, func() int64 { return 0 }, f)
}

// doResumable is do for a request that can advance although it fails. The backoff starts over whenever offset has grown.
func (p *servers) doResumable(ctx context.Context, what string, offset func() int64, f func(context.Context, Server) error) error {
	var refusedSince time.Time
	wait, stubborn := firstWait, 0
	for {
		before := offset()
		r := p.round(ctx, f)
		if r.final {
			if r.err == nil {
				p.advanced()
			}
			return r.err
		}
		if offset() > before {
			wait, stubborn = firstWait, 0
		}
		now := time.Now()
		pause := wait/2 + rand.N(wait/2)
		if r.refused && !p.served() {
			if refusedSince.IsZero() {
				refusedSince = now
			}
			left := refusedGrace - now.Sub(refusedSince)
			if left <= 0 {
				return fmt.Errorf("%s: cannot connect to any server: %w", what, r.err)
			}
			pause = min(pause, left)
		} else {
			refusedSince = time.Time{}
		}
		if r.stubborn {
			if stubborn++; stubborn >= stubbornRounds {
				return fmt.Errorf("%s: %w", what, r.err)
			}
		}
		idle := now.Sub(p.lastProgress())
		if idle >= p.timeout {
			return errmsg.Errorf(catalog.ErrUnavailable, "%s: giving up after no progress for %s: %w", what, idle.Round(time.Second), r.err)
		}
		if !sleep.For(ctx, min(pause, p.timeout-idle)) {
			return context.Cause(ctx)
		}
		wait = min(2*wait, maxWait)
	}
}

// An outcome is that of one round over all servers.
type outcome struct {
	err      error // of one server, nil when it is done
	final    bool  // no use to go on
	refused  bool  // every server refused the connection, or is none of ours
	stubborn bool  // every server answered, and none with a reason to try again
}

// round asks each server once. What one refuses to somebody it does not know, another may do: a
// proxy stands before the one and not before the other.
func (p *servers) round(ctx context.Context, f func(context.Context, Server) error) outcome {
	r := outcome{refused: true, stubborn: true}
	start := p.sticky()
	var denied []error
	allTransient := true
	goOn := func() {} // tells of the last failure, once it is clear that another attempt follows
	for i := range p.list {
		goOn()
		no := (start + i) % len(p.list)
		err := p.try(ctx, no, f)
		transient := p.served() && isProxyError(err)
		allTransient = allTransient && transient
		switch {
		case err == nil:
			p.stick(no)
			return outcome{final: true}
		case ctx.Err() != nil:
			return outcome{err: context.Cause(ctx), final: true}
		case isFinal(err) && !transient:
			return outcome{err: err, final: true}
		case IsRefused(err):
			denied = append(denied, err)
		}
		goOn = func() {
			p.report.Report(Event{Event: EventRetry, Server: p.list[no].Base(), Message: errmsg.Line(err)})
		}
		wrong := errors.Is(err, api.ErrWrongServer)
		if !wrong || !isRefusedConnection(r.err) { // of the two, the one that is away may come back
			r.err = err
		}
		r.refused = r.refused && (wrong || isRefusedConnection(err) || errors.Is(err, api.ErrWrongPort))
		r.stubborn = r.stubborn && isStubborn(err) && !transient
	}
	deniedByAll := len(denied) == len(p.list) && !allTransient
	deniedAtStart := len(denied) > 0 && !p.served()
	if deniedByAll || deniedAtStart {
		return outcome{err: denied[0], final: true}
	}
	goOn()
	return r
}

// try asks one server, after making sure once that it is of this cluster, until it
// answers or does not live any more.
func (p *servers) try(ctx context.Context, no int, f func(context.Context, Server) error) error {
	if err := p.verify(ctx, no); err != nil {
		return err
	}
	wctx, stop := p.watch(ctx, no)
	err := f(wctx, p.list[no])
	stop()
	if gone := context.Cause(wctx); err != nil && errors.Is(gone, errGone) {
		return api.Unreachable(fmt.Errorf("%s: %w", p.list[no].Base(), gone))
	}
	return err
}

func (p *servers) verify(ctx context.Context, no int) error {
	p.mu.Lock()
	cluster, known := p.cluster, p.known[no]
	p.mu.Unlock()
	if cluster == "" || known {
		return nil
	}
	pctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	st, err := p.list[no].Cluster(pctx)
	switch {
	case err != nil && ctx.Err() == nil && pctx.Err() != nil:
		return api.Unreachable(fmt.Errorf("%s: no response within %s", p.list[no].Base(), probeTimeout))
	case err != nil:
		return err
	}
	return p.learn(no, st.ClusterID)
}

// served reports whether a node has opened the package, which proves that its address and the credentials are right.
func (p *servers) served() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cluster != ""
}

// learn records the cluster of a server. The first one heard is that of the push.
// A node that belongs to none yet is on its way into one: another may serve.
func (p *servers) learn(no int, cluster catalog.ClusterID) error {
	if cluster == "" {
		return errmsg.Errorf(catalog.ErrUnavailable, "%s: the node has not joined a cluster yet", p.list[no].Base())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cluster == "" {
		p.cluster = cluster
	}
	if p.cluster != cluster {
		return errmsg.New(ErrOtherCluster, remedy.Say("pass only servers of the same cluster to --server"),
			"%s: this server is in cluster %q, but the push started in cluster %q", p.list[no].Base(), cluster, p.cluster)
	}
	p.known[no] = true
	return nil
}

// verifyAll asks every server that answers soon for its cluster, so that a wrong
// URL shows before it is needed.
func (p *servers) verifyAll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, verifyWait)
	defer cancel()
	errs := make([]error, len(p.list))
	var wg sync.WaitGroup
	for no := range p.list {
		if !p.silent[no] {
			wg.Go(func() { errs[no] = p.verify(ctx, no) })
		}
	}
	wg.Wait()
	for _, err := range errs {
		if errors.Is(err, ErrOtherCluster) {
			return err
		}
	}
	return nil
}

// choose begins at the first server that answers soon, if there are several.
func (p *servers) choose(ctx context.Context) {
	if len(p.list) == 1 {
		return
	}
	start := p.sticky()
	inTurn := append(slices.Clone(p.list[start:]), p.list[:start]...)
	i, found := api.FirstLive(ctx, inTurn)
	if !found {
		return
	}
	p.stick((start + i) % len(p.list))
	for passed := range i {
		p.silent[(start+passed)%len(p.list)] = true
	}
}

func (p *servers) sticky() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current
}

func (p *servers) stick(no int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = no
}

// advanced says that something was done, or that bytes went out which never had before. That
// the lease was renewed is no progress: else a push to full disks would never end.
func (p *servers) advanced() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.progress = time.Now()
}

func (p *servers) lastProgress() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.progress
}

func (p *servers) number(s Server) int { return slices.Index(p.list, s) }

// isFinal reports whether no server can be expected to answer otherwise.
func isFinal(err error) bool {
	for _, target := range []error{ErrChanged, ErrOtherCluster, errLocal, catalog.ErrInvalid, catalog.ErrConflict, catalog.ErrStaleToken} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// IsRefused reports whether a server wants to be convinced who asks.
func IsRefused(err error) bool { return errors.Is(err, api.ErrRefused) }

// isProxyError reports whether something other than a node responded, in a way that may be temporary. A body limit is not temporary.
func isProxyError(err error) bool {
	var response *api.Error
	if errors.As(err, &response) {
		return response.Node == "" && response.Status != 0 && !isTooLarge(err)
	}
	return errors.Is(err, api.ErrWrongServer)
}

// errNoState is the error for a successful response without the state of the package, such as a proxy's maintenance notice in JSON.
func errNoState(s Server) error {
	return errmsg.Errorf(catalog.ErrUnavailable, "%s: the response contains no package state, so it probably came from a proxy", s.Base())
}

func isStubborn(err error) bool {
	var e *api.Error
	return errors.Is(err, api.ErrWrongServer) || errors.As(err, &e) && (e.Code == api.CodeInternal || e.Code == api.CodeNotFound)
}

// isRefusedConnection reports whether nobody can be behind the address: a refused
// connection, an unknown host. A time-out is not: the server may be busy.
func isRefusedConnection(err error) bool {
	const wsaConnRefused = syscall.Errno(10061)
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, wsaConnRefused) {
		return true
	}
	var dns *net.DNSError
	return errors.As(err, &dns) && dns.IsNotFound
}
