package apiv1

import (
	"context"
	"io"
	"net/http"
	"path"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// MaxFileKeys bounds the keys of one file that the server looks up. A large process has about 3,000.
const MaxFileKeys = 20_000

var findFileParams = []openapi.Param{openapi.InQuery[string]("name", "name of the file, such as crash.dmp")}

// findFile reports which keys in a file are served, or why not. The file is a dump, crash report, log, symbol
// file or program.
func (h finder) findFile(rq *symhttp.Request) (api.FileReport, error) {
	f, err := parseFile(rq, "find")
	if err != nil {
		return api.FileReport{}, err
	}
	ctx, stop := rq.WhileClientWaits(rq.Context())
	defer stop()
	s, err := symhttp.ReceiveUnlimited(rq, f.Size, func(body io.Reader) (dumps.Subject, error) {
		return h.uploaded.FileKeys(ctx, f, body)
	})
	if err != nil {
		return api.FileReport{}, err
	}
	return h.reportFile(ctx, f.Name, s)
}

// earlyFile refuses a file before the client sends it.
func earlyFile(rq *symhttp.Request) (answered bool, err error) {
	_, err = parseFile(rq, "find")
	return false, err
}

// parseFile reads the query and the header of a request with a file. If the file is too large, the error recommends command.
func parseFile(rq *symhttp.Request, command string) (upload.File, error) {
	name := strings.ReplaceAll(rq.Query("name"), `\`, "/")
	f := upload.File{Name: path.Base(name), Size: max(-1, int64(rq.Request.Header.ContentLength()))}
	if name == "" {
		f.Name = "file"
	}
	switch {
	case len(f.Name) > symid.MaxName:
		return f, symhttp.Refuse(http.StatusBadRequest, "the file name is %d bytes long, but the limit is %d", len(f.Name), symid.MaxName)
	case f.Size == 0:
		return f, symhttp.RefuseWith(http.StatusBadRequest, remedy.Say("send the contents of a file"),
			"the request body is empty")
	case f.Size > api.MaxFindFile:
		return f, symhttp.RefuseWith(http.StatusRequestEntityTooLarge, remedy.Say("use `symkeep %s FILE` to read it on your machine", command),
			"the file is %d bytes, but the server accepts at most %d", f.Size, api.MaxFindFile)
	}
	return f, nil
}

// reportFile looks up the keys of a file in several calls, each with a part of the keys.
func (h finder) reportFile(ctx context.Context, name string, s dumps.Subject) (api.FileReport, error) {
	if n := len(s.Queries); n > MaxFileKeys {
		return api.FileReport{}, errmsg.New(catalog.ErrInvalid, remedy.Say("use `symkeep find FILE` instead"),
			"%s: the file contains %d keys, but the server looks up at most %d", name, n, MaxFileKeys)
	}
	return s.Report(func(part []api.FindQuery) ([]api.FindResponse, error) {
		for i := range part {
			part[i].Q = access.Redact(part[i].Q) // logs contain URLs of debuggers, which may contain a token
		}
		call, cancel := context.WithTimeout(ctx, symhttp.CallTimeout)
		defer cancel()
		return h.findKeys(call, api.FindRequest{Queries: part, Behind: true})
	})
}
