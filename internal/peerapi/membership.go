package peerapi

import (
	"context"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
)

// JoinRequest is the body of POST /peer/v1/join, the only route that a connection without a cluster id may use. If the node is
// a member already, the request updates its addresses.
type JoinRequest struct {
	Member    catalog.Member `json:"member"`
	Fresh     bool           `json:"fresh,omitempty"`     // the node has never been in a cluster
	Feature   int            `json:"feature,omitempty"`   // highest feature level that the node supports
	Forwarded bool           `json:"forwarded,omitempty"` // a member has forwarded it to the leader; do not forward it again
}

// JoinResponse answers a JoinRequest.
type JoinResponse struct {
	ClusterID catalog.ClusterID `json:"cluster_id"`
	Leader    catalog.NodeID    `json:"leader"`
	Peers     []catalog.Member  `json:"peers"`
	Keys      string            `json:"keys,omitempty"` // for a fresh node: the secret text of the leader's nodeauth.Ring
}

// A Departure is the query of POST /peer/v1/leave. It names a member that leaves the cluster permanently.
type Departure struct {
	Node         catalog.NodeID
	UnlessNeeded bool // refuse while blobs need the copies on the member
}

// KeysChange is the body of POST /peer/v1/keys. It replaces the keys of a member, which must have the keys From.
type KeysChange struct {
	From nodeauth.State `json:"from"`
	Keys string         `json:"keys"` // the secret text of a nodeauth.Ring
}

// Join asks a member to add this node to the cluster, or to update its addresses.
func (c *Client) Join(ctx context.Context, addr string, r JoinRequest) (JoinResponse, error) {
	return post[JoinResponse](ctx, c.at(addr), "/peer/v1/join", r)
}

// Leave asks the leader to remove a member permanently.
func (c *Client) Leave(ctx context.Context, addr string, d Departure) error {
	path := "/peer/v1/leave?node=" + string(d.Node)
	if d.UnlessNeeded {
		path += "&unless=needed"
	}
	return c.at(addr).Call(ctx, "POST", path, nil, nil)
}

// ChangeKeys replaces the cluster keys of a member.
func (c *Client) ChangeKeys(ctx context.Context, addr string, r KeysChange) error {
	return c.at(addr).Call(ctx, "POST", "/peer/v1/keys", r, nil)
}

// StepKeys makes the leader run the next step of a change of the cluster key. The error wraps api.ErrNotLeader if the node is
// not the leader.
func (c *Client) StepKeys(ctx context.Context, addr string, r api.KeysRequest) (api.KeysProgress, error) {
	return post[api.KeysProgress](ctx, c.at(addr), "/peer/v1/keys/step", r)
}
