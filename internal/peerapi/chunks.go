package peerapi

import (
	"context"
	"io"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// chunksPerRequest keeps a ChunksRequest below the size limit of a JSON body.
const chunksPerRequest = 10_000

// ChunksRequest is the body of POST /peer/v1/chunks. It announces chunks that the upload of an open package needs.
type ChunksRequest struct {
	Package catalog.PackageID `json:"package"`
	Chunks  []catalog.Digest  `json:"chunks"`
}

// ChunksResponse says for each chunk of a ChunksRequest whether the node has it.
type ChunksResponse struct {
	Have []bool `json:"have"`
}

// ExpectChunks announces chunks to a node, and returns which of them it has.
func (c *Client) ExpectChunks(ctx context.Context, addr string, r ChunksRequest) (have []bool, err error) {
	for part := range slices.Chunk(r.Chunks, chunksPerRequest) {
		var out ChunksResponse
		if err := c.at(addr).Call(ctx, "POST", "/peer/v1/chunks", ChunksRequest{r.Package, part}, &out); err != nil {
			return nil, err
		}
		if len(out.Have) != len(part) {
			return nil, errmsg.Errorf(catalog.ErrUnavailable, "peer %s: received %d results for %d chunks", addr, len(out.Have), len(part))
		}
		have = append(have, out.Have...)
	}
	return have, nil
}

// Chunk streams a chunk from a node. The caller closes the body.
func (c *Client) Chunk(ctx context.Context, addr string, name catalog.Digest) (io.ReadCloser, error) {
	body, _, err := c.download(ctx, addr, "/peer/v1/chunks/"+name.String(), 0, -1)
	return body, err
}
