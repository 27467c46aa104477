package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"symkeep/internal/api"
	blob "symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/watchdog"
)

// usualRatio is about the raw size of a symbol file divided by its packed size.
const usualRatio = 4

// errSmallerParts ends an attempt whose parts were too large for a proxy.
var errSmallerParts = errors.New("the parts are too large")

// A partServer is a Server that can send a blob in parts. *api.Client is one.
type partServer interface {
	Server
	FindParts(ctx context.Context, p blob.Part) (blob.Progress, error)
	SendPart(ctx context.Context, p blob.Part, body api.PartBody) (blob.Progress, error)
}

func lacksParts(s Server) bool {
	_, ok := s.(partServer)
	return !ok
}

// A partSender has the limits that the uploads of a push share.
type partSender struct {
	*push
	window  *window
	packers chan struct{} // one element for each group that is read or packed
	limit   *partLimit
}

// uploadInParts sends files while it packs them. It works on Config.Uploads large files at a time, or on enough small files to
// fill the window.
func (p *push) uploadInParts(ctx context.Context, files []*File) error {
	w := newWindow(p.cfg.Uploads, p.roundTrip)
	sender := &partSender{push: p, window: w, limit: newPartLimit(), packers: make(chan struct{}, min(runtime.GOMAXPROCS(0), maxPackers))}
	room := semaphore.NewWeighted(w.most)
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(w.requests)
	for _, f := range files {
		weight := min(max(f.Size/usualRatio, leastWeight), w.most/int64(p.cfg.Uploads))
		if room.Acquire(gctx, weight) != nil {
			break
		}
		u := &partUpload{partSender: sender, file: f, encoding: blob.MSZIP}
		if p.cfg.Raw {
			u.encoding = blob.Raw
		}
		g.Go(func() error {
			defer room.Release(weight)
			return p.retryUpload(gctx, f, u.attempt)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// A partUpload sends one file in parts.
type partUpload struct {
	*partSender
	file     *File
	encoding blob.Encoding
	tried    bool // an earlier attempt has failed
	refusals int  // how often a node has found that the bytes are wrong
}

// attempt sends the file through one server. If the node refuses the bytes although the file has not changed, another push may have
// added wrong parts, so attempt begins again. After a second refusal it sends raw bytes.
func (u *partUpload) attempt(ctx context.Context, s Server) error {
	for {
		err := u.send(ctx, s.(partServer))
		u.tried = true
		if errors.Is(err, errSmallerParts) {
			continue
		}
		if !errors.Is(err, catalog.ErrInvalid) {
			return err
		}
		unchanged, changed := openBody(ctx, u.file, u.file.Size, func(int64) {})
		if changed != nil {
			return changed
		}
		unchanged.Close()
		if u.refusals++; u.refusals == 1 {
			continue
		}
		if u.encoding == blob.Raw {
			return err
		}
		u.encoding = blob.Raw
		u.report.Report(Event{Event: EventSentRaw, Path: u.file.Path, Server: s.Base(), Message: err.Error()})
	}
}

// send sends the bytes that no node has yet. A file that fits into one part needs only one request.
func (u *partUpload) send(ctx context.Context, s partServer) error {
	start := blob.Part{Package: u.id, Digest: u.file.SHA256, Encoding: u.encoding}
	if u.tried || cab.MaxPacked(u.file.Size) > u.limit.current() {
		rctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		found, err := s.FindParts(rctx, start)
		switch {
		case err != nil:
			return late(ctx, rctx, s, err)
		case found.Stored:
			u.reportSent(u.file, u.file.Size)
			return nil
		case found.Offset < 0 || found.Offset >= u.file.Size:
			return fmt.Errorf("%s: the server reported the invalid upload offset %d for the %d-byte file %s: %w", s.Base(), found.Offset, u.file.Size, u.file.Path, catalog.ErrUnavailable)
		}
		start.Node, start.Offset = found.Node, found.Offset
	}
	return (&pipeline{partUpload: u, server: s, start: start}).run(ctx)
}

// A pipeline is one attempt to send the rest of a file. It sends several parts at a time, and handles their answers in order.
type pipeline struct {
	*partUpload
	server   partServer
	start    blob.Part
	accepted atomic.Int64 // the node has accepted all parts before this offset
}

// A partRequest is a part that was sent. The other fields are valid when done is closed.
type partRequest struct {
	part
	done   chan struct{}
	stored bool
	err    error
}

func (p *pipeline) run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	p.accepted.Store(p.start.Offset)
	requests := make(chan *partRequest, p.window.requests)
	var splitErr error
	running.Go(func() {
		defer close(requests)
		splitErr = p.split(ctx, p.start.Offset, func(next part) error {
			release, err := p.window.acquire(ctx, len(next.body))
			if err != nil {
				return err
			}
			r := &partRequest{part: next, done: make(chan struct{})}
			running.Go(func() {
				defer close(r.done)
				r.stored, r.err = p.put(ctx, r)
				release(r.err)
			})
			select {
			case requests <- r:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	})
	for r := range requests {
		if err := p.await(ctx, r); err != nil {
			return err
		}
		p.limit.succeeded(int64(len(r.body)))
		if r.stored {
			p.reportSent(p.file, p.file.Size)
			return nil
		}
		p.accepted.Store(r.to)
		p.reportSent(p.file, r.to)
	}
	if splitErr != nil {
		return splitErr
	}
	return p.lostError()
}

// await waits for the answer to the oldest part, and repeats the request if that may help. Some proxies cut a body that is too
// large without an answer, so parts also become smaller if their connections keep breaking while other requests succeed.
func (p *pipeline) await(ctx context.Context, r *partRequest) error {
	if <-r.done; r.err == nil {
		return nil
	}
	if !isFinal(r.err) && !isTooLarge(r.err) && !errors.Is(r.err, watchdog.ErrStalled) {
		first := r.err
		if r.stored, r.err = p.put(ctx, r); errors.Is(r.err, errLost) {
			return first // it says why, for example that the disk is full
		}
	}
	size := int64(len(r.body))
	if size <= leastPartLimit {
		return r.err
	}
	if isDropped(r.err) {
		if !p.isReachable(ctx) {
			return r.err // the link is down, so the size is not the cause
		}
		r.stored, r.err = p.put(ctx, r) // the link may have come back only now
	}
	switch {
	case isTooLarge(r.err):
		p.limit.rejected(size)
		return errSmallerParts
	case isDropped(r.err), errors.Is(r.err, watchdog.ErrStalled):
		p.limit.dropped(size)
	}
	return r.err
}

func isTooLarge(err error) bool {
	var answer *api.Error
	return errors.As(err, &answer) && answer.Status == http.StatusRequestEntityTooLarge
}

// isDropped reports whether the connection broke before a response arrived.
func isDropped(err error) bool {
	responded := errors.As(err, new(*api.Error)) || errors.Is(err, errLost)
	if responded || isRefusedConnection(err) || errors.Is(err, watchdog.ErrStalled) {
		return false
	}
	return errors.Is(err, catalog.ErrUnavailable)
}

// isReachable reports whether a request without a body succeeds.
func (p *pipeline) isReachable(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, min(requestTimeout, p.cfg.Timeout))
	defer cancel()
	_, err := p.server.FindParts(ctx, p.start)
	return err == nil
}

// put sends one part, and reports whether the cluster has the whole blob now.
func (p *pipeline) put(ctx context.Context, r *partRequest) (stored bool, err error) {
	rctx, dog := watchdog.Start(ctx, min(stallTimeout, p.cfg.Timeout))
	defer dog.Stop()
	size := int64(len(r.body))
	body := &packedBody{r: bytes.NewReader(r.body), moved: func(pos int64) {
		p.servers.moves(p.server)
		patience := stallTimeout
		if pos == size { // any part may be the one that completes the blob
			patience += time.Duration(p.file.Size/settleRate) * time.Second
		}
		dog.Reset(min(patience, p.cfg.Timeout))
	}}
	what, accepted := p.start, p.accepted.Load()
	what.Offset = r.from
	progress, err := p.server.SendPart(rctx, what, api.PartBody{Reader: body, Size: size, Expect: r.err != nil})
	switch err = dog.Explain(err); {
	case errors.Is(err, watchdog.ErrStalled):
		return false, fmt.Errorf("%s: %w: %w", p.server.Base(), err, catalog.ErrUnavailable)
	case err == nil && progress.Offset < accepted:
		return false, p.lostError()
	}
	return progress.Stored, err
}

// errLost says that a node no longer has parts that it had accepted, for example after a restart.
var errLost = fmt.Errorf("the node has lost earlier parts: %w", catalog.ErrUnavailable)

func (p *pipeline) lostError() error {
	return fmt.Errorf("%s: %s: %w", p.server.Base(), p.file.Path, errLost)
}
