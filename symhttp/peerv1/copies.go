package peerv1

import (
	"context"
	"net/http"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/deliver"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// A CopyStore has the copies of blobs on this node.
type CopyStore interface {
	// OpenCopy opens the copy of this node. It returns a catalog.ErrNotFound if there is none, or if the copy is in quarantine.
	OpenCopy(ctx context.Context, d catalog.Digest) (deliver.Blob, error)
	// HaveCopies returns one entry per digest, nil where there is no copy.
	HaveCopies(ctx context.Context, ds []catalog.Digest) ([]*catalog.Packed, error)
	// FetchCopy copies a blob from a member. It returns when the copy is verified and durable.
	FetchCopy(ctx context.Context, d catalog.Digest, r peerapi.FetchRequest) error
	// StoreCopies stores a batch of packed files. It returns when they are verified and durable, with the result of HaveCopies.
	StoreCopies(ctx context.Context, body []byte) ([]*catalog.Packed, error)
}

// Copies returns the routes that copy blobs between members.
func Copies(node CopyStore) symhttp.Group {
	h := copies{node}
	return group(
		route("POST", "/peer/v1/have", symhttp.Change(h.have), "return which of the given blobs this node has"),
		route("GET", "/peer/v1/blobs/*", download(digestOf, node.OpenCopy, digestParam), "download a compressed blob"),
		route("POST", "/peer/v1/blobs/*/fetch", symhttp.Answer(h.fetch, digestParam), "fetch a blob from another member"),
		route("POST", "/peer/v1/blobs", symhttp.Answer(h.store), "store a batch of small compressed blobs"),
	)
}

type copies struct{ node CopyStore }

var digestParam = openapi.InPath[catalog.Digest]("digest", "SHA-256 of the uncompressed content in hexadecimal")

func (h copies) have(ctx context.Context, r peerapi.HaveRequest) (peerapi.HaveResponse, error) {
	if len(r.Digests) > api.MaxHave {
		return peerapi.HaveResponse{}, symhttp.Refuse(http.StatusBadRequest, "too many digests: %d, the limit is %d", len(r.Digests), api.MaxHave)
	}
	v, err := h.node.HaveCopies(ctx, r.Digests)
	return peerapi.HaveResponse{Have: v}, err
}

func (h copies) fetch(rq *symhttp.Request) (symhttp.Done, error) {
	d, err := rq.Digest(0)
	var r peerapi.FetchRequest
	if err == nil {
		err = rq.ReadJSON(&r)
	}
	if err == nil && (r.Packed.Size <= 0 || r.RawSize <= 0 || r.Source == "") {
		err = symhttp.Refuse(http.StatusBadRequest, "cannot fetch blob %s: the source, uncompressed size and compressed size are required", d)
	}
	if err != nil {
		return symhttp.Done{}, err
	}
	ctx, cancel := context.WithTimeout(rq.Server.Context(), symhttp.CallTimeout+rq.Server.Config().Pace().SendTime(r.Packed.Size))
	defer cancel()
	return symhttp.Done{}, h.node.FetchCopy(ctx, d, r)
}

func (h copies) store(rq *symhttp.Request) (peerapi.HaveResponse, error) {
	body, err := rq.ReadBody(peerapi.MaxBatchBytes)
	if err != nil {
		return peerapi.HaveResponse{}, err
	}
	ctx, cancel := rq.Call()
	defer cancel()
	have, err := h.node.StoreCopies(ctx, body)
	return peerapi.HaveResponse{Have: have}, err
}
