package peerv1

import (
	"context"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/deliver"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// An IndexCache builds the indexes for symbolication for other members. peerapi.Client describes the requests.
type IndexCache interface {
	PrepareIndex(ctx context.Context, j peerapi.IndexJob) (peerapi.IndexState, error)
	OpenIndex(ctx context.Context, id catalog.Digest) (deliver.Blob, error)
}

// Indexes returns the routes that copy indexes between members.
func Indexes(node IndexCache) symhttp.Group {
	id := openapi.InPath[catalog.Digest]("id", "SHA-256 of the index name in hexadecimal")
	return group(
		route("POST", "/peer/v1/indexes", symhttp.Change(node.PrepareIndex), "build an index unless this node already has it"),
		route("GET", "/peer/v1/indexes/*", download(digestOf, node.OpenIndex, id), "download an index"),
	)
}
