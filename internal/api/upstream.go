package api

import (
	"context"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/upstream"
)

// Upstreams answers GET /api/v1/cluster/upstreams, and the requests that change the list.
type Upstreams struct {
	Upstreams []catalog.Upstream `json:"upstreams"` // oldest first
	States    []upstream.State   `json:"states"`    // in the same order

	// PublicNames are sent to upstreams even if files with these names were pushed. They are in lower case, without extensions such as .pdb.
	PublicNames catalog.PublicNames `json:"public_names,omitempty"`

	// CollectingNames says that the leader still collects the private names of a large catalog. Until then, every name is private.
	CollectingNames bool `json:"collecting_names,omitempty"`
}

// AddUpstreamRequest is the body of POST /api/v1/cluster/upstreams. The node calls Complete on the upstream, so the name of a preset is
// enough.
type AddUpstreamRequest struct {
	catalog.Upstream
	Replace bool `json:"replace,omitempty"` // replace an upstream with this name and other settings, instead of refusing the request
}

// RemoveUpstreamRequest is the body of POST /api/v1/cluster/upstreams/remove.
type RemoveUpstreamRequest struct {
	Name string `json:"name"` // of the upstream
}

// PublicNamesRequest is the body of POST /api/v1/cluster/upstreams/public. It needs feature level 20.
type PublicNamesRequest struct {
	Add    []string `json:"add,omitempty"`    // file names of vendors, without wildcards
	Remove []string `json:"remove,omitempty"` // names that must be in the list
}

// TestUpstreamsRequest is the body of POST /api/v1/cluster/upstreams/test.
type TestUpstreamsRequest struct {
	Name string `json:"name,omitempty"` // empty means all upstreams
	Key  string `json:"key,omitempty"`  // as FindQuery.Q; the cluster fetches this file as for a debugger
}

// UpstreamTests answers a TestUpstreamsRequest.
type UpstreamTests struct {
	Upstreams []UpstreamTest `json:"upstreams"`
	File      *FindResponse  `json:"file,omitempty"` // the answer for the key after the fetch
	Passed    bool           `json:"passed"`         // every node can use the upstreams, and debuggers get the file
}

// An UpstreamTest has the result of each running node for one upstream.
type UpstreamTest struct {
	Name  string          `json:"name"` // of the upstream
	URL   string          `json:"url"`  // of the upstream
	Nodes []upstream.Test `json:"nodes"`
}

// Failed reports whether a node cannot use the upstream.
func (t UpstreamTest) Failed() bool {
	return slices.ContainsFunc(t.Nodes, func(n upstream.Test) bool { return n.Error != "" })
}

// Upstreams returns the servers that nodes ask for files that no package has.
func (c *Client) Upstreams(ctx context.Context) (Upstreams, error) {
	return get[Upstreams](ctx, c, "/api/v1/cluster/upstreams")
}

// AddUpstream adds an upstream, and returns the new list.
func (c *Client) AddUpstream(ctx context.Context, r AddUpstreamRequest) (Upstreams, error) {
	return post[Upstreams](ctx, c, "/api/v1/cluster/upstreams", r)
}

// RemoveUpstream removes an upstream, and returns the new list.
func (c *Client) RemoveUpstream(ctx context.Context, r RemoveUpstreamRequest) (Upstreams, error) {
	return post[Upstreams](ctx, c, "/api/v1/cluster/upstreams/remove", r)
}

// ChangePublicNames changes which pushed names upstreams may receive, and returns the new list.
func (c *Client) ChangePublicNames(ctx context.Context, r PublicNamesRequest) (Upstreams, error) {
	return post[Upstreams](ctx, c, "/api/v1/cluster/upstreams/public", r)
}

// TestUpstreams has every running node send a request to upstreams.
func (c *Client) TestUpstreams(ctx context.Context, r TestUpstreamsRequest) (UpstreamTests, error) {
	return post[UpstreamTests](ctx, c, "/api/v1/cluster/upstreams/test", r)
}
