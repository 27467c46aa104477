package peerv1

import (
	"context"

	"symkeep/internal/peerapi"
	"symkeep/symhttp"
)

// An Admitter adds nodes to the cluster.
type Admitter interface {
	// AdmitMember adds a node to the cluster.
	AdmitMember(ctx context.Context, r peerapi.JoinRequest) (peerapi.JoinResponse, error)
}

// Join returns the routes for connections without a cluster id.
func Join(node Admitter) symhttp.Group {
	return group(
		route("POST", "/peer/v1/join", symhttp.Change(node.AdmitMember), "admit a node, or change its addresses"),
	)
}
