package breakpad

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"strings"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/symhttp"
	"symkeep/symhttp/compat"
)

// postForm answers the only request of v1. Clients accept only the status 200, and do not show the body of an error.
func (h handlers) postForm(rq *symhttp.Request, product string) error {
	id, err := compat.Submit(rq, h.node, func(ctx context.Context, d upload.Draft) (upload.Description, error) {
		f := form{draft: d}
		err := compat.ReceiveForm(rq, func(name string, content compat.Part) error { return f.readPart(ctx, name, content) })
		if err == nil && !f.hasFile {
			err = symhttp.Refuse(http.StatusBadRequest, "symbol_file is missing from the form")
		}
		return upload.Description{Client: client, Product: product, Version: f.version}, cmp.Or(err, f.symbol.checkID())
	})
	if err != nil {
		return err
	}
	verdict, err := h.awaitGood(rq, id)
	if err == nil {
		symhttp.Text(rq.RequestCtx, http.StatusOK, verdict.Text()+"\n")
	}
	return err
}

// A form is the body of a request. Its parts may have any order.
type form struct {
	draft   upload.Draft
	hasFile bool
	symbol  symbol
	version string
}

func (f *form) readPart(ctx context.Context, name string, content io.Reader) (err error) {
	switch name {
	case "symbol_file":
		if f.hasFile {
			return symhttp.Refuse(http.StatusBadRequest, "the form contains more than one symbol_file")
		}
		f.hasFile, err = true, f.symbol.addTo(ctx, f.draft, content)
	case "debug_file":
		f.symbol.name, err = readField(name, content)
	case "debug_identifier":
		f.symbol.id, err = readField(name, content)
	case "version":
		f.version, err = readField(name, content)
	}
	return err
}

func readField(name string, content io.Reader) (string, error) {
	text, err := io.ReadAll(io.LimitReader(content, catalog.MaxText+1))
	if err == nil && len(text) > catalog.MaxText {
		err = symhttp.Refuse(http.StatusBadRequest, "field %s exceeds the limit of %d bytes", name, catalog.MaxText)
	}
	return strings.TrimSpace(string(text)), err
}
