package apiv1

import (
	"io"
	"net/http"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

var (
	partParam = openapi.InHeader[string](api.HeaderUploadPart, "raw, mszip or zstd, if the file is sent in parts; the response then contains the node, offset and stored fields")
	nodeParam = openapi.InHeader[string](api.HeaderUploadNode, "ID of the node that collects the parts")

	encodingParam = openapi.InHeader[string](api.HeaderUploadPart, "raw or mszip; the body contains each file's SHA-256, the length of its encoded content as 4 big-endian bytes, and that content")
)

// orPart extends the handler for whole-file uploads, so that requests with an Upload-Part header go to handlePart instead.
// params documents the additional headers.
func orPart(whole symhttp.Handler, handlePart func(*symhttp.Request, upload.Part) (upload.Progress, error), params ...openapi.Param) symhttp.Handler {
	inParts := symhttp.Answer(func(rq *symhttp.Request) (upload.Progress, error) {
		p, err := partOf(rq)
		if err != nil {
			return upload.Progress{}, err
		}
		return handlePart(rq, p)
	})
	both := whole
	both.Params = slices.Concat(whole.Params, params)
	both.Handle = func(rq *symhttp.Request) error {
		if isPart(rq) {
			return inParts.Handle(rq)
		}
		return whole.Handle(rq)
	}
	return both
}

func isPart(rq *symhttp.Request) bool { return len(rq.Request.Header.Peek(api.HeaderUploadPart)) > 0 }

// findParts returns how far the cluster has received the multipart upload that p identifies.
func (h pushes) findParts(rq *symhttp.Request, p upload.Part) (upload.Progress, error) {
	ctx, cancel := rq.Call()
	defer cancel()
	return h.node.FindParts(ctx, p)
}

func (h pushes) addPart(rq *symhttp.Request, p upload.Part) (upload.Progress, error) {
	return receivePart(rq, "blob "+p.Digest.String(), func(body []byte) (upload.Progress, error) {
		return h.node.AddPart(rq.Context(), p, body)
	})
}

func (h pushes) addBatch(rq *symhttp.Request) (upload.BatchResult, error) {
	id, err := catalog.ParsePackageID(rq.Args[0])
	if err != nil {
		return upload.BatchResult{}, err
	}
	encoding := upload.Encoding(rq.Request.Header.Peek(api.HeaderUploadPart))
	return receivePart(rq, "package "+string(id), func(body []byte) (upload.BatchResult, error) {
		return h.node.AddBatch(rq.Context(), upload.Batch{Package: id, Encoding: encoding, Body: body})
	})
}

// receivePart reads the whole body before it calls use, so that a slow client never delays another upload of the same blob. what
// names the body in errors.
func receivePart[T any](rq *symhttp.Request, what string, use func(body []byte) (T, error)) (T, error) {
	var none T
	size := int64(rq.Request.Header.ContentLength())
	if size < 1 || size > upload.MaxPartBytes {
		return none, symhttp.Refuse(http.StatusBadRequest, "%s: the part has a Content-Length of %d, expected 1 to %d", what, max(size, 0), upload.MaxPartBytes)
	}
	var body []byte
	result, err := symhttp.Receive(rq, what, size, func(r io.Reader) (T, error) {
		body = make([]byte, size)
		if _, err := io.ReadFull(r, body); err != nil {
			return none, errmsg.Errorf(catalog.ErrUnavailable, "%s: cannot read the part: %v", what, err)
		}
		return use(body)
	})
	if body == nil { // the node was too busy to read the body
		symhttp.Drain(rq.RequestCtx)
	}
	return result, err
}

// partOf reads the path and the headers of a part.
func partOf(rq *symhttp.Request) (upload.Part, error) {
	u, err := uploadTarget(rq)
	if err != nil {
		return upload.Part{}, err
	}
	h := &rq.Request.Header
	p := upload.Part{Package: u.Package, Digest: u.Digest, Encoding: upload.Encoding(h.Peek(api.HeaderUploadPart)), Node: catalog.NodeID(h.Peek(api.HeaderUploadNode))}
	p.Offset, err = lengthHeader(rq, api.HeaderUploadOffset, 0)
	return p, err
}
