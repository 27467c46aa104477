package apiv1

import (
	"fmt"
	"io"
	"net/http"
	"net/url"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

var archiveParams = []openapi.Param{packageParam, openapi.InPath[string]("name", "name of the archive")}

// addArchive adds the files in an archive to a package, for people who push without
// the agent.
func (h pushes) addArchive(rq *symhttp.Request) (api.ArchiveResponse, error) {
	ar, err := archiveOf(rq)
	if err != nil {
		return api.ArchiveResponse{}, err
	}
	return symhttp.Receive(rq, fmt.Sprintf("archive %q", ar.Name), ar.Size, func(body io.Reader) (api.ArchiveResponse, error) {
		return h.node.AddArchive(rq.Context(), ar, body)
	})
}

// earlyArchive refuses an archive before the client sends it.
func (h pushes) earlyArchive(rq *symhttp.Request) (answered bool, err error) {
	ar, err := archiveOf(rq)
	if err != nil {
		return false, err
	}
	ctx, cancel := rq.Call()
	defer cancel()
	return false, h.node.ArchiveState(ctx, ar)
}

// archiveOf reads the path and the headers of a request with an archive.
func archiveOf(rq *symhttp.Request) (ar upload.Archive, err error) {
	if ar.Package, err = catalog.ParsePackageID(rq.Args[0]); err != nil {
		return ar, err
	}
	if ar.Name, err = url.PathUnescape(rq.Args[1]); err == nil {
		err = symid.CheckName(ar.Name)
	}
	if err != nil {
		return ar, symhttp.Refuse(http.StatusBadRequest, "archive %q: %v", symhttp.Clip(rq.Args[1]), err)
	}
	ar.Size = int64(rq.Request.Header.ContentLength())
	switch {
	case len(rq.Request.Header.Peek("Transfer-Encoding")) > 0 || ar.Size < 0:
		return ar, symhttp.Refuse(http.StatusLengthRequired, "archive %q: the Content-Length header is required", ar.Name)
	case ar.Size == 0 || ar.Size > catalog.MaxFileBytes:
		return ar, symhttp.Refuse(http.StatusBadRequest, "archive %q: the size is %d bytes, expected 1 to %d", ar.Name, ar.Size, catalog.MaxFileBytes)
	}
	return ar, nil
}
