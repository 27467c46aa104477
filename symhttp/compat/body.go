package compat

import (
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/symhttp"
)

// maxParts bounds the parts of a form.
const maxParts = 100

// Receive passes the body of an upload to read. The body may be chunked and compressed.
func Receive(rq *symhttp.Request, read func(body io.Reader) error) error {
	size := max(int64(rq.Request.Header.ContentLength()), -1)
	if size > catalog.MaxFileBytes {
		return symhttp.Refuse(http.StatusRequestEntityTooLarge, "the request body is too large: %d bytes, the limit is %d", size, catalog.MaxFileBytes)
	}
	_, err := symhttp.Receive(rq, "upload", size, func(body io.Reader) (symhttp.Done, error) {
		content, err := decode(string(rq.Request.Header.ContentEncoding()), body, container.DefaultLimits())
		if err == nil {
			err = read(content)
		}
		return symhttp.Done{}, err
	})
	return err
}

// ReceiveForm is Receive for multipart/form-data. It calls visit with the name and the content of each part.
func ReceiveForm(rq *symhttp.Request, visit func(name string, content Part) error) error {
	return Receive(rq, func(body io.Reader) error { return readForm(string(rq.Request.Header.ContentType()), body, visit) })
}

// ReceiveArchive passes the first part of a form to d.Keep. It ignores the name of the part and all other parts, as NuGet demands.
func ReceiveArchive(rq *symhttp.Request, d upload.Draft) (archive *io.SectionReader, err error) {
	err = ReceiveForm(rq, func(_ string, content Part) (err error) {
		if archive == nil {
			archive, err = d.Keep(rq.Context(), content)
		}
		return err
	})
	if err == nil && archive == nil {
		err = symhttp.Refuse(http.StatusBadRequest, "the multipart form is empty: it must contain the package")
	}
	return archive, err
}

func readForm(contentType string, body io.Reader, visit func(name string, content Part) error) error {
	kind, params, _ := mime.ParseMediaType(contentType) // after an error there is no boundary
	if kind != "multipart/form-data" || params["boundary"] == "" {
		return symhttp.Refuse(http.StatusBadRequest, "unsupported Content-Type %q: expected multipart/form-data with a boundary", symhttp.Clip(contentType))
	}
	in := &watchedBody{r: body}
	form := multipart.NewReader(in, params["boundary"])
	for range maxParts + 1 {
		part, err := form.NextRawPart()
		if err == io.EOF { // a wrapped io.EOF means that the last boundary is missing
			return in.discardRest()
		}
		if err != nil {
			return in.explain(err)
		}
		if err := visit(part.FormName(), Part{part, in}); err != nil {
			return err
		}
	}
	return symhttp.Refuse(http.StatusBadRequest, "the form exceeds the limit of %d parts", maxParts)
}

// A watchedBody records whether the connection has failed. Parsers have the same errors for this and for malformed bytes, but
// only the first is worth a retry.
type watchedBody struct {
	r    io.Reader
	read int64
	err  error // of r
}

// Read implements io.Reader.
func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.r.Read(p)
	b.read += int64(n)
	if err != nil && err != io.EOF { // a wrapped io.EOF means that the connection ended early
		b.err = err
	}
	return n, err
}

// discardRest reads the body to its end. After a long wait for the verdict the server could not read it any more, and would reset the
// connection.
func (b *watchedBody) discardRest() error {
	if _, err := io.Copy(io.Discard, b); err != nil {
		return b.explain(err)
	}
	return nil
}

// explain says whether the connection or the form has caused an error.
func (b *watchedBody) explain(err error) error {
	if errors.Is(b.err, catalog.ErrInvalid) { // from decode
		return b.err
	}
	if b.err != nil {
		return errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
	}
	return symhttp.Refuse(http.StatusBadRequest, "the form is malformed or incomplete: %.200v", err)
}

// A Part is the content of one part.
type Part struct {
	part *multipart.Part
	body *watchedBody
}

// FileName returns the last element of the file name of the part, or an empty text.
func (p Part) FileName() string { return p.part.FileName() }

// Read implements io.Reader.
func (p Part) Read(b []byte) (int, error) {
	n, err := p.part.Read(b)
	if err != nil && err != io.EOF { //nolint:errorlint // only the plain io.EOF ends a part
		err = p.body.explain(err)
	}
	return n, err
}
