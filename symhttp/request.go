package symhttp

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"reflect"
	"strconv"

	"github.com/valyala/fasthttp"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
	"symkeep/symhttp/gate"
)

// A Request is one request for a route. It is valid until its handler returns.
type Request struct {
	*fasthttp.RequestCtx
	Server *Server
	Args   []string // the elements of the path that match a * of the route, not decoded

	unlimited bool           // see OneAtATime
	strict    []reflect.Type // the structs whose fields the body may have; nil: it may have any field
	body      []byte         // if OneAtATime has read it
}

// Call returns a context for one call into the node. It contains the caller of the request, and ends after CallTimeout.
func (rq *Request) Call() (context.Context, context.CancelFunc) {
	if rq.unlimited {
		return context.WithCancel(rq.WaitContext())
	}
	return context.WithTimeout(rq.Context(), CallTimeout)
}

// Context returns a context that contains the caller of the request and has no time limit.
func (rq *Request) Context() context.Context { return gate.WithCaller(rq.Server.base, rq.RequestCtx) }

// WaitContext is Context for a request that waits for news. It ends as soon as the server begins to stop, because the client can
// ask another node.
func (rq *Request) WaitContext() context.Context {
	return gate.WithCaller(rq.Server.waits, rq.RequestCtx)
}

// Client returns the address of the client, and whether nobody else could read the request on its way.
func (rq *Request) Client() (from netip.Addr, private bool) {
	return rq.Server.cfg.Proxies.Client(rq.RequestCtx)
}

// Address returns the scheme, host and port at which the client has reached the server, such as https://symbols.example.org. URLs
// in answers begin with it.
func (rq *Request) Address() string { return rq.Server.cfg.Proxies.Address(rq.RequestCtx) }

// Query returns a parameter of the query, or an empty text.
func (rq *Request) Query(name string) string { return string(rq.QueryArgs().Peek(name)) }

// Number returns a parameter of the query that must be from lo to hi. If there is no such parameter, it returns missing.
func (rq *Request) Number(name string, missing, lo, hi int) (int, error) {
	text := rq.Query(name)
	if text == "" {
		return missing, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < lo || n > hi {
		return 0, Refuse(http.StatusBadRequest, "invalid %s %q: expected a number from %d to %d", name, Clip(text), lo, hi)
	}
	return n, nil
}

// Digest returns the digest in Args[i].
func (rq *Request) Digest(i int) (catalog.Digest, error) {
	d, err := catalog.ParseDigest(rq.Args[i])
	if err != nil {
		return d, &refusal{http.StatusBadRequest, errors.Join(err, catalog.ErrInvalid)}
	}
	return d, nil
}

// ErrEmptyBody is the error of ReadJSON for a request without a body. The header of a chunked request does not show that.
var ErrEmptyBody = Refuse(http.StatusBadRequest, "the request body is empty: expected a JSON object")

// ReadJSON decodes a body of at most Config.JSONBytes into v. It ignores unknown fields, unless the handler is Strict.
func (rq *Request) ReadJSON(v any) error {
	b, err := rq.ReadBody(rq.Server.cfg.JSONBytes)
	if err != nil {
		return err
	}
	if len(bytes.TrimSpace(b)) == 0 {
		return ErrEmptyBody
	}
	rq.SetUserValue(bodyKey{}, b)
	if err := json.Unmarshal(b, v); err != nil {
		return Refuse(http.StatusBadRequest, "the request body is not the expected JSON object: %v", err)
	}
	if rq.strict != nil {
		return checkFields(b, "", rq.strict...)
	}
	return nil
}

// ReadBody returns a body of at most limit bytes. It counts the bytes, because Content-Length may be wrong.
func (rq *Request) ReadBody(limit int64) ([]byte, error) {
	n := int64(rq.Request.Header.ContentLength())
	if n > limit {
		return nil, Refuse(http.StatusRequestEntityTooLarge, "the request body is too large: %d bytes, the limit is %d", n, limit)
	}
	r := rq.RequestBodyStream()
	if rq.body != nil {
		r = bytes.NewReader(rq.body)
	}
	if r == nil {
		return nil, nil
	}
	b, err := io.ReadAll(io.LimitReader(r, limit+1))
	switch {
	case err != nil:
		return nil, Refuse(http.StatusBadRequest, "the request body was truncated after %d bytes: %v", len(b), err)
	case int64(len(b)) > limit:
		return nil, Refuse(http.StatusRequestEntityTooLarge, "the request body exceeds the limit of %d bytes", limit)
	case n >= 0 && int64(len(b)) < n:
		return nil, Refuse(http.StatusBadRequest, "the request body is %d bytes, but Content-Length is %d", len(b), n)
	}
	return b, nil
}

// Reply answers with status 200 and a JSON value.
func (rq *Request) Reply(value any) { rq.Server.Reply(rq.RequestCtx, http.StatusOK, value) }

// AfterAnswer calls f when the answer is sent, or the connection has failed.
func (rq *Request) AfterAnswer(f func()) {
	c := closer(f)
	rq.SetUserValue(&c, c) // fasthttp closes the values of a request
}

type closer func()

func (c closer) Close() error {
	c()
	return nil
}

// SendPacked answers with a part of a packed file, and closes the file when the answer ends.
func (rq *Request) SendPacked(b deliver.Blob, part deliver.Span) {
	var src io.Reader = io.NewSectionReader(b, part.Off, part.N)
	newBody := rq.Server.cfg.Pace().NewFileBody
	if f := b.File(); f == nil {
		// Each read of a remote blob is a request, so make them large. The struct hides WriteTo, which would bypass the buffer.
		src = struct{ io.Reader }{bufio.NewReaderSize(src, int(min(part.N, 1<<20)))}
		newBody = rq.Server.cfg.Pace().NewBody
	} else if _, err := f.Seek(part.Off, io.SeekStart); err == nil {
		src = io.LimitReader(f, part.N) // by sendfile
	}
	rq.Server.Stamp(rq.RequestCtx)
	rq.SetContentType("application/octet-stream")
	rq.SetBodyStream(newBody(src, part.N, rq.Conn(), func() { b.Close() }), int(part.N))
}
