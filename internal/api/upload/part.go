package upload

import "symkeep/internal/catalog"

// Size limits for a single part.
const (
	MaxPartBytes = 1_000_000 // request body; nginx accepts 1 MiB by default
	MaxPartRaw   = 16 << 20  // after decompression
)

// An Encoding is the format of the file data in a part.
type Encoding string

// The encodings of parts.
const (
	Raw   Encoding = "raw"
	MSZIP Encoding = "mszip" // whole blocks of cab.AppendBlocks
)

// A Part is one of the requests that send a blob. Parts may arrive at any node, in any order, and more than once.
type Part struct {
	Package  catalog.PackageID `json:"package"`
	Digest   catalog.Digest    `json:"digest"`
	Encoding Encoding          `json:"encoding"`
	Offset   int64             `json:"offset"` // in the uncompressed file
	Node     catalog.NodeID    `json:"node"`   // the node that collects the parts; empty means the one that receives the request
}

// Progress is the state of a multipart upload.
type Progress struct {
	Node   catalog.NodeID `json:"node"`   // the node that collects the parts
	Offset int64          `json:"offset"` // contiguous uncompressed bytes that it has received
	Stored bool           `json:"stored"` // enough members have the whole blob
}
