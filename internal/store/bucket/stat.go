package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// Stat checks that an object can be read, and returns its metadata. It reads one byte instead of using HEAD, because a HEAD
// response contains no error code and succeeds for archived objects. An empty object may need a second request.
func (b *Bucket) Stat(ctx context.Context, key string) (o Object, err error) {
	err = b.read(ctx, key, func() (err error) {
		o, err = b.stat(ctx, key, "bytes=0-0")
		if errors.Is(err, ErrDamaged) { // an empty object has no such range
			o, err = b.stat(ctx, key, "")
		}
		return err
	})
	return o, err
}

// stat sends one GET request for byteRange, and takes the object's metadata from the response headers.
func (b *Bucket) stat(ctx context.Context, key, byteRange string) (Object, error) {
	body, header, err := b.service.get(ctx, b.url.prefix+key, byteRange)
	if err != nil {
		return Object{}, err
	}
	defer body.Close()
	start, err := io.ReadAll(io.LimitReader(body, 2)) // reaching the end makes the connection reusable
	if err != nil {
		return Object{}, err
	}
	total := header.Get("Content-Length")
	if sent := header.Get("Content-Range"); sent != "" {
		_, total, _ = strings.Cut(sent, "/")
	}
	size, err := strconv.ParseInt(total, 10, 64)
	if err != nil || size < 0 {
		return Object{}, unsuitable("does not report the object's size")
	}
	modified, err := http.ParseTime(header.Get("Last-Modified"))
	if err != nil {
		return Object{}, errNoService
	}
	if size > 0 && len(start) == 0 {
		return Object{}, io.ErrUnexpectedEOF
	}
	return Object{Key: key, Size: size, Modified: modified, Expires: expiryRule(header.Get("X-Amz-Expiration"))}, nil
}

// expiryRule names the rule in a header of the form `expiry-date="DATE", rule-id="ID"`. The id is URL-encoded.
func expiryRule(header string) string {
	if !strings.Contains(header, "expiry-date") {
		return ""
	}
	_, id, _ := strings.Cut(header, `rule-id="`)
	id, _, _ = strings.Cut(id, `"`)
	if plain, err := url.PathUnescape(id); err == nil {
		id = plain
	}
	id = printable(strings.ToValidUTF8(id, ""))
	if id == "" {
		return "a lifecycle rule"
	}
	return fmt.Sprintf("the lifecycle rule %.64q", id)
}
