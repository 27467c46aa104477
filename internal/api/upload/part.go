package upload

import (
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// Size limits for a single part.
const (
	MaxPartBytes = 1_000_000 // request body; nginx accepts 1 MiB by default
	MaxPartRaw   = 16 << 20  // after decompression
)

// MaxQueueWait is how long a busy node makes an upload wait before it rejects it. A client should wait longer for a response.
const MaxQueueWait = 90 * time.Second

// An Encoding is the format of the file data in a part.
type Encoding string

// The encodings of parts.
const (
	Raw   Encoding = "raw"
	MSZIP Encoding = "mszip" // whole blocks of cab.AppendBlocks
	Zstd  Encoding = "zstd"  // as MSZIP, but a group may also be one block of cab.AppendZstdBlock
)

// Validate returns an error that wraps catalog.ErrInvalid if the encoding is unknown.
func (e Encoding) Validate() error {
	if e != Raw && e != MSZIP && e != Zstd {
		return errmsg.Errorf(catalog.ErrInvalid, "unknown part encoding %.20q, expected %s, %s or %s", e, Raw, MSZIP, Zstd)
	}
	return nil
}

// A Part is one of the requests that send a blob. Parts may arrive at any node, in any order, and more than once.
type Part struct {
	Package  catalog.PackageID `json:"package"`
	Digest   catalog.Digest    `json:"digest"`
	Encoding Encoding          `json:"encoding"`
	Offset   int64             `json:"offset"` // in the uncompressed file
	Node     catalog.NodeID    `json:"node"`   // the node that collects the parts; empty means the one that receives the request

	// Acquire asks the collecting node to make Package the sender of the blob. It is used only between nodes.
	Acquire bool `json:"acquire,omitempty"`

	// Prover is Package if that has to send the blob even though it may be stored. Each node decides this itself.
	Prover catalog.PackageID `json:"-"`
}

// Progress is the state of a multipart upload.
type Progress struct {
	Node   catalog.NodeID `json:"node"`   // the node that collects the parts
	Offset int64          `json:"offset"` // contiguous uncompressed bytes that it has received
	Stored bool           `json:"stored"` // enough members have the whole blob

	// The following fields are advice. A client may ignore them.

	// OtherSender means that another push is uploading this blob. The client should stop sending it, and ask again later.
	OtherSender bool `json:"other_sender,omitempty"`
	// Busy means that the node cannot start another large upload now. The client should ask again later.
	Busy bool `json:"busy,omitempty"`
	// Contended means that this part completed a blob that several files list, so another push may have more files in common.
	Contended bool `json:"contended,omitempty"`
	// Started is when Node was first asked to collect the blob. It is used only between nodes.
	Started time.Time `json:"started,omitzero"`
}
