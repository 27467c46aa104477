package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/api"
	blob "symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/watchdog"
)

// partTimeout ends a request that makes no progress. It outlasts the queue of a busy node. Probes detect a frozen node much sooner.
const partTimeout = blob.MaxQueueWait + 10*time.Second

// settleRate is how many bytes per second a node must at least sync and copy to other members, once it has the last part of a file.
const settleRate = 8 << 20

// A pipeline is one attempt to send the rest of a file. It sends several parts at a time, and handles their responses in order.
type pipeline struct {
	*partUpload
	server   Server
	start    blob.Part
	accepted atomic.Int64 // the node has accepted all parts before this offset
}

// A partRequest is a part that was sent. The other fields are valid when done is closed.
type partRequest struct {
	part
	done     chan struct{}
	progress blob.Progress
	err      error
}

// run uploads the file from p.start.Offset in concurrent parts, and handles the responses in order. It returns nil once the server has
// stored the file, and errOtherSender if the caller should wait for another client that is uploading it.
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
				r.progress, r.err = p.put(ctx, r)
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
		if r.progress.Contended {
			p.contention.observe(p.file)
		}
		if r.progress.Stored {
			p.reportSent(p.file, p.file.Size)
			return nil
		}
		p.accepted.Store(r.to)
		p.reportSent(p.file, r.to)
		if r.progress.OtherSender && !p.waitedTooLong {
			return errOtherSender
		}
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
		r.progress, r.err = p.put(ctx, r)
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
		r.progress, r.err = p.put(ctx, r) // the link may have come back only now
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

// put sends one part.
func (p *pipeline) put(ctx context.Context, r *partRequest) (progress blob.Progress, err error) {
	accepted := p.accepted.Load()
	target := p.start
	target.Offset = r.from
	settle := time.Duration(p.file.Size/settleRate) * time.Second // any part may be the one that completes the blob
	err = p.sendBody(ctx, p.server, r.body, settle, func(ctx context.Context, body api.PartBody) (err error) {
		body.Expect = r.err != nil
		progress, err = p.server.SendPart(ctx, target, body)
		return err
	})
	if err == nil && progress.Offset < accepted {
		return progress, p.lostError()
	}
	return progress, err
}

// sendBody runs a request that uploads content, and cancels it if it stalls. After the last byte, the server gets settle as extra time.
func (p *push) sendBody(ctx context.Context, s Server, content []byte, settle time.Duration, request func(context.Context, api.PartBody) error) error {
	ctx, dog := watchdog.Start(ctx, min(partTimeout, p.cfg.Timeout))
	defer dog.Stop()
	size := int64(len(content))
	body := &progressReader{r: bytes.NewReader(content), moved: func(pos int64) {
		p.servers.moves(s)
		timeout := partTimeout
		if pos == size {
			timeout += settle
		}
		dog.Reset(min(timeout, p.cfg.Timeout))
	}}
	err := dog.Explain(request(ctx, api.PartBody{Reader: body, Size: size}))
	if errors.Is(err, watchdog.ErrStalled) {
		return errmsg.Errorf(catalog.ErrUnavailable, "%s: %w", s.Base(), err)
	}
	return err
}

// A progressReader calls moved with its position after each read.
type progressReader struct {
	r     io.Reader
	pos   int64
	moved func(pos int64)
}

// Read implements io.Reader.
func (r *progressReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	if n > 0 {
		r.pos += int64(n)
		r.moved(r.pos)
	}
	return n, err
}

// errLost means that a node no longer has parts that it had accepted, for example after a restart.
var errLost = errmsg.Errorf(catalog.ErrUnavailable, "the node has lost earlier parts")

// lostError wraps errLost with the server's address and the file's path.
func (p *pipeline) lostError() error {
	return fmt.Errorf("%s: %s: %w", p.server.Base(), p.file.Path, errLost)
}
