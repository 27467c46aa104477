package peerv1

import (
	"context"

	"symkeep/internal/peerapi"
	"symkeep/symhttp"
)

// Ping returns the route with which other members test this node's peer port. respond must not block.
func Ping(respond func(peerapi.Ping) peerapi.Ping) symhttp.Group {
	handle := func(_ context.Context, p peerapi.Ping) (peerapi.Ping, error) { return respond(p).Padded(), nil }
	return group(route("POST", "/peer/v1/ping", symhttp.Change(handle), "test the peer port, and exchange what both nodes have observed"))
}
