package peerapi

import (
	"context"
	"encoding/json"
	"net/url"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
)

// PartsProgress asks a node how much of a multipart upload it has received: POST /peer/v1/parts/progress.
func (c *Client) PartsProgress(ctx context.Context, addr string, p upload.Part) (upload.Progress, error) {
	return post[upload.Progress](ctx, c.at(addr), "/peer/v1/parts/progress", p)
}

// PackageBlobs names some blobs of a package.
type PackageBlobs struct {
	Package catalog.PackageID `json:"package"`
	Digests []catalog.Digest  `json:"digests"`
}

// Unproven returns those of the blobs that the package has not uploaded to a node in full: POST /peer/v1/unproven.
func (c *Client) Unproven(ctx context.Context, addr string, blobs PackageBlobs) (PackageBlobs, error) {
	return post[PackageBlobs](ctx, c.at(addr), "/peer/v1/unproven", blobs)
}

// ForwardPart sends a part to the node that collects the upload: POST /peer/v1/parts?part=JSON.
func (c *Client) ForwardPart(ctx context.Context, addr string, p upload.Part, body []byte) (upload.Progress, error) {
	text, err := json.Marshal(p)
	if err != nil {
		return upload.Progress{}, err
	}
	return post[upload.Progress](ctx, c.at(addr), "/peer/v1/parts?part="+url.QueryEscape(string(text)), body)
}
