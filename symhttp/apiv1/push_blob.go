package apiv1

import (
	"io"
	"net/http"
	"slices"
	"strconv"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/serve/deliver"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

var (
	digestParam = openapi.InPath[catalog.Digest]("digest", "SHA-256 of the uncompressed file, in hexadecimal")

	uploadStateParams = []openapi.Param{packageParam, digestParam}
	uploadParams      = slices.Concat(uploadStateParams, []openapi.Param{
		openapi.InHeader[int64](api.HeaderUploadOffset, "offset of the first byte of the body in the file; 0 by default"),
		openapi.InHeader[int64](api.HeaderUploadLength, "size of the whole file in bytes; by default the offset plus the size of the body"),
	})
)

// upload receives the bytes of an uncompressed blob, from an offset to their end. It does not buffer them.
func (h pushes) upload(rq *symhttp.Request) (catalog.Receipt, error) {
	u, err := uploadOf(rq)
	if err != nil {
		return catalog.Receipt{}, err
	}
	return symhttp.Receive(rq, "blob "+u.Digest.String(), u.Size, func(body io.Reader) (catalog.Receipt, error) {
		r, err := h.node.Upload(rq.Context(), u, body)
		if err == nil {
			rq.Response.Header.Set(api.HeaderUploadOffset, strconv.FormatInt(u.Length, 10))
		}
		return r, err
	})
}

// earlyUpload answers before the client sends the body, if the cluster has the blob already or would refuse the bytes.
func (h pushes) earlyUpload(rq *symhttp.Request) (answered bool, err error) {
	if isPart(rq) {
		return false, nil
	}
	u, err := uploadOf(rq)
	if err != nil {
		return false, err
	}
	ctx, cancel := rq.Call()
	defer cancel()
	st, err := h.node.UploadState(ctx, u)
	switch {
	case err != nil:
		return false, err
	case st.Receipt != nil:
		rq.Response.Header.Set(api.HeaderUploadOffset, strconv.FormatInt(u.Length, 10))
		rq.Reply(st.Receipt)
		return true, nil
	case st.Offset != u.Offset && !u.Anew:
		return false, &upload.OffsetError{Digest: u.Digest, Found: u.Offset, Acked: st.Offset}
	}
	return false, nil
}

// uploadState returns the offset at which an upload has to continue.
func (h pushes) uploadState(rq *symhttp.Request) error {
	u, err := uploadTarget(rq)
	if err != nil {
		return err
	}
	ctx, cancel := rq.Call()
	defer cancel()
	st, err := h.node.UploadState(ctx, u)
	if err != nil {
		return err
	}
	rq.Response.Header.Set(api.HeaderUploadOffset, strconv.FormatInt(st.Offset, 10))
	if st.Length > 0 {
		rq.Response.Header.Set(api.HeaderUploadLength, strconv.FormatInt(st.Length, 10))
	}
	rq.Server.Stamp(rq.RequestCtx)
	symhttp.Empty(rq.RequestCtx, http.StatusOK)
	return nil
}

// uploadOf reads the path and the headers of an upload.
func uploadOf(rq *symhttp.Request) (upload.Blob, error) {
	u, err := uploadTarget(rq)
	if err != nil {
		return u, err
	}
	if u.Offset, err = lengthHeader(rq, api.HeaderUploadOffset, 0); err != nil {
		return u, err
	}
	u.Anew = len(rq.Request.Header.Peek(api.HeaderUploadOffset)) == 0
	u.Size = int64(rq.Request.Header.ContentLength())
	if len(rq.Request.Header.Peek("Transfer-Encoding")) > 0 || u.Size < 0 {
		return u, symhttp.Refuse(http.StatusLengthRequired, "blob %s: the Content-Length header is required", u.Digest)
	}
	if u.Length, err = lengthHeader(rq, api.HeaderUploadLength, u.Offset+u.Size); err != nil {
		return u, err
	}
	switch {
	case u.Length == 0 || u.Length > catalog.MaxFileBytes:
		return u, symhttp.Refuse(http.StatusBadRequest, "blob %s: the size is %d bytes, expected 1 to %d", u.Digest, u.Length, catalog.MaxFileBytes)
	case u.Offset > u.Length || u.Size != u.Length-u.Offset:
		return u, symhttp.Refuse(http.StatusBadRequest, "blob %s: the body contains %d bytes starting at offset %d, but it must end at the file's length of %d", u.Digest, u.Size, u.Offset, u.Length)
	}
	return u, nil
}

func uploadTarget(rq *symhttp.Request) (u upload.Blob, err error) {
	if u.Package, err = catalog.ParsePackageID(rq.Args[0]); err != nil {
		return u, err
	}
	if u.Digest, err = rq.Digest(1); err != nil {
		return u, err
	}
	if len(rq.Request.Header.Peek("Upload-Packed")) > 0 { // the body would be mistaken for the uncompressed file
		return u, symhttp.RefuseWith(http.StatusBadRequest, remedy.Say("upload the file uncompressed, or in parts with `%s: %s`", api.HeaderUploadPart, upload.MSZIP),
			"blob %s: the Upload-Packed header is not supported", u.Digest)
	}
	return u, nil
}

// lengthHeader reads a header that counts bytes.
func lengthHeader(rq *symhttp.Request, name string, missing int64) (int64, error) {
	text := string(rq.Request.Header.Peek(name))
	if text == "" {
		return missing, nil
	}
	n, ok := deliver.ParseOffset(text)
	if !ok || n > catalog.MaxFileBytes {
		return 0, symhttp.Refuse(http.StatusBadRequest, "header %s %q: expected a number of bytes up to %d", name, symhttp.Clip(text), catalog.MaxFileBytes)
	}
	return n, nil
}
