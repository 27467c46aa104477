package peerv1

import (
	"context"
	"os"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// A ChunkStore has the chunks of unfinished uploads that this node has received.
type ChunkStore interface {
	// ExpectChunks records that a package needs chunks, and reports which of them this node has.
	ExpectChunks(ctx context.Context, r peerapi.ChunksRequest) (peerapi.ChunksResponse, error)
	// OpenChunk opens a chunk, or returns a catalog.ErrNotFound.
	OpenChunk(name catalog.Digest) (file *os.File, size int64, err error)
}

// Chunks returns the routes with which a member collects the chunks of an upload.
func Chunks(node ChunkStore) symhttp.Group {
	name := openapi.InPath[catalog.Digest]("name", "chunk name in hexadecimal")
	return group(
		route("POST", "/peer/v1/chunks", symhttp.Change(node.ExpectChunks), "announce the chunks of an upload, and return which of them this node has"),
		route("GET", "/peer/v1/chunks/*", download(digestOf, asBlob(node.OpenChunk), name), "download a chunk"),
	)
}
