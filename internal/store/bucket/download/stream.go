// Package download downloads the objects of blobs. A Stream finds a route to the bucket, which may lead through a peer. Objects lets
// all readers on a node share one download. The callers verify the bytes.
package download

import (
	"bufio"
	"context"
	"errors"
	"io"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
)

// nextRouteDelay is how long a route may take to respond before the next one is tried in parallel, so that debuggers don't time
// out.
const nextRouteDelay = 3 * time.Second

// A Source says how a node reaches the object of a blob.
type Source struct {
	Row    catalog.Blob
	Self   catalog.NodeID          // the direct route
	Routes func() []catalog.NodeID // in the order to try, including Self
	// Request sends the request of one route. Its caller closes the body, and ends ctx.
	Request func(ctx context.Context, route catalog.NodeID, offset int64) (io.ReadCloser, error)
	Note    func(error) // gets the results of the direct route
}

// PeerMayHelp reports whether an error of the bucket may depend on the credentials or the network of this node.
func PeerMayHelp(err error) bool {
	return errors.Is(err, bucket.ErrRefused) || errors.Is(err, bucket.ErrUnavailable)
}

// A Stream reads an object from an offset on, unverified, from the bucket or through a peer. The first read connects.
// It is for one goroutine.
type Stream struct {
	src    Source
	ctx    context.Context
	offset int64

	body io.Reader // nil if there is no connection
	end  func()    // closes the connection
}

// Stream returns a stream that works until ctx ends. The caller closes it.
func (src Source) Stream(ctx context.Context, offset int64) *Stream {
	return &Stream{src: src, ctx: ctx, offset: offset}
}

// Read implements io.Reader. If a connection breaks after some bytes, it connects again, perhaps on another route.
func (s *Stream) Read(p []byte) (n int, err error) {
	if s.offset >= s.src.Row.Packed.Size {
		return 0, io.EOF
	}
	if s.body != nil {
		n, err = io.ReadAtLeast(s.body, p, min(1, len(p)))
	}
	if s.body == nil || err != nil {
		s.Close()
		err = s.connect()
		if err == nil {
			n, err = s.body.Read(p)
		}
	}
	s.offset += int64(n)
	return n, err
}

// Close releases the connection.
func (s *Stream) Close() {
	if s.body != nil {
		s.end()
		s.body = nil
	}
}

// connect tries the routes in order and keeps the first one that delivers a byte. If a route does not respond, as behind a
// firewall, the next one starts in parallel. If all fail, it returns the error of the direct route.
func (s *Stream) connect() error {
	routes, results := s.src.Routes(), make(chan routeResult)
	racing, stop := context.WithCancel(s.ctx)
	defer stop()
	var own error
	for waiting := 0; waiting+len(routes) > 0; {
		if len(routes) > 0 {
			if routes[0] == s.src.Self {
				own = errSilentBucket // until it responds
			}
			go s.try(racing, routes[0], s.offset, results)
			routes = routes[1:]
			waiting++
		}
		select {
		case <-s.ctx.Done():
			return s.ctx.Err()
		case <-time.After(nextRouteDelay):
		case a := <-results:
			waiting--
			direct := a.route == s.src.Self
			if direct {
				own = a.err
			}
			onlyPeerSucceeded := a.err == nil && own != nil
			if direct || onlyPeerSucceeded {
				s.src.Note(own)
			}
			isFinal := a.err == nil || (direct && !PeerMayHelp(a.err))
			if isFinal {
				s.body, s.end = a.body, a.end
				if a.err == nil && !a.keep() {
					return s.ctx.Err()
				}
				return a.err
			}
		}
	}
	return own
}

var errSilentBucket = errmsg.New(bucket.ErrUnavailable, remedy.Say("check the firewall"),
	"no response within %s, although another node can reach the bucket", nextRouteDelay)

// A routeResult is an error, or a connection whose first byte has arrived.
type routeResult struct {
	route catalog.NodeID
	err   error
	body  io.Reader
	keep  func() bool // lets the connection outlive the race
	end   func()
}

// try connects through one route, waits for the first byte, and sends the result. If the race has already ended, it closes the
// connection instead.
func (s *Stream) try(racing context.Context, route catalog.NodeID, offset int64, results chan<- routeResult) {
	ctx, cancel := context.WithCancel(s.ctx)
	a := routeResult{route: route, keep: context.AfterFunc(racing, cancel), end: cancel}
	body, err := s.src.Request(ctx, route, offset)
	a.err = err
	if err == nil {
		a.end = func() {
			body.Close()
			cancel()
		}
		buffered := bufio.NewReader(body)
		_, a.err = buffered.Peek(1)
		if a.err == nil {
			a.body = buffered
		}
	}
	select {
	case results <- a:
		if a.err == nil {
			return
		}
	case <-racing.Done():
	}
	a.end()
}
