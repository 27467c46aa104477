package api

import (
	"context"
	"io"
	"net/http"
	"strconv"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
)

// A PartBody is the body of one part.
type PartBody struct {
	io.Reader
	Size int64
	// Expect sends the body only after the server has agreed. That costs a round trip, but a proxy that rejects the body cannot
	// reset the connection before the client has read the reason.
	Expect bool
}

// FindParts returns the node and offset at which a multipart upload starts or resumes.
func (c *Client) FindParts(ctx context.Context, p upload.Part) (upload.Progress, error) {
	req, err := c.request(ctx, "GET", uploadPath(p.Package, p.Digest), nil)
	if err != nil {
		return upload.Progress{}, err
	}
	return c.doPart(req, p)
}

// SendPart sends one part. If that completes the blob, it returns when enough members have stored the blob.
func (c *Client) SendPart(ctx context.Context, p upload.Part, body PartBody) (upload.Progress, error) {
	req, err := c.request(ctx, "PUT", uploadPath(p.Package, p.Digest), body)
	if err != nil {
		return upload.Progress{}, err
	}
	req.ContentLength = body.Size
	req.Header.Set("Content-Type", "application/octet-stream")
	req.Header.Set(HeaderUploadOffset, strconv.FormatInt(p.Offset, 10))
	if p.Node != "" {
		req.Header.Set(HeaderUploadNode, string(p.Node))
	}
	if body.Expect {
		req.Header.Set("Expect", "100-continue")
	}
	return c.doPart(req, p)
}

// SendBatch sends several whole blobs in the format of upload.Batch, and returns when enough members have stored all of them.
func (c *Client) SendBatch(ctx context.Context, id catalog.PackageID, e upload.Encoding, body PartBody) (out upload.BatchResult, err error) {
	req, err := c.request(ctx, "PUT", packagePath(id, "/blobs"), body)
	if err != nil {
		return out, err
	}
	req.ContentLength = body.Size
	req.Header.Set("Content-Type", "application/octet-stream")
	req.Header.Set(HeaderUploadPart, string(e))
	resp, err := c.do(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	err = decodeAnswer(c.base, resp.Body, &out)
	return out, err
}

// doPart sends req with the header for p's encoding, and returns the upload progress that the server reports.
func (c *Client) doPart(req *http.Request, p upload.Part) (out upload.Progress, err error) {
	req.Header.Set(HeaderUploadPart, string(p.Encoding))
	resp, err := c.do(req)
	if err != nil {
		return out, c.explain(req.Context(), err)
	}
	defer resp.Body.Close()
	err = decodeAnswer(c.base, resp.Body, &out)
	return out, err
}
