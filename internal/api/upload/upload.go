// Package upload describes the bytes that a client sends to a node: a blob, an archive, or a file to search for keys. The
// HTTP server fills these types from a request, and the part of the node that receives the bytes reads them.
package upload

import (
	"fmt"

	"symkeep/internal/catalog"
)

// A Blob is one request to send bytes of a blob.
type Blob struct {
	Package catalog.PackageID
	Digest  catalog.Digest
	Offset  int64 // of the first byte of the body
	Size    int64 // bytes of the body
	Length  int64 // bytes to send in all; 0 if the client only asks for the state
	Anew    bool  // the client sends all bytes, even those that the node has acknowledged; Offset is 0

	Prover catalog.PackageID // as in Part
}

// A State says how much of a blob this node has received.
type State struct {
	Offset  int64            // acknowledged bytes
	Length  int64            // bytes to send in all, 0 if unknown; equal to Offset if the cluster has the blob
	Receipt *catalog.Receipt // set if the cluster has the blob, so that the client need not send it
}

// An OffsetError refuses an upload that does not start where the acknowledged bytes end. It wraps catalog.ErrConflict.
type OffsetError struct {
	Digest       catalog.Digest
	Found, Acked int64
}

// Error names both offsets.
func (e *OffsetError) Error() string {
	return fmt.Sprintf("blob %s: the upload starts at offset %d, but must resume at offset %d", e.Digest, e.Found, e.Acked)
}

// Unwrap returns catalog.ErrConflict.
func (e *OffsetError) Unwrap() error { return catalog.ErrConflict }

// An Archive is one request to add the files in an archive to a package.
type Archive struct {
	Package catalog.PackageID
	Name    string // base name; the files get the names NAME/path
	Size    int64  // bytes of the body
}

// A File is one request to find the keys in a file. The node does not store the file.
type File struct {
	Name string // shown to people
	Size int64  // bytes of the body; -1 if unknown
}
