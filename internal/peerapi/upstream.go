package peerapi

import (
	"context"
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/upstream"
)

// An UpstreamQuery asks the home node of a key for its file from an upstream. The node answers within some seconds, even if the fetch
// is still running.
type UpstreamQuery struct {
	upstream.Request
	Asks     []string `json:"asks"`           // the upstreams that the caller would ask, each as its folder in node/internal/serve/upstream/FORMAT.md
	Index    uint64   `json:"index"`          // if the node would ask other upstreams, it applies the log up to here first
	WaitedMS int64    `json:"waited_ms"`      // since the debugger asked; the node does not repeat requests that failed in this time
	Peek     bool     `json:"peek,omitempty"` // the node neither fetches nor waits

	PatienceMS int64 `json:"patience_ms,omitempty"` // see upstream.Wait

	NoSecrets bool `json:"no_secrets,omitempty"` // omit the upstreams with a secret; since feature level 12
	NoOwn     bool `json:"no_own,omitempty"`     // omit the own upstreams; since feature level 14

	// Anonymous omits the upstreams that need a token, and overrides NoSecrets.
	Anonymous bool `json:"anonymous,omitempty"`
}

// An UpstreamResult answers an UpstreamQuery.
type UpstreamResult struct {
	upstream.Result
	ValidMS int64 `json:"valid_ms,omitempty"` // how long the caller may use the result for other requests

	Rating *upstream.Rating `json:"rating,omitempty"` // of the file, if the node knows it
}

// An UpstreamNotice names an upstream.
type UpstreamNotice struct {
	Name string         `json:"name"`
	From catalog.NodeID `json:"from"`
	upstream.Report
}

// FindUpstream sends a query to the home node of its key.
func (c *Client) FindUpstream(ctx context.Context, addr string, q UpstreamQuery) (UpstreamResult, error) {
	return post[UpstreamResult](ctx, c.at(addr), "/peer/v1/upstreams/find", q)
}

// UpstreamFile is Blob for a file in the cache of a node. id is the hash of its key, as in node/internal/serve/upstream/FORMAT.md.
func (c *Client) UpstreamFile(ctx context.Context, addr string, id catalog.Digest, offset, n int64) (body io.ReadCloser, total int64, err error) {
	return c.download(ctx, addr, "/peer/v1/upstreams/files/"+id.String(), offset, n)
}

// VerifyUpstreamFile makes a node verify a file in its cache, and delete the file if it is damaged.
func (c *Client) VerifyUpstreamFile(ctx context.Context, addr string, id catalog.Digest) error {
	return c.at(addr).Call(ctx, "POST", "/peer/v1/upstreams/files/"+id.String()+"/verify", nil, nil)
}

// UpstreamStates returns the states of all upstreams on one node.
func (c *Client) UpstreamStates(ctx context.Context, addr string) ([]upstream.State, error) {
	return get[[]upstream.State](ctx, c.at(addr), "/peer/v1/upstreams")
}

// ReportUpstream tells a node that an upstream does not answer the sender, or answers again.
func (c *Client) ReportUpstream(ctx context.Context, addr string, n UpstreamNotice) error {
	return c.at(addr).Call(ctx, "POST", "/peer/v1/upstreams/report", n, nil)
}

// ProbeUpstream makes a node send a probe to an upstream.
func (c *Client) ProbeUpstream(ctx context.Context, addr string, n UpstreamNotice) (upstream.Test, error) {
	return post[upstream.Test](ctx, c.at(addr), "/peer/v1/upstreams/probe", n)
}
