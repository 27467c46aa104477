package api

import (
	"context"
	"io"
	"net/http"
	"strconv"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// expectFrom is the size from which a server is asked for its consent first: below it,
// bytes sent in vain cost no more than asking.
const expectFrom = 64 << 10

// UploadOffset returns how many bytes of an Upload this server has acknowledged, and whether the cluster has the whole blob.
func (c *Client) UploadOffset(ctx context.Context, id catalog.PackageID, d catalog.Digest) (offset int64, complete bool, err error) {
	req, err := c.request(ctx, "HEAD", uploadPath(id, d), nil)
	if err != nil {
		return 0, false, err
	}
	resp, err := c.do(req)
	if err != nil {
		return 0, false, err
	}
	resp.Body.Close()
	h := resp.Header
	if offset, err = strconv.ParseInt(h.Get(HeaderUploadOffset), 10, 64); err != nil {
		return 0, false, errmsg.Errorf(catalog.ErrUnavailable, "%s: header %s: %q is not a number", c.base, HeaderUploadOffset, h.Get(HeaderUploadOffset))
	}
	length, err := strconv.ParseInt(h.Get(HeaderUploadLength), 10, 64)
	return offset, err == nil && length == offset, nil
}

// Upload sends an uncompressed blob in one request. size is the size of the whole blob, and body contains its bytes from offset to the
// end. Upload returns once enough members have stored the blob. It returns an *Error with status 409 if the node expects another
// offset; see UploadOffset.
func (c *Client) Upload(ctx context.Context, id catalog.PackageID, d catalog.Digest, offset, size int64, body io.Reader) (catalog.Receipt, error) {
	var out catalog.Receipt
	req, err := c.request(ctx, "PUT", uploadPath(id, d), body)
	if err != nil {
		return out, err
	}
	req.ContentLength = size - offset
	if req.ContentLength == 0 {
		req.Body = http.NoBody
	}
	req.Header.Set("Content-Type", "application/octet-stream")
	if req.ContentLength >= expectFrom {
		req.Header.Set("Expect", "100-continue")
	}
	req.Header.Set(HeaderUploadOffset, strconv.FormatInt(offset, 10))
	req.Header.Set(HeaderUploadLength, strconv.FormatInt(size, 10))
	resp, err := c.do(req)
	if err != nil {
		return out, c.explain(ctx, err)
	}
	defer resp.Body.Close()
	err = decodeAnswer(c.base, resp.Body, &out)
	return out, err
}

func uploadPath(id catalog.PackageID, d catalog.Digest) string {
	return packagePath(id, "/blobs/"+d.String())
}
