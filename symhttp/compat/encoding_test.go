package compat

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
)

const lowLimit = 10_000

func packed[W io.WriteCloser](newWriter func(io.Writer) W, text string) string {
	var b bytes.Buffer
	w := newWriter(&b)
	io.WriteString(w, text)
	w.Close()
	return b.String()
}

func decodeAll(encoding string, body io.Reader) (string, error) {
	r, err := decode(encoding, body, container.Limits{Ratio: 10, RatioFrom: lowLimit})
	if err != nil {
		return "", err
	}
	content, err := io.ReadAll(r)
	return string(content), err
}

func TestDecode(t *testing.T) {
	text := strings.Repeat("a", lowLimit)
	z := packed(zlib.NewWriter, text)
	for encoding, body := range map[string]string{"identity": text, "deflate": z, "Deflate": z[2 : len(z)-4], "gzip": packed(gzip.NewWriter, text)} {
		if got, err := decodeAll(encoding, strings.NewReader(body)); err != nil || got != text {
			t.Errorf("decode(%s) = %d bytes, %v, want %d", encoding, len(got), err, len(text))
		}
	}
	for _, tt := range []struct{ encoding, body, want string }{
		{"br", z, "use deflate, gzip or no encoding"},
		{"gzip", z, "invalid header"},
		{"gzip", "", "cannot decode"},
		{"deflate", "", "unexpected EOF"},
		{"deflate", z[:len(z)-1], "unexpected EOF"},
		{"deflate", z[:len(z)-1] + "x", "checksum"},
		{"deflate", z + z, "data after the end"},
		{"deflate", packed(zlib.NewWriter, text+"a"), "ratio of 10 to 1"},
	} {
		if _, err := decodeAll(tt.encoding, strings.NewReader(tt.body)); !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(errmsg.Line(err), tt.want) {
			t.Errorf("decode(%s, %q) = %v, want ErrInvalid with %q", tt.encoding, tt.body, err, tt.want)
		}
	}
	for n := range len(z) + 1 {
		if _, err := decodeAll("deflate", io.MultiReader(strings.NewReader(z[:n]), iotest.ErrReader(io.ErrUnexpectedEOF))); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("decode of a connection that breaks after %d bytes = %v, want ErrUnavailable", n, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add("deflate", packed(zlib.NewWriter, "a"))
	f.Add("gzip", packed(gzip.NewWriter, "a"))
	f.Fuzz(func(t *testing.T, encoding, body string) {
		got, err := decodeAll(encoding, strings.NewReader(body))
		if err != nil && !errors.Is(err, catalog.ErrInvalid) || len(got) > max(lowLimit, 10*len(body)) {
			t.Fatalf("decode = %d bytes, %v, want a bounded result or ErrInvalid", len(got), err)
		}
	})
}
