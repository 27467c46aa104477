package peerv1

import (
	"context"

	"symkeep/internal/peerapi"
	"symkeep/symhttp"
)

// A MissCounter counts the keys that debuggers requested and no package has.
type MissCounter interface {
	// PeerMisses returns the keys that this node answered with 404.
	PeerMisses(ctx context.Context) (peerapi.Misses, error)
}

// Missing returns the routes for the list of missing symbols.
func Missing(node MissCounter) symhttp.Group {
	return group(
		route("GET", "/peer/v1/missing", symhttp.Show(node.PeerMisses), "list the keys for which this node returned 404"),
	)
}
