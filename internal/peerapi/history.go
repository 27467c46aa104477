package peerapi

import (
	"context"

	"symkeep/internal/api"
)

// History returns the daily downloads and disk usage of one node. The error wraps catalog.ErrNotFound if the node runs an older
// version without this route.
func (c *Client) History(ctx context.Context, addr string) (api.NodeHistory, error) {
	return get[api.NodeHistory](ctx, c.at(addr), "/peer/v1/history")
}
