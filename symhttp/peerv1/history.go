package peerv1

import (
	"context"

	"symkeep/internal/api"
	"symkeep/symhttp"
)

// History returns the route from which other nodes collect this node's daily downloads and disk usage.
func History(local func() api.NodeHistory) symhttp.Group {
	show := func(context.Context) (api.NodeHistory, error) { return local(), nil }
	return group(route("GET", "/peer/v1/history", symhttp.Show(show), "show this node's downloads, misses and disk usage by day"))
}
