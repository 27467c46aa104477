package apiv1

import (
	"context"

	"symkeep/internal/api"
	"symkeep/symhttp"
)

// A PackageCounter counts packages and their disk space.
type PackageCounter interface {
	// Statistics returns sums over all packages, which may be some minutes old.
	Statistics(ctx context.Context) (api.Statistics, error)
	// Usage returns what uses space on the disks, which may be some minutes old, too.
	Usage(ctx context.Context) (api.Usage, error)
}

// Statistics returns the routes for statistics and disk use.
func Statistics(node PackageCounter) symhttp.Group {
	return group(
		symhttp.Get("/api/v1/statistics", reader, symhttp.Show(node.Statistics), "count packages by day and product"),
		symhttp.Get("/api/v1/usage", reader, symhttp.Show(node.Usage), "show what uses disk space, and when the disks will be full"),
	)
}

// History returns the route for the daily downloads and disk usage of all nodes.
func History(collect func(context.Context) (api.History, error)) symhttp.Group {
	return group(symhttp.Get("/api/v1/history", reader, symhttp.Show(collect), "show each node's downloads, misses and disk usage by day"))
}
