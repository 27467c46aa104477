package compat

import (
	"bufio"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"net/http"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp"
)

// decode returns the content of a body with the given Content-Encoding (RFC 9110, section 8.4.1). It applies Ratio and RatioFrom of
// limits. If the client is at fault, errors wrap catalog.ErrInvalid.
func decode(encoding string, body io.Reader, limits container.Limits) (_ io.Reader, err error) {
	encoding = strings.ToLower(strings.TrimSpace(encoding))
	if encoding == "" || encoding == "identity" {
		return body, nil
	}
	d := &decoder{encoding: encoding, body: &watchedBody{r: body}, limits: limits}
	d.packed = bufio.NewReader(d.body)
	switch encoding {
	case "gzip", "x-gzip":
		d.content, err = gzip.NewReader(d.packed)
	case "deflate":
		d.content, err = inflate(d.packed)
	default:
		return nil, symhttp.RefuseWith(http.StatusUnsupportedMediaType, remedy.Say("use deflate, gzip or no encoding"),
			"unsupported Content-Encoding %q", symhttp.Clip(encoding))
	}
	if err != nil {
		return nil, d.explain(err)
	}
	return d, nil
}

// inflate also accepts a stream without the header of zlib, which some libraries send as "deflate".
func inflate(r *bufio.Reader) (io.Reader, error) {
	head, _ := r.Peek(2)
	if len(head) == 2 && head[0]&0x0f == 8 && (int(head[0])<<8|int(head[1]))%31 == 0 { // RFC 1950, section 2.2
		return zlib.NewReader(r)
	}
	return flate.NewReader(r), nil
}

type decoder struct {
	encoding string
	limits   container.Limits
	body     *watchedBody
	packed   *bufio.Reader // reads body
	content  io.Reader     // reads packed
	read     int64         // bytes of content
}

// Read implements io.Reader.
func (d *decoder) Read(p []byte) (int, error) {
	n, err := d.content.Read(p)
	if d.read += int64(n); d.read > max(d.limits.RatioFrom, d.limits.Ratio*d.body.read) {
		return 0, symhttp.RefuseWith(http.StatusRequestEntityTooLarge, remedy.Say("send it without Content-Encoding"),
			"the request body exceeds the maximum compression ratio of %d to 1", d.limits.Ratio)
	}
	if errors.Is(err, io.EOF) {
		if _, err = d.packed.Peek(1); err == nil {
			err = errors.New("unexpected data after the end of the compressed stream")
		}
	}
	if d.body.err != nil || err != nil && !errors.Is(err, io.EOF) {
		err = d.explain(err)
	}
	return n, err
}

// explain says whether the connection or the bytes have caused an error.
func (d *decoder) explain(err error) error {
	if d.body.err != nil {
		return errmsg.Errorf(catalog.ErrUnavailable, "%v", d.body.err)
	}
	return symhttp.Refuse(http.StatusBadRequest, "cannot decode the request body with Content-Encoding %s: %v", d.encoding, err)
}
