package symhttp

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/catalog"
)

// A visit is the request of a browser for a page of the web interface. The page calls /api/v1 with the token
// of the visitor.
type visit struct {
	token   *catalog.Token // nil if the visitor has none
	refused error          // error of the login, for example because the token is not valid
	from    netip.Addr
	private bool // nobody else can read the request on its way
}

type visitKey struct{}

// visit logs a visitor in. If this fails, the error is in the visit.
func (g *gate) visit(rc *fasthttp.RequestCtx) *visit {
	v := &visit{}
	v.from, v.private = g.proxies.client(rc)
	v.token, v.refused = g.login(rc, secretOf(&rc.Request.Header))
	return v
}

// visitOf returns the visit to which a call from the web interface belongs, or nil if the request came from
// the network.
func visitOf(rc *fasthttp.RequestCtx) *visit {
	v, _ := rc.UserValue(visitKey{}).(*visit)
	return v
}

// insideTransport sends requests of the web interface to the routes of /api/v1 in this process. The context
// of each request must contain the visit.
type insideTransport struct{ agents *agents }

// RoundTrip implements http.RoundTripper.
func (t insideTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Body != nil {
		defer req.Body.Close()
	}
	v, ok := req.Context().Value(visitKey{}).(*visit)
	if !ok {
		return nil, errors.New("request of the web UI without a visit")
	}
	var rc fasthttp.RequestCtx
	rc.Init2(insideConn{}, serverLog{t.agents.log}, true)
	rc.SetUserValue(visitKey{}, v)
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
	t.agents.serve(&rc, t.agents.table, rawPath(&rc))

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

// withVisit returns a context for the calls of a visit.
func withVisit(ctx context.Context, v *visit) context.Context {
	return context.WithValue(ctx, visitKey{}, v)
}

// An insideConn is the connection of a request inside the process.
type insideConn struct{}

func (insideConn) Read([]byte) (int, error)         { return 0, io.EOF }
func (insideConn) Write(p []byte) (int, error)      { return len(p), nil }
func (insideConn) Close() error                     { return nil }
func (insideConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (insideConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (insideConn) SetDeadline(time.Time) error      { return nil }
func (insideConn) SetReadDeadline(time.Time) error  { return nil }
func (insideConn) SetWriteDeadline(time.Time) error { return nil }
