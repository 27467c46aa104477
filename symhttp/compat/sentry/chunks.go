package sentry

import (
	"compress/gzip"
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"hash"
	"io"
	"strings"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp"
	"symkeep/symhttp/compat"
)

type options struct {
	URL              string   `json:"url"`
	ChunkSize        int      `json:"chunkSize"`
	ChunksPerRequest int      `json:"chunksPerRequest"`
	MaxRequestSize   int      `json:"maxRequestSize"`
	MaxFileSize      int64    `json:"maxFileSize"`
	Concurrency      int      `json:"concurrency"`
	HashAlgorithm    string   `json:"hashAlgorithm"`
	Compression      []string `json:"compression"`
	Accept           []string `json:"accept"` // clients before version 3 send only these kinds of files in chunks
}

// originOfChunks returns the beginning of the URL for chunks. sentry-cli 2 and 3 accept a relative URL, which is right behind every proxy.
// The program sentry needs an absolute one.
func originOfChunks(agent, address string) string {
	if isBeforeVersion4(agent) {
		return ""
	}
	return address
}

// isBeforeVersion4 reports whether a user agent is the older client, which is written in Rust. Version 4 is the program sentry.
func isBeforeVersion4(agent string) bool {
	return strings.HasPrefix(agent, "sentry-cli/2.") || strings.HasPrefix(agent, "sentry-cli/3.")
}

// showOptions answers with a URL whose path begins with the same four elements as the path of "assemble", so deploy/haproxy sends all
// requests to one node.
func showOptions(rq *symhttp.Request) (options, error) {
	origin := originOfChunks(string(rq.UserAgent()), rq.Address())
	return options{
		URL: origin + "/api/0/projects/" + rq.Args[0] + "/chunks/", ChunkSize: upload.ChunkSize, ChunksPerRequest: 64,
		MaxRequestSize: 32 << 20, MaxFileSize: upload.MaxChunkedBytes, Concurrency: 4, HashAlgorithm: "sha1",
		Compression: []string{"gzip"}, Accept: []string{"debug_files", "pdbs", "portablepdbs", "sources", "dartsymbolmap"},
	}, nil
}

// putChunks stores the parts of a form.
func (h handler) putChunks(rq *symhttp.Request) (symhttp.Done, error) {
	return symhttp.Done{}, compat.ReceiveForm(rq, func(field string, part compat.Part) error {
		var sum upload.SHA1
		if err := sum.UnmarshalText([]byte(part.FileName())); err != nil {
			return err
		}
		if err := h.putChunk(rq.Context(), field, sum, part); err != nil {
			return fmt.Errorf("chunk %s: %w", sum, err)
		}
		return nil
	})
}

// putChunk unpacks, verifies and stores one chunk.
func (h handler) putChunk(ctx context.Context, field string, sum upload.SHA1, r io.Reader) (err error) {
	switch field {
	case "file":
	case "file_gzip":
		if r, err = gzip.NewReader(io.LimitReader(r, 2*upload.ChunkSize)); err != nil { // gzip may add bytes that unpack to nothing
			return blameChunk(err)
		}
	default:
		return errmsg.Errorf(catalog.ErrInvalid, "unexpected field %q: expected file or file_gzip", symhttp.Clip(field))
	}
	return h.chunks.PutChunk(ctx, sum, verify(&chunkBody{r: r}, sum))
}

// blameChunk wraps catalog.ErrInvalid around an error of gzip. Errors of the form and the connection have their kind already.
func blameChunk(err error) error {
	if errors.Is(err, catalog.ErrInvalid) || errors.Is(err, catalog.ErrUnavailable) {
		return err
	}
	return errmsg.Errorf(catalog.ErrInvalid, "corrupt gzip data: %v", err)
}

// A chunkBody limits the size of a chunk.
type chunkBody struct {
	r    io.Reader
	read int
}

// Read implements io.Reader.
func (b *chunkBody) Read(p []byte) (int, error) {
	n, err := b.r.Read(p)
	if b.read += n; b.read > upload.ChunkSize {
		return 0, errmsg.Errorf(catalog.ErrInvalid, "the data exceeds the maximum chunk size of %d bytes", upload.ChunkSize)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		err = blameChunk(err)
	}
	return n, err
}

// verify returns a reader that fails at the end of r unless the bytes have a checksum. That error wraps catalog.ErrInvalid.
func verify(r io.Reader, want upload.SHA1) io.Reader { return verifier{r, sha1.New(), want} }

type verifier struct {
	r    io.Reader
	hash hash.Hash
	want upload.SHA1
}

// Read implements io.Reader.
func (v verifier) Read(p []byte) (int, error) {
	n, err := v.r.Read(p)
	v.hash.Write(p[:n])
	if errors.Is(err, io.EOF) {
		if got := upload.SHA1(v.hash.Sum(nil)); got != v.want {
			return n, errmsg.New(catalog.ErrInvalid, remedy.Say("upload it again"),
				"the file changed or was corrupted in transit: the data has SHA-1 %s, expected %s", got, v.want)
		}
	}
	return n, err
}
