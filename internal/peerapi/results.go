package peerapi

import (
	"context"
	"fmt"

	"symkeep/internal/catalog"
)

// MaxResults limits the files of a ResultsRequest, so that the answer stays below the size limit of a JSON body.
const MaxResults = 256

// A CheckedFile selects the cached result of the checks of one file.
type CheckedFile struct {
	SHA256  catalog.Digest `json:"sha256"`
	Variant string         `json:"variant"` // of validate.Variant
}

// ResultsRequest is the body of POST /peer/v1/results.
type ResultsRequest struct {
	Files []CheckedFile `json:"files"`
}

// ResultsResponse has an entry for each file of a ResultsRequest. It is nil if the node has no result.
type ResultsResponse struct {
	Entries [][]byte `json:"entries"`
}

// Results returns the results that a node has cached for at most MaxResults files. Nodes of earlier versions answer
// catalog.ErrNotFound.
func (c *Client) Results(ctx context.Context, addr string, files []CheckedFile) ([][]byte, error) {
	out, err := post[ResultsResponse](ctx, c.at(addr), "/peer/v1/results", ResultsRequest{files})
	if err == nil && len(out.Entries) != len(files) {
		return nil, fmt.Errorf("peer %s: received %d results for %d files: %w", addr, len(out.Entries), len(files), catalog.ErrUnavailable)
	}
	return out.Entries, err
}
