// Package peerapi has the protocol between nodes: the preamble that opens every connection to a peer address, and the client
// and the JSON types of /peer/v1. Errors and the types that /api/v1 uses too are in package api. The server is in symhttp.
//
// Fields are added and never changed, and readers ignore unknown fields, so that nodes of different versions work together.
package peerapi

import (
	"context"
	"encoding/hex"
	"net"
	"net/http"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A Client sends requests to the /peer/v1 routes of any member. Each method takes the peer address of the member, which may be
// a result of AddrOf. A Client is safe for concurrent use.
type Client struct {
	dialer    Dialer
	transport *http.Transport
	doubt     func(catalog.NodeID) // may be nil
}

// slowResponse is how long a member may take to begin its response before the client reports a doubt.
const slowResponse = time.Second

// NewClient returns a client that opens its connections with d.
func NewClient(d Dialer) *Client {
	paced := &pacedDialer{dialer: d, turns: map[string]chan struct{}{}}
	return &Client{dialer: d, transport: &http.Transport{
		DialContext: func(ctx context.Context, _, pool string) (net.Conn, error) {
			conn, err := paced.dial(ctx, addrOfPool(pool))
			if err == nil {
				resetOnClose(withoutTLS(conn))
				limitAckWait(withoutTLS(conn))
			}
			return conn, err
		},
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     60 * time.Second,
		DisableCompression:  true,
	}}
}

// OnDoubt makes the client call doubt when a request to a member gets no response, or has to wait for it. doubt must not block. Call
// OnDoubt before the first request.
func (c *Client) OnDoubt(doubt func(catalog.NodeID)) { c.doubt = doubt }

// Fresh returns another client with the same Dialer, which shares no connection with c. The caller closes it.
func (c *Client) Fresh() *Client { return NewClient(c.dialer) }

// Close closes idle connections. The client remains usable.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// at returns the endpoint of the member at addr.
func (c *Client) at(addr string) *api.Endpoint {
	id, hostPort := SplitAddr(addr)
	var transport http.RoundTripper = pooled{c.transport, poolOf(addr, c.dialer.Keys.InUse())}
	if c.doubt != nil {
		transport = watched{transport, func() { c.doubt(id) }}
	}
	return api.NewEndpoint("http://"+hostPort, transport)
}

// get sends a GET request and returns the decoded answer.
func get[Answer any](ctx context.Context, member *api.Endpoint, path string) (out Answer, err error) {
	err = member.Call(ctx, "GET", path, nil, &out)
	return out, err
}

// post sends a request as api.Endpoint.Call does, and returns the decoded answer.
func post[Answer any](ctx context.Context, member *api.Endpoint, path string, request any) (out Answer, err error) {
	err = member.Call(ctx, "POST", path, request, &out)
	return out, err
}

// withoutTLS returns the connection below TLS, or conn itself if it is not encrypted.
func withoutTLS(conn net.Conn) net.Conn {
	if secured, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return secured.NetConn()
	}
	return conn
}

// resetOnClose makes Close discard unsent bytes. Otherwise the kernel could deliver a command after the caller has cancelled
// and retried it, and a late delete would undo an undelete.
func resetOnClose(conn net.Conn) {
	if tcp, ok := conn.(interface{ SetLinger(seconds int) error }); ok {
		_ = tcp.SetLinger(0)
	}
}

// poolOf returns a host name that encodes the node id, the address and the keys. http.Transport has one pool of connections
// for each host name. So no request uses a connection to another node at the same address, or one with a replaced key.
func poolOf(addr, keys string) string { return hex.EncodeToString([]byte(keys+"\n"+addr)) + ".peer:1" }

// addrOfPool returns the address in a result of poolOf.
func addrOfPool(pool string) string {
	name, _, _ := strings.Cut(pool, ".")
	b, _ := hex.DecodeString(name)
	_, addr, _ := strings.Cut(string(b), "\n")
	return addr
}

// pooled sends requests over the connections of one pool.
type pooled struct {
	http.RoundTripper
	pool string
}

// RoundTrip implements http.RoundTripper.
func (p pooled) RoundTrip(req *http.Request) (*http.Response, error) {
	inner := req.WithContext(req.Context())
	u := *req.URL
	inner.URL, inner.Host, u.Host = &u, req.URL.Host, p.pool
	resp, err := p.RoundTripper.RoundTrip(inner)
	if resp != nil {
		resp.Request = req
	}
	return resp, err
}

// watched calls doubt if a request fails or is slow.
type watched struct {
	http.RoundTripper
	doubt func()
}

// RoundTrip implements http.RoundTripper.
func (w watched) RoundTrip(req *http.Request) (*http.Response, error) {
	slow := time.AfterFunc(slowResponse, w.doubt)
	defer slow.Stop()
	resp, err := w.RoundTripper.RoundTrip(req)
	if err != nil {
		w.doubt()
	}
	return resp, err
}
