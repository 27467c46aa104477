package upload

import (
	"context"
	"crypto/sha1"
	"encoding/hex"
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// Limits of an upload in chunks.
const (
	ChunkSize       = 8 << 20  // bytes of one chunk
	MaxChunks       = 50_000   // of one upload
	MaxChunkedBytes = 64 << 30 // of the chunks on one node, and so of one file
)

// A SHA1 names a chunk, or a file that is sent in chunks. Its text is 40 hex digits.
type SHA1 [sha1.Size]byte

// String returns the digits in lower case.
func (s SHA1) String() string { return hex.EncodeToString(s[:]) }

// MarshalText implements encoding.TextMarshaler.
func (s SHA1) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText accepts either case. The error wraps catalog.ErrInvalid.
func (s *SHA1) UnmarshalText(text []byte) error {
	b, err := hex.DecodeString(string(text))
	if err != nil || len(b) != len(s) {
		return errmsg.Errorf(catalog.ErrInvalid, "invalid checksum %.80q: expected 40 hex digits", text)
	}
	*s = SHA1(b)
	return nil
}

// Chunks are those chunks of an upload that have arrived at any node.
type Chunks interface {
	// Has reports whether a node has the chunk.
	Has(sum SHA1) bool
	// Open streams a chunk. The caller closes the result. Errors wrap catalog.ErrUnavailable.
	Open(ctx context.Context, sum SHA1) (io.ReadCloser, error)
}
