package symhttp

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/deliver"
	"symkeep/internal/upload"
	"symkeep/symhttp/openapi"
)

// chunkBytes is how much of a body has to arrive within Config.ChunkTimeout.
const chunkBytes = 64 << 10

// uploadParams are headers of an upload. The first one may also come with the question for its state.
var uploadParams = []openapi.Param{
	headerParam[catalog.Digest](api.HeaderUploadPacked, "SHA-256 of the packed file, if packed bytes are sent"),
	headerParam[int64](api.HeaderUploadOffset, "offset of the first byte of the body in the file; 0 by default"),
	headerParam[int64](api.HeaderUploadLength, "size of the whole file in bytes; by default the offset plus the size of the body"),
}

// upload takes the bytes of a blob, raw or packed, from an offset to their end. They
// are never buffered here.
func (a *agents) upload(rc *fasthttp.RequestCtx, args []string) (catalog.Receipt, error) {
	u, err := uploadOf(rc, args)
	if err != nil {
		return catalog.Receipt{}, err
	}
	return receive(a, rc, "blob "+u.Digest.String(), u.Size, func(body io.Reader) (catalog.Receipt, error) {
		r, err := a.node.Upload(withCaller(a.base, rc), u, body)
		if err == nil {
			rc.Response.Header.Set(api.HeaderUploadOffset, strconv.FormatInt(u.Length, 10))
		}
		return r, err
	})
}

// receive returns what take makes of a body of size bytes, if there is a place for one more.
func receive[T any](a *agents, rc *fasthttp.RequestCtx, what string, size int64, take func(body io.Reader) (T, error)) (answer T, err error) {
	select {
	case a.slots <- struct{}{}:
		defer func() { <-a.slots }()
	default:
		return answer, fmt.Errorf("%s: %d uploads are running, and this node accepts no more: %w", what, cap(a.slots), catalog.ErrUnavailable)
	}
	return receiveWaiting(a, rc, size, take)
}

// receiveWaiting is receive for a take that limits by itself how many bodies are received at once, and may wait. Waiting
// requests leave the places to pushes.
func receiveWaiting[T any](a *agents, rc *fasthttp.RequestCtx, size int64, take func(body io.Reader) (T, error)) (T, error) {
	b := newUploadBody(rc, size, a.cfg.ChunkTimeout)
	a.metrics.uploadBegins()
	answer, err := take(b)
	a.metrics.uploadEnds(b.close())
	return answer, err
}

// uploadOf reads what an upload announces.
func uploadOf(rc *fasthttp.RequestCtx, args []string) (upload.Blob, error) {
	u, err := uploadTarget(rc, args)
	if err != nil {
		return u, err
	}
	if u.Offset, err = lengthHeader(rc, api.HeaderUploadOffset, 0); err != nil {
		return u, err
	}
	u.Anew = len(rc.Request.Header.Peek(api.HeaderUploadOffset)) == 0
	u.Size = int64(rc.Request.Header.ContentLength())
	if len(rc.Request.Header.Peek("Transfer-Encoding")) > 0 || u.Size < 0 {
		return u, refuse(http.StatusLengthRequired, "blob %s: no Content-Length, wanted the number of bytes that follow", u.Digest)
	}
	if u.Length, err = lengthHeader(rc, api.HeaderUploadLength, u.Offset+u.Size); err != nil {
		return u, err
	}
	switch {
	case u.Length == 0 || u.Length > catalog.MaxFileBytes:
		return u, refuse(http.StatusBadRequest, "blob %s: %d bytes, wanted 1 to %d", u.Digest, u.Length, catalog.MaxFileBytes)
	case u.Offset > u.Length || u.Size != u.Length-u.Offset:
		return u, refuse(http.StatusBadRequest, "blob %s: %d bytes from offset %d on, wanted all bytes up to the length %d", u.Digest, u.Size, u.Offset, u.Length)
	}
	return u, nil
}

func uploadTarget(rc *fasthttp.RequestCtx, args []string) (u upload.Blob, err error) {
	if u.Package, err = catalog.ParsePackageID(args[0]); err != nil {
		return u, err
	}
	if u.Digest, err = digest(args[1]); err != nil {
		return u, err
	}
	if packed := string(rc.Request.Header.Peek(api.HeaderUploadPacked)); packed != "" {
		if u.Packed, err = catalog.ParseDigest(packed); err != nil {
			return u, refuse(http.StatusBadRequest, "header %s %q: wanted 64 hexadecimal digits", api.HeaderUploadPacked, clip(packed))
		}
	}
	return u, nil
}

// lengthHeader reads a header that counts bytes.
func lengthHeader(rc *fasthttp.RequestCtx, name string, missing int64) (int64, error) {
	text := string(rc.Request.Header.Peek(name))
	if text == "" {
		return missing, nil
	}
	n, ok := deliver.ParseOffset(text)
	if !ok || n > catalog.MaxFileBytes {
		return 0, refuse(http.StatusBadRequest, "header %s %q: wanted a number of bytes up to %d", name, clip(text), catalog.MaxFileBytes)
	}
	return n, nil
}

