package symhttp

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/access"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/subject"
	"symkeep/internal/symid"
	"symkeep/internal/upload"
	"symkeep/symhttp/openapi"
)

// findFileRoute is the route whose request body is the file to search.
const findFileRoute = "/api/v1/find/file"

// maxFileKeys bounds the keys of one file that the server looks up. A large process has about 3,000.
const maxFileKeys = 20_000

// A FileReader finds the keys in a file that a debugger would request.
type FileReader interface {
	// FileKeys receives a file, and deletes it before it returns. The error wraps catalog.ErrInvalid if the file has no keys.
	FileKeys(ctx context.Context, f upload.File, body io.Reader) (subject.Subject, error)
}

var findFileParams = []openapi.Param{queryParam[string]("name", "name of the file, such as crash.dmp")}

// findFile reports which keys in a file are served, or why not. The file is a dump, crash report, log, symbol
// file or program.
func (a *agents) findFile(rc *fasthttp.RequestCtx, _ []string) (api.FileReport, error) {
	f, err := parseFile(rc)
	if err != nil {
		return api.FileReport{}, err
	}
	ctx := withCaller(a.base, rc)
	s, err := receiveWaiting(a, rc, f.Size, func(body io.Reader) (subject.Subject, error) {
		return a.node.FileKeys(ctx, f, body)
	})
	if err != nil {
		return api.FileReport{}, err
	}
	return a.reportFile(ctx, f.Name, s)
}

// parseFile reads the query and the header of a request with a file.
func parseFile(rc *fasthttp.RequestCtx) (upload.File, error) {
	name := strings.ReplaceAll(string(rc.QueryArgs().Peek("name")), `\`, "/")
	f := upload.File{Name: path.Base(name), Size: max(-1, int64(rc.Request.Header.ContentLength()))}
	if name == "" {
		f.Name = "file"
	}
	switch {
	case len(f.Name) > symid.MaxName:
		return f, refuse(http.StatusBadRequest, "name of %d bytes: wanted a file name of at most %d", len(f.Name), symid.MaxName)
	case f.Size == 0:
		return f, refuse(http.StatusBadRequest, "body is empty, wanted the bytes of a file")
	case f.Size > api.MaxFindFile:
		return f, refuse(http.StatusRequestEntityTooLarge, "file of %d bytes, but the server accepts at most %d: `symkeep find FILE` reads it on your machine", f.Size, api.MaxFindFile)
	}
	return f, nil
}

// reportFile looks up the keys of a file in several calls, each with a part of the keys.
func (a *agents) reportFile(ctx context.Context, name string, s subject.Subject) (api.FileReport, error) {
	if n := len(s.Queries); n > maxFileKeys {
		return api.FileReport{}, fmt.Errorf("%s: %d keys, but the server looks up at most %d: `symkeep find FILE` accepts more: %w", name, n, maxFileKeys, catalog.ErrInvalid)
	}
	return s.Report(func(part []api.FindQuery) ([]api.FindResponse, error) {
		for i := range part {
			part[i].Q = access.Redact(part[i].Q) // logs contain URLs of debuggers, which may contain a token
		}
		call, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		return a.findKeys(call, api.FindRequest{Queries: part, Behind: true})
	})
}
