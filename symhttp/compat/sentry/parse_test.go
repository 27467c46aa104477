package sentry

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

func sumOf(text string) upload.SHA1 { return sha1.Sum([]byte(text)) }

// entry returns the JSON of a file of one chunk.
func entry(name, text string) string {
	return fmt.Sprintf(`"%s":{"name":%q,"chunks":["%[1]s"]}`, sumOf(text), name)
}

func TestKey(t *testing.T) {
	key := func(version string, entries ...string) string {
		l, err := parseList([]byte("{" + strings.Join(entries, ",") + "}"))
		if err != nil {
			t.Fatal(err)
		}
		return l.key("app", version)
	}
	a, b, c := entry("app", "a"), entry("app", "b"), entry("lib", "c")
	first := key("1", a, b, c)
	if got := key("1", c, b, a); got != first {
		t.Errorf("key of another order = %s, want %s", got, first)
	}
	for i, other := range []string{key("2", a, b, c), key("1", a, b), key("1", a, b, entry("renamed", "c")), key("1", a, b, entry("lib", "d"))} {
		if other == first {
			t.Errorf("upload %d has the key of another upload", i)
		}
	}
}

func TestBadList(t *testing.T) {
	chunks := func(name string, n int) string {
		return fmt.Sprintf(`"%s":{"name":"a","chunks":[%s]}`, sumOf(name), strings.TrimSuffix(strings.Repeat("null,", n), ","))
	}
	for _, tt := range []struct{ body, want string }{
		{"", "not a JSON object"},
		{"[]", "not a JSON object"},
		{"{" + entry("a", "a"), "not a JSON object"},
		{"{}", "no symbol file"},
		{`{"12":{"name":"a"}}`, `checksum "12": expected 40 hex digits`},
		{"{" + entry("..", "a") + "}", "only of dots"},
		{"{" + chunks("a", 0) + "}", "has 0 chunks"},
		{"{" + chunks("a", 8193) + "}", "expected 1 to 8192"},
		{"{" + strings.Repeat(chunks("a", 8000)+",", 7) + entry("a", "a") + "}", "more than 50000 chunks"},
	} {
		if _, err := parseList([]byte(tt.body)); !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(errmsg.Line(err), tt.want) {
			t.Errorf("parseList(%.80q) = %v, want ErrInvalid with %q", tt.body, err, tt.want)
		}
	}
}

func FuzzList(f *testing.F) {
	f.Add([]byte("{" + entry("app", "a") + "," + entry(`C:\out\app.pdb`, "b") + "}"))
	f.Fuzz(func(t *testing.T, body []byte) {
		files, err := parseList(body)
		if err != nil && !errors.Is(err, catalog.ErrInvalid) {
			t.Fatalf("parseList = %v, want ErrInvalid", err)
		}
		for _, file := range files {
			if symid.CheckName(file.Name) != nil || len(file.Chunks) == 0 {
				t.Fatalf("parseList accepts %+v", file)
			}
		}
	})
}

func gzipped(text string) string {
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	io.WriteString(z, text)
	z.Close()
	return b.String()
}

// A oneChunk is a ChunkStore for one chunk.
type oneChunk struct {
	ChunkStore
	stored []byte
}

func (c *oneChunk) PutChunk(_ context.Context, _ upload.SHA1, r io.Reader) (err error) {
	c.stored, err = io.ReadAll(r)
	return err
}

// put sends content as the chunk with the given text, and returns the error.
func put(t *testing.T, field, content, text string) error {
	store := &oneChunk{}
	err := handler{chunks: store}.putChunk(t.Context(), field, sumOf(text), strings.NewReader(content))
	if err == nil && string(store.stored) != text {
		t.Errorf("stored chunk = %.80q, want %.80q", store.stored, text)
	}
	return err
}

func TestPutChunk(t *testing.T) {
	if err := errors.Join(put(t, "file", "a", "a"), put(t, "file_gzip", gzipped("a"), "a")); err != nil {
		t.Error(err)
	}
	for _, tt := range []struct{ field, content, want string }{
		{"file", "b", "has SHA-1"},
		{"data", "a", "expected file or file_gzip"},
		{"file_gzip", "", "corrupt gzip"},
		{"file_gzip", "this is not compressed", "invalid header"},
		{"file_gzip", gzipped("a")[:14], "unexpected EOF"},
		{"file_gzip", gzipped(strings.Repeat("a", upload.ChunkSize+1)), "maximum chunk size"},
	} {
		if err := put(t, tt.field, tt.content, "a"); !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(errmsg.Line(err), tt.want) {
			t.Errorf("putChunk(%s, %.20q) = %v, want ErrInvalid with %q", tt.field, tt.content, err, tt.want)
		}
	}
}

func FuzzChunk(f *testing.F) {
	f.Add(gzipped("a"))
	f.Fuzz(func(t *testing.T, content string) {
		if err := put(t, "file_gzip", content, "a"); err != nil && !errors.Is(err, catalog.ErrInvalid) {
			t.Fatalf("putChunk = %v, want ErrInvalid", err)
		}
	})
}

func TestOriginOfChunks(t *testing.T) {
	const address = "https://symbols.example.org"
	for agent, want := range map[string]string{"sentry-cli/2.58.6": "", "sentry-cli/3.8.0": "", "sentry-cli/0.50.0 (linux-x64)": address, "": address} {
		if got := originOfChunks(agent, address); got != want {
			t.Errorf("originOfChunks(%q) = %q, want %q", agent, got, want)
		}
	}
}