// uploadState tells where an upload has to go on.
func (a *agents) uploadState(rc *fasthttp.RequestCtx, args []string) {
	u, err := uploadTarget(rc, args)
	if err != nil {
		a.fail(rc, err)
		return
	}
	ctx, cancel := a.call(rc)
	defer cancel()
	st, err := a.node.UploadState(ctx, u)
	if err != nil {
		a.fail(rc, err)
		return
	}
	rc.Response.Header.Set(api.HeaderUploadTakes, api.UploadTakes)
	rc.Response.Header.Set(api.HeaderUploadOffset, strconv.FormatInt(st.Offset, 10))
	if st.Length > 0 {
		rc.Response.Header.Set(api.HeaderUploadLength, strconv.FormatInt(st.Length, 10))
	}
	a.stamp(rc)
	empty(rc, http.StatusOK)
}

// expect decides on "Expect: 100-continue", before the client sends the body:
// what can be answered from the header is. The answer closes the connection.
func (a *agents) expect(rc *fasthttp.RequestCtx) (status int) {
	defer func() {
		if r := recover(); r != nil {
			a.panicked(rc, r)
			status = http.StatusInternalServerError
		}
	}()
	defer a.conns.BeforeContinue(rc)()
	if a.early(rc) {
		return rc.Response.StatusCode()
	}
	return http.StatusContinue
}

// early answers a request from its header if it can.
func (a *agents) early(rc *fasthttp.RequestCtx) bool {
	path := rawPath(rc)
	if !strings.HasPrefix(path, "/api/") {
		if rc.IsGet() || rc.IsHead() || isPage(path) {
			return false // there is no body, or it is a form
		}
		miss(rc)
		return true
	}
	r, args, _ := a.table.find(string(rc.Method()), path)
	if r == nil {
		a.serve(rc, a.table, path)
		return true
	}
	if err := a.authorize(rc, r, args); err != nil {
		a.fail(rc, err)
		a.audit(rc, r, args)
		return true
	}
	if r.path == findFileRoute {
		_, err := parseFile(rc)
		if err != nil {
			a.fail(rc, err)
		}
		return err != nil
	}
	if r.method != "PUT" {
		if n := int64(rc.Request.Header.ContentLength()); n > a.cfg.JSONBytes {
			a.fail(rc, refuse(http.StatusRequestEntityTooLarge, "body of %d bytes, at most %d are accepted", n, a.cfg.JSONBytes))
			return true
		}
		return false
	}
	if r.path == archiveRoute {
		return a.earlyArchive(rc, args)
	}
	u, err := uploadOf(rc, args)
	if err != nil {
		a.fail(rc, err)
		return true
	}
	ctx, cancel := a.call(rc)
	defer cancel()
	st, err := a.node.UploadState(ctx, u)
	switch {
	case err != nil:
		a.fail(rc, err)
	case st.Receipt != nil:
		rc.Response.Header.Set(api.HeaderUploadOffset, strconv.FormatInt(u.Length, 10))
		a.reply(rc, http.StatusOK, st.Receipt)
	case st.Offset != u.Offset && !u.Anew:
		a.fail(rc, &upload.OffsetError{Digest: u.Digest, Found: u.Offset, Acked: st.Offset})
	default:
		return false
	}
	return true
}

// uploadBody reads exactly the announced bytes of a request, or all if none are announced, and moves the read
// deadline as they come. It ends with its handler: later reads fail without
// touching the request.
type uploadBody struct {
	timeout time.Duration

	mu    sync.Mutex // held while reading: close waits for a read in flight
	rc    *fasthttp.RequestCtx
	r     io.Reader
	size  int64 // -1: unknown
	read  int64
	fresh int64         // bytes of the present chunk that were read
	left  time.Duration // how long the client may take for the rest of the chunk. The time between two reads does not count
}

var errBodyClosed = errors.New("the request of this body is over")

func newUploadBody(rc *fasthttp.RequestCtx, size int64, timeout time.Duration) *uploadBody {
	b := &uploadBody{timeout: timeout, rc: rc, r: rc.RequestBodyStream(), size: size, fresh: chunkBytes}
	if b.r == nil {
		b.r = strings.NewReader("")
	}
	return b
}

// Read implements io.Reader. A body that ends early is io.ErrUnexpectedEOF.
func (b *uploadBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.rc == nil:
		return 0, errBodyClosed
	case b.read == b.size:
		return 0, io.EOF
	case b.fresh >= chunkBytes:
		b.fresh, b.left = 0, b.timeout
	}
	begun := time.Now()
	if err := b.rc.SetReadDeadline(begun.Add(b.left)); err != nil {
		return 0, err
	}
	defer func() { b.left -= time.Since(begun) }()
	if b.size >= 0 {
		p = p[:min(int64(len(p)), b.size-b.read)]
	}
	n, err := b.r.Read(p)
	b.read += int64(n)
	b.fresh += int64(n)
	if b.size < 0 {
		return n, err
	}
	if err == io.EOF {
		if err = nil; b.read < b.size {
			err = fmt.Errorf("body ends after %d of %d bytes: %w", b.read, b.size, io.ErrUnexpectedEOF)
		}
	}
	return n, err
}

// close returns how many bytes were read.
func (b *uploadBody) close() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rc, b.r = nil, nil
	return b.read
}
