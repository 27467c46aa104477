package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/symid"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/sys/watchdog"
	"symkeep/ops"
)

const (
	// A node lets this client wait 15 seconds for an upstream. If the fetch still runs then, the node redirects
	// and continues. So an answer without a file is not final if it took this long.
	lateAnswer = 12 * time.Second

	stallLimit = time.Minute            // without a byte from the server
	firstPause = 500 * time.Millisecond // after a failure; it doubles
	maxRetries = 4                      // their pauses outlast the election of a leader

	headStart    = 300 * time.Millisecond  // see choose
	silenceLimit = 1500 * time.Millisecond // see watch
)

// A source requests files from the servers, and retries after failures. It is safe for concurrent use.
type source struct {
	clients  []*api.Client
	patience time.Duration // for one download from an upstream; 0 for no limit
	progress *progress
	header   http.Header // added to every request for a file; may be nil

	interactive bool // a debugger is waiting, so an unreachable server must be noticed within seconds

	current  atomic.Int32 // index of the client that is asked first
	checking atomic.Bool  // a call of watch is pinging the servers

	// The servers get no request until a file is missing or stripped, so that a second run needs no network.
	first    sync.Once
	firstErr error

	down atomic.Pointer[error] // why no server answers; the rest of the run uses only the files of the folder
}

func newSource(clients []*api.Client, patience time.Duration, p *progress) *source {
	return &source{clients: clients, patience: patience, progress: p}
}

// offlineSource returns a source that sends no requests, so that only the files of the folder are used.
func offlineSource(why error, p *progress) *source {
	if fatal, ok := errors.AsType[*fatalError](why); ok {
		why = fatal.error
	}
	s := &source{progress: p}
	s.first.Do(func() { s.down.Store(&why) })
	return s
}

// find returns the files that are served for a key or id. It returns none if the token is only for debuggers.
func (s *source) find(ctx context.Context, query string) ([]api.FoundFile, error) {
	if err := s.ready(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, ops.AnswerTimeout)
	defer cancel()
	answer, err := s.clients[s.current.Load()].Find(ctx, api.FindQuery{Q: query})
	if errors.Is(err, api.ErrRefused) {
		return nil, nil
	}
	return slices.DeleteFunc(answer.Found, func(f api.FoundFile) bool { return !f.Served }), err
}

// packageOf returns the package that serves a key, with all its files. It returns no files if find returns none.
func (s *source) packageOf(ctx context.Context, k symid.Key) (catalog.PackageID, []catalog.File, error) {
	served, err := s.find(ctx, k.Query())
	if len(served) == 0 {
		return "", nil, err
	}
	id := served[0].Candidate.Package
	files, err := listFiles(func(after int) (api.FilesPage, error) {
		ctx, cancel := context.WithTimeout(ctx, ops.AnswerTimeout)
		defer cancel()
		return s.clients[s.current.Load()].Files(ctx, id, after)
	})
	return id, files, err
}

// pushedNames returns the names under which the debug file and the image with a build id were pushed.
func (s *source) pushedNames(ctx context.Context, id symid.BuildID) (names []string, err error) {
	for _, artifact := range []symid.Artifact{symid.Executable, symid.Debuginfo} {
		err := s.ask(ctx, call{method: http.MethodHead, route: route(symid.BuildIDKey(id, artifact, "")), read: func(resp *http.Response, _ io.Reader) error {
			if name := symid.BaseName(resp.Header.Get("X-Debuginfod-File")); name != "" {
				names = append(names, name)
			}
			return nil
		}})
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return names, err
		}
	}
	return names, nil
}

// A call is a request, and the function that reads a successful answer.
type call struct {
	method string
	route  string // not escaped
	read   func(resp *http.Response, body io.Reader) error

	// Only a download has these: see transfer.
	header   func(last error) http.Header
	advanced func() bool
}

// ready connects at its first call, and returns an error if no server answers.
func (s *source) ready(ctx context.Context) error {
	s.first.Do(func() { s.firstErr = s.connect(ctx) })
	return cmp.Or(s.firstErr, s.unavailable())
}

// ask repeats a call until the result is final. A try that brings new bytes does not count as a failure.
func (s *source) ask(ctx context.Context, c call) (err error) {
	for begun, retries := time.Now(), 0; ; {
		if err := s.ready(ctx); err != nil {
			return err
		}
		header := http.Header{}
		maps.Copy(header, s.header)
		if c.header != nil {
			maps.Copy(header, c.header(err))
		}
		var late bool
		at := s.current.Load()
		late, err = s.try(ctx, at, c, header)
		switch {
		case err == nil, errors.As(err, new(*fatalError)):
			return err
		case ctx.Err() != nil:
			return &fatalError{ctx.Err()}
		case errors.Is(err, api.ErrEmbedsSource): // other files need no token
			return err
		case errors.Is(err, api.ErrRefused):
			return &fatalError{err}
		case late && s.patience > 0 && time.Since(begun) >= s.patience:
			return errmsg.Errorf(catalog.ErrUnavailable, "the server is still waiting for an upstream after %s", render.Duration(s.patience))
		case late:
			defer s.progress.await(c.route)()
			continue
		case errors.Is(err, catalog.ErrNotFound), errors.Is(err, catalog.ErrConflict): // a conflict means a deleted package
			return err
		case s.unavailable() != nil:
			return s.unavailable()
		case c.advanced != nil && c.advanced():
			retries = 0
		case retries == maxRetries:
			return cmp.Or(s.connect(ctx), err)
		}
		if s.current.Load() == at { // otherwise another call has changed the server
			_ = s.choose(ctx, int(at)+1, len(s.clients)-1) // if no other server answers, the same one gets the retry
		}
		sleep.For(ctx, firstPause<<retries) // after an interrupt, the next try fails at once
		retries++
	}
}

