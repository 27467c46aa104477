package upload

import "symkeep/internal/catalog"

// Limits of one part.
const (
	MaxPartBytes = 1_000_000 // of the body; nginx accepts 1 MiB by default
	MaxPartRaw   = 16 << 20  // raw bytes that the body contains
)

// An Encoding says how the parts of an upload contain the bytes of a file.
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
	Offset   int64             `json:"offset"` // of its first raw byte
	Node     catalog.NodeID    `json:"node"`   // collects the parts; empty for the node that gets the request
}

// Progress says how far an upload in parts is.
type Progress struct {
	Node   catalog.NodeID `json:"node"`   // collects the parts
	Offset int64          `json:"offset"` // raw bytes that it has without a gap
	Stored bool           `json:"stored"` // enough members have the whole blob
}
