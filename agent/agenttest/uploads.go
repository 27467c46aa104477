package agenttest

import (
	"fmt"
	"io"
	"net/http"
	"strconv"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// offset reports a blob as either complete or not started.
func (c *Cluster) offset(w http.ResponseWriter, r *http.Request) {
	d, err := catalog.ParseDigest(r.PathValue("digest"))
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	content, complete := c.blobs[d]
	w.Header().Set(api.HeaderUploadOffset, strconv.Itoa(len(content)))
	if complete {
		w.Header().Set(api.HeaderUploadLength, strconv.Itoa(len(content)))
	}
}

func (c *Cluster) upload(_ http.ResponseWriter, r *http.Request) (any, error) {
	content, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, fmt.Errorf("truncated body: %v: %w", err, catalog.ErrUnavailable)
	}
	c.mu.Lock()
	_, err = c.lookupOpen(r)
	c.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return catalog.Receipt{Digest: c.Put(content), RawSize: int64(len(content))}, nil
}
