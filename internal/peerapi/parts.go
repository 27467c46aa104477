package peerapi

import (
	"context"
	"encoding/json"
	"net/url"

	"symkeep/internal/api/upload"
)

// PartsProgress asks a node how much of a multipart upload it has received: POST /peer/v1/parts/progress.
func (c *Client) PartsProgress(ctx context.Context, addr string, p upload.Part) (upload.Progress, error) {
	return post[upload.Progress](ctx, c.at(addr), "/peer/v1/parts/progress", p)
}

// ForwardPart sends a part to the node that collects the upload: POST /peer/v1/parts?part=JSON.
func (c *Client) ForwardPart(ctx context.Context, addr string, p upload.Part, body []byte) (upload.Progress, error) {
	text, err := json.Marshal(p)
	if err != nil {
		return upload.Progress{}, err
	}
	return post[upload.Progress](ctx, c.at(addr), "/peer/v1/parts?part="+url.QueryEscape(string(text)), body)
}
