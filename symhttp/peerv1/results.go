package peerv1

import (
	"context"

	"symkeep/internal/peerapi"
	"symkeep/symhttp"
)

// Results returns the route with which a member avoids checking a file that this node has checked.
func Results(cached func(context.Context, peerapi.ResultsRequest) (peerapi.ResultsResponse, error)) symhttp.Group {
	return group(route("POST", "/peer/v1/results", symhttp.Change(cached), "return cached validation results"))
}
