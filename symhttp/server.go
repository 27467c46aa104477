package symhttp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/symhttp/conns"
	"symkeep/symhttp/gate"
)

// Self describes the node that answers. Both results may change while the server runs.
type Self interface {
	// ClusterID is empty before the node has a cluster.
	ClusterID() catalog.ClusterID
	// AppliedIndex is the log index that local reads reflect.
	AppliedIndex() uint64
}

// A Server answers on one listener. Create it with NewPublic, NewPeer or NewLocal, mount its groups, and then call Run once.
type Server struct {
	cfg   Config
	log   *slog.Logger
	self  Self
	http  fasthttp.Server
	conns *conns.Conns

	routes    []mountedRoute
	public    *public // nil: this is not the public server
	forPeers  bool    // all clients are members of the cluster
	uploads   uploadSlots
	expensive chan struct{} // the lock of OneAtATime; a mutex would stop virtual time in tests
	metrics   *metrics

	// base ends when running requests are cut, waits when a drain begins: a
	// client that waits for news can ask another node.
	base, waits       context.Context
	cutBase, endWaits context.CancelFunc

	probed atomic.Int64 // when somebody last asked for readiness, Unix nanoseconds
	active atomic.Bool  // see TakeActivity
}

// NewPeer returns a server for connections that the peer port has accepted. It checks no tokens. The connections must be bare
// *net.TCPConn for sendfile to work.
func NewPeer(cfg Config, log *slog.Logger, self Self) (*Server, error) {
	s, err := newServer(cfg, log, self)
	if err != nil {
		return nil, err
	}
	s.forPeers = true
	s.handle(func(rc *fasthttp.RequestCtx) { s.serve(rc, RawPath(rc)) })
	return s, nil
}

// NewLocal returns the server for the owner of the node's data directory. The owner needs no token to operate
// the cluster, and so can create the first token or replace a lost one.
func NewLocal(cfg Config, log *slog.Logger, self Self) (*Server, error) {
	s, err := newServer(cfg, log, self)
	if err != nil {
		return nil, err
	}
	s.handle(func(rc *fasthttp.RequestCtx) {
		client := api.ParseClientInfo(string(rc.Request.Header.Peek(api.HeaderClient)))
		gate.SetCaller(rc, &access.Caller{OwnsDataDir: true, Origin: catalog.Origin{
			User: cmp.Or(client.User, "owner of the data directory"), Host: cmp.Or(client.Host, cfg.Node),
		}})
		s.serve(rc, RawPath(rc))
	})
	return s, nil
}

// newServer prepares everything but the routes. TCP keep-alive is left to the
// listener, which has it on by default: where fasthttp cannot set it on a
// connection just gone, it stops serving.
func newServer(cfg Config, log *slog.Logger, self Self) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if log == nil || self == nil {
		return nil, errors.New("http server: a logger and a node are required")
	}
	s := &Server{cfg: cfg, log: log, self: self, expensive: make(chan struct{}, 1), conns: conns.New(conns.Config{
		MaxOpen: cfg.MaxConns, Read: cfg.ReadTimeout, Write: cfg.WriteTimeout, Idle: cfg.IdleTimeout, Handshake: cfg.HandshakeTimeout,
		Stall: cmp.Or(cfg.StallTimeout, defaultStallTimeout), Pace: cfg.Pace(),
	})}
	s.uploads, s.metrics = newUploadSlots(cfg), newMetrics()
	s.base, s.cutBase = context.WithCancel(context.Background())
	s.waits, s.endWaits = context.WithCancel(s.base)
	s.http = fasthttp.Server{
		Name:                         "symkeep",
		ErrorHandler:                 s.malformed,
		ConnState:                    s.conns.Changed,
		Logger:                       serverLog{log},
		Concurrency:                  2 * cfg.MaxConns, // conns holds the limit: fasthttp's own answer over it is a 503
		ReadBufferSize:               headerBytes,
		WriteBufferSize:              18 << 10, // the head of an answer and 16 KiB
		MaxRequestBodySize:           1,        // bodies stream from the first byte; handlers count them
		StreamRequestBody:            true,
		DisablePreParseMultipartForm: true,
		NoDefaultContentType:         true,
		CloseOnShutdown:              true,
		LazyRequestTime:              true, // nobody asks for it
	}
	return s, nil
}

