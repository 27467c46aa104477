package bucket

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strconv"
)

var errReplaced = &failure{kind: ErrUnavailable, text: "the object was replaced during the download"}

// Get returns the bytes of an object from offset on, and the size of the whole object. An offset other than 0 must be inside
// the object. If the connection breaks, the body resumes with another request. It fails if the object was replaced in between.
// The caller closes the body, but not during a Read: cancel ctx to end a Read.
func (b *Bucket) Get(ctx context.Context, key string, offset int64) (body io.ReadCloser, total int64, err error) {
	d := &download{bucket: b, ctx: ctx, key: key, offset: offset, total: -1}
	if err := b.read(ctx, key, d.request); err != nil {
		return nil, 0, err
	}
	return d, d.total, nil
}

type download struct {
	bucket *Bucket
	ctx    context.Context
	key    string
	offset int64
	total  int64 // -1 before the first answer
	etag   string
	body   io.ReadCloser // nil after the connection broke
	err    error
}

func (d *download) request() error {
	byteRange := ""
	if d.offset != 0 {
		byteRange = fmt.Sprintf("bytes=%d-", d.offset)
	}
	body, header, err := d.bucket.service.get(d.ctx, d.bucket.url.prefix+d.key, byteRange)
	if err != nil {
		return err
	}
	total, err := objectSize(header, d.offset)
	if err == nil && d.total >= 0 && (total != d.total || header.Get("ETag") != d.etag) {
		err = errReplaced
	}
	if err != nil {
		body.Close()
		return err
	}
	d.body, d.total, d.etag = body, total, header.Get("ETag")
	return nil
}

// objectSize returns the size of the whole object, and verifies that the answer begins at offset.
func objectSize(header http.Header, offset int64) (total int64, err error) {
	if offset == 0 {
		if total, err = strconv.ParseInt(header.Get("Content-Length"), 10, 64); err != nil || total < 0 {
			return 0, &failure{kind: ErrRefused, text: "the response has no Content-Length header", advice: "check any proxies in front of the bucket"}
		}
		return total, nil
	}
	var first, last int64
	if _, err := fmt.Sscanf(header.Get("Content-Range"), "bytes %d-%d/%d", &first, &last, &total); err != nil || first != offset {
		return 0, &failure{kind: ErrRefused, text: "the server ignored the Range header", advice: "check any proxies in front of the bucket"}
	}
	if total <= offset {
		return 0, &failure{kind: ErrDamaged, text: fmt.Sprintf("found %d bytes, expected more than %d", total, offset)}
	}
	return total, nil
}

// Read implements io.Reader.
func (d *download) Read(p []byte) (n int, err error) {
	if d.err == nil && d.offset == d.total {
		d.err = io.EOF
	}
	if d.err != nil || len(p) == 0 {
		return 0, d.err
	}
	p = p[:min(int64(len(p)), d.total-d.offset)]
	d.err = d.bucket.read(d.ctx, d.key, func() (err error) {
		if d.body == nil {
			if err := d.request(); err != nil {
				return err
			}
		}
		if n, err = io.ReadAtLeast(d.body, p, 1); err != nil {
			d.disconnect()
		}
		return err
	})
	d.offset += int64(n)
	return n, d.err
}

// Close implements io.Closer.
func (d *download) Close() error {
	d.disconnect()
	d.err = fs.ErrClosed
	return nil
}

func (d *download) disconnect() {
	if d.body != nil {
		d.body.Close()
		d.body = nil
	}
}
