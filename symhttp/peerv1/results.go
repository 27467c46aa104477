package peerv1

import (
	"context"

	"symkeep/internal/peerapi"
	"symkeep/symhttp"
)

// Results returns the route that shares cached validation results, so that other members need not check the same files again.
func Results(cached func(context.Context, peerapi.ResultsRequest) (peerapi.ResultsResponse, error)) symhttp.Group {
	return group(route("POST", "/peer/v1/results", symhttp.Change(cached), "return cached validation results"))
}
