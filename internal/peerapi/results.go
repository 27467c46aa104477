package peerapi

import (
	"context"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// MaxResults limits the number of files in a ResultsRequest, so that the response stays below the size limit for JSON bodies.
const MaxResults = 256

// A CheckedFile identifies the cached validation result for one file.
type CheckedFile struct {
	SHA256  catalog.Digest `json:"sha256"`
	Variant string         `json:"variant"` // from validate.Variant
}

// ResultsRequest is the body of POST /peer/v1/results.
type ResultsRequest struct {
	Files []CheckedFile `json:"files"`
}

// ResultsResponse contains one entry per requested file. An entry is nil if the node has no cached result.
type ResultsResponse struct {
	Entries [][]byte `json:"entries"`
}

// Results returns a node's cached validation results for up to MaxResults files.
func (c *Client) Results(ctx context.Context, addr string, files []CheckedFile) ([][]byte, error) {
	out, err := post[ResultsResponse](ctx, c.at(addr), "/peer/v1/results", ResultsRequest{files})
	if err == nil && len(out.Entries) != len(files) {
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "peer %s: received %d results for %d files", addr, len(out.Entries), len(files))
	}
	return out.Entries, err
}
