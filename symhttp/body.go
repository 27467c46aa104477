package symhttp

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// chunkBytes is how much of a body has to arrive within Config.ChunkTimeout.
const chunkBytes = 64 << 10

// chunked is the length that fasthttp reports for a body with Transfer-Encoding. Proxies may send any body in this way.
const chunked = -1

// Receive passes a body of size bytes to read, and returns the result. If Config.MaxUploads are running, it waits for one of them
// to finish. It rejects the request if that takes too long, or if the server is stopping. what names the body in that error.
func Receive[T any](rq *Request, what string, size int64, read func(body io.Reader) (T, error)) (answer T, err error) {
	s := rq.Server
	acquired := s.uploads.acquire(s.waits)
	_ = rq.SetReadDeadline(time.Now().Add(s.cfg.ReadTimeout)) // the wait does not count against the client; fails only if it is gone
	if !acquired {
		return answer, errmsg.New(catalog.ErrUnavailable, remedy.Say("try again later"),
			"%s: this node is busy with %d other uploads", what, s.cfg.MaxUploads)
	}
	defer s.uploads.release()
	return ReceiveUnlimited(rq, size, read)
}

// ReceiveUnlimited is Receive for a read that has its own limit and may wait. It does not count for Config.MaxUploads, so that
// waiting requests do not block pushes. A size of -1 means that the size is unknown.
func ReceiveUnlimited[T any](rq *Request, size int64, read func(body io.Reader) (T, error)) (T, error) {
	s := rq.Server
	b := newUploadBody(rq.RequestCtx, size, s.cfg.ChunkTimeout)
	s.metrics.uploadBegins()
	answer, err := read(b)
	s.metrics.uploadEnds(b.close())
	return answer, err
}

// maxDrain bounds Drain in bytes.
const maxDrain = 4 << 30

// Drain discards the rest of a refused body, until the read deadline of the request. Otherwise a client that is still sending would
// report a broken connection instead of the answer.
func Drain(rc *fasthttp.RequestCtx) {
	_, isInside := rc.Conn().(insideConn) // it has no deadline, so Server.page drains the request of the browser instead
	if body := rc.RequestBodyStream(); body != nil && !isInside && int64(rc.Request.Header.ContentLength()) <= maxDrain {
		_, _ = io.CopyN(io.Discard, body, maxDrain) // after an error the server closes the connection
	}
}

// drainLate is Drain with a new deadline, because a busy node may have waited longer than the first one.
func (s *Server) drainLate(rc *fasthttp.RequestCtx) {
	if rc.Request.IsBodyStream() && rc.SetReadDeadline(time.Now().Add(s.cfg.ReadTimeout)) == nil {
		Drain(rc)
	}
}

// Draining returns a handler for clients that send the whole body before they read the answer, as Python does. If the server or h
// refuses a request, the server discards the rest of the body.
func Draining(h Handler) Handler {
	h.drains = true
	return h
}

// uploadBody reads exactly the announced bytes of a request, or all if none are announced, and moves the read
// deadline as they come. It ends with its handler: later reads fail without
// touching the request.
type uploadBody struct {
	timeout time.Duration

	mu    sync.Mutex // held while reading: close waits for a read in flight
	rc    *fasthttp.RequestCtx
	r     io.Reader
	size  int64 // -1: unknown
	read  int64
	fresh int64         // bytes of the present chunk that were read
	left  time.Duration // how long the client may take for the rest of the chunk. The time between two reads does not count
}

var errBodyClosed = errors.New("cannot read the body after the request has ended")

func newUploadBody(rc *fasthttp.RequestCtx, size int64, timeout time.Duration) *uploadBody {
	b := &uploadBody{timeout: timeout, rc: rc, r: rc.RequestBodyStream(), size: size, fresh: chunkBytes}
	if b.r == nil {
		b.r = strings.NewReader("")
	}
	return b
}

// Read implements io.Reader. A body that ends early is io.ErrUnexpectedEOF.
func (b *uploadBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.rc == nil:
		return 0, errBodyClosed
	case b.read == b.size:
		return 0, io.EOF
	case b.fresh >= chunkBytes:
		b.fresh, b.left = 0, b.timeout
	}
	begun := time.Now()
	if err := b.rc.SetReadDeadline(begun.Add(b.left)); err != nil {
		return 0, err
	}
	defer func() { b.left -= time.Since(begun) }()
	if b.size >= 0 {
		p = p[:min(int64(len(p)), b.size-b.read)]
	}
	n, err := b.r.Read(p)
	b.read += int64(n)
	b.fresh += int64(n)
	if b.size < 0 {
		return n, err
	}
	if errors.Is(err, io.EOF) {
		if err = nil; b.read < b.size {
			err = fmt.Errorf("the request body was truncated after %d of %d bytes: %w", b.read, b.size, io.ErrUnexpectedEOF)
		}
	}
	return n, err
}

// close returns how many bytes were read.
func (b *uploadBody) close() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rc, b.r = nil, nil
	return b.read
}