// admit returns why the node cannot serve a client yet.
func (s *Server) admit() error {
	if s.forPeers || s.cfg.Admit == nil {
		return nil
	}
	return s.cfg.Admit(s.waits)
}

// Config returns the configuration of the server.
func (s *Server) Config() Config { return s.cfg }

// Context returns the parent of all contexts of requests. It ends when a stopping server cuts the requests that still run.
func (s *Server) Context() context.Context { return s.base }

// Log returns the logger of the server.
func (s *Server) Log() *slog.Logger { return s.log }

// Run serves connections of ln, which it closes, until ctx ends or ln fails. At a
// requested stop it first fails readiness and goes on serving for
// Config.NoticeTime if somebody balances load by it, ending each connection with
// the answer under way. Then running requests go on for up to Config.DrainTimeout
// and are cut. A requested stop returns nil. No request or connection is left
// behind.
func (s *Server) Run(ctx context.Context, ln net.Listener) error {
	defer s.cutBase()
	if s.public != nil && s.public.debuggers == nil {
		return errors.Join(errors.New("http server: a debugger handler is required"), ln.Close())
	}
	limited := s.conns.Limit(ln)
	g, workCtx := errgroup.WithContext(s.base)
	g.Go(func() error { return s.conns.Watch(workCtx) })
	served := make(chan error, 1)
	g.Go(func() error {
		err := s.http.Serve(limited)
		served <- err
		return err
	})
	var err error
	select {
	case <-ctx.Done():
		err = s.giveNotice(workCtx, served)
	case <-workCtx.Done():
	case err = <-served:
	}
	s.drain()
	ln.Close() // a stop that came before Serve has not: it would accept forever
	s.cutBase()
	if gerr := g.Wait(); gerr != nil && !errors.Is(gerr, context.Canceled) {
		err = gerr
	}
	s.conns.CloseAll()
	if err != nil {
		return fmt.Errorf("http server on %s: %w", ln.Addr(), err)
	}
	return nil
}

// probeMemory is how long a load balancer counts after its last question.
const probeMemory = 30 * time.Second

// giveNotice goes on serving until those who ask for readiness have had time to
// send their requests elsewhere: a listener that closes before leaves connections
// in its queue that were accepted and never answered.
func (s *Server) giveNotice(work context.Context, served <-chan error) error {
	s.endWaits()
	if time.Since(time.Unix(0, s.probed.Load())) > probeMemory {
		return nil
	}
	notice := time.NewTimer(s.cfg.NoticeTime)
	defer notice.Stop()
	select {
	case <-notice.C:
		return nil
	case <-work.Done():
		return nil
	case err := <-served:
		return err
	}
}

// drain waits until the running requests have ended, but at most for Config.DrainTimeout.
func (s *Server) drain() {
	s.endWaits()
	s.conns.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), s.cfg.DrainTimeout)
	defer cancel()
	if err := s.http.ShutdownWithContext(ctx); err != nil {
		s.log.Warn("aborted requests that were still running at the shutdown timeout", "conns", s.conns.Count())
	}
}

// handle sets the handler. A panic in it costs one request. Once a stop has begun,
// each answer ends its connection. Answers carry header
// names as their specifications spell them, ETag and X-DEBUGINFOD-SIZE: some
// scripts compare letter by letter.
func (s *Server) handle(f fasthttp.RequestHandler) {
	s.http.Handler = func(rc *fasthttp.RequestCtx) {
		s.conns.BeforeHandler(rc)
		rc.Response.Header.DisableNormalizing()
		defer func() {
			if r := recover(); r != nil {
				s.panicked(rc, r)
			}
			if s.waits.Err() != nil {
				rc.SetConnectionClose()
			}
			s.conns.AfterHandler(rc)
		}()
		f(rc)
		if needsUnchunked(rc) {
			sendUnchunked(rc)
		}
	}
}

// serverLog gives fasthttp's own complaints, all about single connections, the
// level they deserve.
type serverLog struct{ log *slog.Logger }

// Printf implements fasthttp.Logger.
func (l serverLog) Printf(format string, args ...any) {
	l.log.Debug("http connection", "err", access.Redact(fmt.Sprintf(format, args...))) // it may quote a request
}