// unavailable returns the reason why the source has stopped sending requests, or nil.
func (s *source) unavailable() error {
	if err := s.down.Load(); err != nil {
		return *err
	}
	return nil
}

// connect selects a server that answers. If there is none, it returns an error and stops all further requests.
func (s *source) connect(ctx context.Context) error {
	err := s.choose(ctx, 0, len(s.clients))
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil || !ops.IsTemporary(err):
		return &fatalError{err}
	}
	s.down.Store(&err)
	return err
}

// choose pings count servers, and selects the first to respond that is a node and accepts this client. No other server gets a request
// for a file, because its 404 would look like a miss. Each server has a head start over the next one.
func (s *source) choose(ctx context.Context, from, count int) error {
	type response struct {
		n   int
		err error
	}
	var pinging sync.WaitGroup
	defer pinging.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	responses, errs := make(chan response, count), make([]error, count)
	for next, failed := 0, 0; failed < count; {
		if n := next; n < count {
			pinging.Go(func() { responses <- response{n, s.ping(ctx, s.clients[(from+n)%len(s.clients)])} })
			next++
		}
		select {
		case <-time.After(headStart):
		case r := <-responses:
			if r.err == nil {
				s.current.Store(int32((from + r.n) % len(s.clients)))
				return nil
			}
			errs[r.n] = r.err
			failed++
		}
	}
	return api.JoinErrors(errs)
}

func (s *source) ping(ctx context.Context, c *api.Client) error {
	ctx, cancel := context.WithTimeout(ctx, s.answerLimit())
	defer cancel()
	err := c.Ping(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		return api.Unreachable(fmt.Errorf("%s: no response for %s", c.Base(), s.answerLimit()))
	}
	return err
}

// answerLimit is the timeout of a request that doesn't download a file.
func (s *source) answerLimit() time.Duration {
	if s.interactive {
		return probeTimeout
	}
	return ops.AnswerTimeout
}

var errSilent = errmsg.Errorf(catalog.ErrUnavailable, "the server has stopped responding")

// watch returns true as soon as the server of a running request has stopped responding, and false when ctx ends. A request alone cannot
// tell that from a slow upstream.
func (s *source) watch(ctx context.Context, server int32) (silent bool) {
	for {
		before := s.progress.received.Load()
		isQuiet := func() bool { return ctx.Err() == nil && s.progress.received.Load() == before }
		if !sleep.For(ctx, silenceLimit) {
			return false
		}
		if isQuiet() && s.checking.CompareAndSwap(false, true) {
			if err := s.choose(ctx, int(s.current.Load()), len(s.clients)); ops.IsTemporary(err) && isQuiet() {
				s.down.Store(&err)
			}
			s.checking.Store(false)
		}
		if s.unavailable() != nil || s.current.Load() != server && isQuiet() {
			return true
		}
	}
}

// try sends one request. late reports that the server has probably given up waiting for an upstream.
func (s *source) try(ctx context.Context, server int32, c call, header http.Header) (late bool, err error) {
	client := s.clients[server]
	var watching sync.WaitGroup
	defer watching.Wait()
	watched, abandon := context.WithCancelCause(ctx)
	defer abandon(nil)
	if s.interactive {
		watching.Go(func() {
			if s.watch(watched, server) {
				abandon(errSilent)
			}
		})
	}
	ctx, dog := watchdog.Start(watched, stallLimit)
	defer dog.Stop()
	begun := time.Now()
	resp, err := client.Symbol(ctx, c.method, c.route, header)
	if err == nil {
		defer resp.Body.Close()
		err = c.read(resp, dog.Reader(resp.Body, stallLimit, func(n int) { s.progress.received.Add(int64(n)) }))
	}
	if err != nil && errors.Is(context.Cause(watched), errSilent) {
		return false, fmt.Errorf("%s: %w", client.Base(), errSilent)
	}
	if errors.Is(dog.Explain(err), watchdog.ErrStalled) {
		return false, errmsg.Errorf(catalog.ErrUnavailable, "%s: no data for %s", client.Base(), render.Duration(stallLimit))
	}
	return resp == nil && time.Since(begun) >= lateAnswer, err
}
