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

// typicalCompressionRatio estimates a symbol file's size divided by its compressed size.
const typicalCompressionRatio = 4

// errSmallerParts ends an attempt whose parts were too large for a proxy.
var errSmallerParts = errors.New("the parts are too large")

// A partServer is a Server that can send a blob in parts. *api.Client is one.
type partServer interface {
	Server
	FindParts(ctx context.Context, p blob.Part) (blob.Progress, error)
	SendPart(ctx context.Context, p blob.Part, body api.PartBody) (blob.Progress, error)
}

func cannotSendParts(s Server) bool {
	_, ok := s.(partServer)
	return !ok
}

// A partSender holds the limits that are shared by all uploads in a push.
type partSender struct {
	*push
	window      *window
	compressors chan struct{} // semaphore for the groups being read or compressed
	limit       *partLimit
}

// uploadInParts compresses and uploads files in a single pass. It works on Config.Uploads large files at a time, or on enough small files to
// fill the window.
func (p *push) uploadInParts(ctx context.Context, files []*File) error {
	w := newWindow(p.cfg.Uploads, p.roundTrip)
	sender := &partSender{push: p, window: w, limit: newPartLimit(), compressors: make(chan struct{}, min(runtime.GOMAXPROCS(0), maxCompressors))}
	room := semaphore.NewWeighted(w.maxSize)
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(w.maxRunning)
	for _, f := range files {
		weight := min(max(f.Size/typicalCompressionRatio, minWeight), w.maxSize/int64(p.cfg.Uploads))
		if err := room.Acquire(gctx, weight); err != nil {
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
	file       *File
	encoding   blob.Encoding
	retrying   bool // an earlier attempt has failed
	rejections int  // how often a node has rejected the data as corrupt
}

// attempt sends the file through one server. If the node rejects the data although the file has not changed, another push may have
// contributed corrupt parts, so attempt starts over. After a second rejection it sends the file uncompressed.
func (u *partUpload) attempt(ctx context.Context, s Server) error {
	for {
		err := u.send(ctx, s.(partServer))
		u.retrying = true
		if errors.Is(err, errSmallerParts) {
			continue
		}
		if !errors.Is(err, catalog.ErrInvalid) {
			return err
		}
		if err := verifyUnchanged(ctx, u.file); err != nil {
			return err
		}
		u.rejections++
		if u.rejections == 1 {
			continue
		}
		if u.encoding == blob.Raw {
			return err
		}
		u.encoding = blob.Raw
		u.report.Report(Event{Event: EventSentRaw, Path: u.file.Path, Server: s.Base(), Message: err.Error()})
	}
}

// verifyUnchanged hashes a file again, and returns an error if it has changed since the scan.
func verifyUnchanged(ctx context.Context, f *File) error {
	b, err := openBody(ctx, f, f.Size, func(int64) {})
	if err != nil {
		return err
	}
	return b.Close()
}

// send sends the bytes that no node has yet. A file that fits into one part needs only one request.
func (u *partUpload) send(ctx context.Context, s partServer) error {
	start := blob.Part{Package: u.id, Digest: u.file.SHA256, Encoding: u.encoding}
	if u.retrying || cab.MaxPacked(u.file.Size) > u.limit.current() {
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

// A pipeline is one attempt to send the rest of a file. It sends several parts at a time, and handles their responses in order.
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
	requests := make(chan *partRequest, p.window.maxRunning)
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

// await waits for the response to the oldest part, and retries the request if that may help. Some proxies silently drop a body
// that is too large, so parts also become smaller if their connections keep breaking while other requests succeed.
func (p *pipeline) await(ctx context.Context, r *partRequest) error {
	<-r.done
	if r.err == nil {
		return nil
	}
	retryable := !isFinal(r.err) && !isTooLarge(r.err) && !errors.Is(r.err, watchdog.ErrStalled)
	if retryable {
		first := r.err
		r.stored, r.err = p.put(ctx, r)
		if errors.Is(r.err, errLost) {
			return first // the first error has the cause, such as a full disk
		}
	}
	size := int64(len(r.body))
	if size <= minPartLimit {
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
	var response *api.Error
	return errors.As(err, &response) && response.Status == http.StatusRequestEntityTooLarge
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
		timeout := stallTimeout
		if pos == size { // any part may be the one that completes the blob
			timeout += time.Duration(p.file.Size/settleRate) * time.Second
		}
		dog.Reset(min(timeout, p.cfg.Timeout))
	}}
	accepted := p.accepted.Load()
	target := p.start
	target.Offset = r.from
	progress, err := p.server.SendPart(rctx, target, api.PartBody{Reader: body, Size: size, Expect: r.err != nil})
	err = dog.Explain(err)
	switch {
	case errors.Is(err, watchdog.ErrStalled):
		return false, fmt.Errorf("%s: %w: %w", p.server.Base(), err, catalog.ErrUnavailable)
	case err == nil && progress.Offset < accepted:
		return false, p.lostError()
	}
	return progress.Stored, err
}

// errLost means that a node no longer has parts that it had accepted, for example after a restart.
var errLost = fmt.Errorf("the node has lost earlier parts: %w", catalog.ErrUnavailable)

func (p *pipeline) lostError() error {
	return fmt.Errorf("%s: %s: %w", p.server.Base(), p.file.Path, errLost)
}
