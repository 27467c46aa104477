package symhttp

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/symhttp/gate"
)

// insideTransport sends requests of the web interface to the routes of /api/v1 in this process. The context
// of each request must come from gate.Gate.BeginVisit.
type insideTransport struct{ server *Server }

// RoundTrip implements http.RoundTripper.
func (t insideTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Body != nil {
		defer req.Body.Close()
	}
	var rc fasthttp.RequestCtx
	browser, _ := req.Context().Value(browserConnKey{}).(net.Conn)
	rc.Init2(insideConn{browser}, serverLog{t.server.log}, true)
	defer rc.ResetUserValues() // for Request.AfterAnswer
	if !gate.JoinVisit(req.Context(), &rc) {
		return nil, errors.New("internal web UI request has no associated browser request")
	}
	h := &rc.Request.Header
	for name, values := range req.Header {
		for _, value := range values {
			h.Add(name, value)
		}
	}
	h.SetMethod(req.Method)
	h.SetHost(req.URL.Host)
	rc.Request.SetRequestURI(req.URL.RequestURI())
	if req.Body != nil {
		rc.Request.SetBodyStream(req.Body, int(req.ContentLength))
	}
	t.server.serve(&rc, RawPath(&rc))

	resp := &http.Response{
		StatusCode: rc.Response.StatusCode(), Status: http.StatusText(rc.Response.StatusCode()),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, Request: req,
	}
	for name, value := range rc.Response.Header.All() {
		resp.Header.Add(string(name), string(value))
	}
	body := rc.Response.BodyStream()
	if body == nil {
		body = bytes.NewReader(rc.Response.Body())
	}
	resp.Body, resp.ContentLength = io.NopCloser(body), int64(rc.Response.Header.ContentLength())
	return resp, nil
}

// An insideConn is the connection of a request inside the process.
type insideConn struct {
	browser net.Conn // of the page that sends the request; may be nil
}

// browserConnKey is the context key of insideConn.browser.
type browserConnKey struct{}

func (insideConn) Read([]byte) (int, error)         { return 0, io.EOF }
func (insideConn) Write(p []byte) (int, error)      { return len(p), nil }
func (insideConn) Close() error                     { return nil }
func (insideConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (insideConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (insideConn) SetDeadline(time.Time) error      { return nil }
func (insideConn) SetReadDeadline(time.Time) error  { return nil }
func (insideConn) SetWriteDeadline(time.Time) error { return nil }
