package peerv1

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strconv"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// An opener opens the file with an id.
type opener[ID any] func(context.Context, ID) (deliver.Blob, error)

// download returns a handler that sends the file whose id is in the path.
func download[ID any](idOf func(*symhttp.Request) (ID, error), open opener[ID], param openapi.Param) symhttp.Handler {
	handle := func(rq *symhttp.Request) error {
		id, err := idOf(rq)
		if err != nil {
			return err
		}
		ctx, cancel := rq.Call()
		defer cancel()
		b, err := open(ctx, id)
		if err != nil {
			return err
		}
		return send(rq, b)
	}
	return symhttp.Handler{Handle: handle, Call: openapi.Call{Params: []openapi.Param{param}}}
}

func digestOf(rq *symhttp.Request) (catalog.Digest, error) { return rq.Digest(0) }

func packageOf(rq *symhttp.Request) (catalog.PackageID, error) {
	return catalog.ParsePackageID(rq.Args[0])
}

// asBlob returns an opener for plain files.
func asBlob[ID any](open func(ID) (*os.File, int64, error)) opener[ID] {
	return func(_ context.Context, id ID) (deliver.Blob, error) {
		file, size, err := open(id)
		if err != nil {
			return nil, err
		}
		return deliver.FileBlob(file, size), nil
	}
}

// send sends a file, whole or a range, by sendfile, and closes it. It does not verify the bytes.
func send(rq *symhttp.Request, b deliver.Blob) error {
	part, result := deliver.Span{N: b.Size()}, deliver.RangeWhole
	if lines := rq.Request.Header.PeekAll("Range"); len(lines) == 1 {
		part, result = deliver.ParseRange(string(lines[0]), b.Size())
	}
	if result == deliver.RangeOut {
		rq.Response.Header.Set("Content-Range", "bytes */"+strconv.FormatInt(b.Size(), 10))
		defer b.Close()
		return symhttp.Refuse(http.StatusRequestedRangeNotSatisfiable, "blob %s: range %q is invalid for a size of %d bytes", rq.Args[0], rq.Request.Header.Peek("Range"), b.Size())
	}
	rq.SendPacked(b, part)
	rq.Response.Header.Set("Accept-Ranges", "bytes")
	if result == deliver.RangePart {
		rq.SetStatusCode(http.StatusPartialContent)
		rq.Response.Header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", part.Off, part.End()-1, b.Size()))
	}
	return nil
}
