package peerapi

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

// HaveRequest is the body of POST /peer/v1/have.
type HaveRequest struct {
	Digests []catalog.Digest `json:"digests"` // at most api.MaxHave
}

// HaveResponse has one entry for each digest of a HaveRequest. The entry is nil if the node has no copy.
type HaveResponse struct {
	Have []*catalog.Packed `json:"have"`
}

// FetchRequest is the body of POST /peer/v1/blobs/DIGEST/fetch. It names the member that has the blob.
type FetchRequest struct {
	Source  catalog.NodeID `json:"source"`
	RawSize int64          `json:"raw_size"`
	Packed  catalog.Packed `json:"packed"`
}

// LookupResponse answers GET /peer/v1/lookup?key=HEX. It is up to date, because only the leader or a node with a lease sends
// it.
type LookupResponse struct {
	Index      uint64              `json:"index"`
	Candidates []catalog.Candidate `json:"candidates"`
}

// Have asks which of the blobs a node stores. An entry is nil if the node has no copy.
func (c *Client) Have(ctx context.Context, addr string, digests []catalog.Digest) ([]*catalog.Packed, error) {
	var out HaveResponse
	if err := c.at(addr).Call(ctx, "POST", "/peer/v1/have", HaveRequest{digests}, &out); err != nil {
		return nil, err
	}
	if len(out.Have) != len(digests) {
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "peer %s: received %d results for %d digests", addr, len(out.Have), len(digests))
	}
	return out.Have, nil
}

// Blob streams at most n packed bytes of a blob from offset on, or the rest if n is negative. The caller closes the body.
// total is the packed size of the blob.
func (c *Client) Blob(ctx context.Context, addr string, d catalog.Digest, offset, n int64) (body io.ReadCloser, total int64, err error) {
	return c.download(ctx, addr, "/peer/v1/blobs/"+d.String(), offset, n)
}

// download is Blob for the file at a path.
func (c *Client) download(ctx context.Context, addr, path string, offset, n int64) (body io.ReadCloser, total int64, err error) {
	header := http.Header{}
	if n >= 0 {
		header.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+n-1))
	} else if offset > 0 {
		header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	resp, err := c.at(addr).Get(ctx, path, header)
	if err != nil {
		return nil, 0, err
	}
	if resp.StatusCode == http.StatusOK && header.Get("Range") == "" {
		return resp.Body, resp.ContentLength, nil
	}
	var first, last int64
	if _, err := fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes %d-%d/%d", &first, &last, &total); err != nil || first != offset {
		resp.Body.Close()
		return nil, 0, errmsg.Errorf(catalog.ErrUnavailable, "peer %s: content range %q, expected offset %d", addr, resp.Header.Get("Content-Range"), offset)
	}
	return resp.Body, total, nil
}

// Fetch makes a node copy a blob from another node. It returns when the copy is verified and synced to the disk.
func (c *Client) Fetch(ctx context.Context, addr string, d catalog.Digest, r FetchRequest) error {
	return c.at(addr).Call(ctx, "POST", "/peer/v1/blobs/"+d.String()+"/fetch", r, nil)
}

// MaxBatchBytes limits the body of StoreBatch. It leaves room for the headers of all packed files of an upload.Batch.
const MaxBatchBytes = 4 << 20

// StoreBatch sends packed files in the format of upload.ParseBatch. It returns when they are verified and synced to the disk, with
// the result of Have for them.
func (c *Client) StoreBatch(ctx context.Context, addr string, body []byte) ([]*catalog.Packed, error) {
	out, err := post[HaveResponse](ctx, c.at(addr), "/peer/v1/blobs", body)
	return out.Have, err
}

// Lookup asks the leader or a node with a lease for the files that have one of the keys. If the answer is empty, the caller
// may send 404.
func (c *Client) Lookup(ctx context.Context, addr string, keys []symid.IndexKey) (LookupResponse, error) {
	path := "/peer/v1/lookup?"
	for i, k := range keys {
		if i > 0 {
			path += "&"
		}
		path += "key=" + hex.EncodeToString([]byte(k))
	}
	scope := access.ScopeOf(ctx)
	for _, product := range scope.Products {
		path += "&product=" + url.QueryEscape(product)
	}
	if scope.NoSources {
		path += "&no_sources=true"
	}
	for _, product := range scope.SourcesOf {
		path += "&sources_of=" + url.QueryEscape(product)
	}
	return get[LookupResponse](ctx, c.at(addr), path)
}

// Scrub makes a node start to verify all of its copies.
func (c *Client) Scrub(ctx context.Context, addr string) error {
	return c.at(addr).Call(ctx, "POST", "/peer/v1/scrub", nil, nil)
}
