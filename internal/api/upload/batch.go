package upload

import (
	"encoding/binary"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// MaxBatchBlobs limits the blobs of a batch. The size limits of a part also apply to a whole batch.
const MaxBatchBlobs = 500

// BatchHeaderBytes is the size of the digest and the length that precede each blob in a batch.
const BatchHeaderBytes = len(catalog.Digest{}) + 4

// A Batch is one request with several whole blobs.
type Batch struct {
	Package  catalog.PackageID
	Encoding Encoding
	Body     []byte // for each blob: its digest, the length of its encoded content as a big-endian uint32, and that content
}

// A BatchBlob is one blob of a Batch.
type BatchBlob struct {
	Digest  catalog.Digest
	Content []byte // in the encoding of the batch
}

// BatchResult is the response to a batch.
type BatchResult struct {
	Stored    int              `json:"stored"`              // blobs in the request; enough members have all of them
	Contended []catalog.Digest `json:"contended,omitempty"` // new blobs that several files list, so another push may have more files in common
}

// Append appends the blob to the body of a batch.
func (b BatchBlob) Append(body []byte) []byte {
	body = append(body, b.Digest[:]...)
	body = binary.BigEndian.AppendUint32(body, uint32(len(b.Content)))
	return append(body, b.Content...)
}

// ParseBatch parses the body of a batch. The results share its memory, and have different digests. The error wraps catalog.ErrInvalid.
func ParseBatch(body []byte) ([]BatchBlob, error) {
	var blobs []BatchBlob
	seen := map[catalog.Digest]bool{}
	for rest := body; len(rest) > 0; {
		if len(blobs) == MaxBatchBlobs {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "the batch exceeds the limit of %d blobs", MaxBatchBlobs)
		}
		if len(rest) < BatchHeaderBytes {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "the batch ends within the header of blob number %d", len(blobs)+1)
		}
		digest := catalog.Digest(rest)
		length := binary.BigEndian.Uint32(rest[len(digest):])
		rest = rest[BatchHeaderBytes:]
		if int64(length) > int64(len(rest)) {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "blob %s: its length is %d bytes, but the batch ends after %d", digest, length, len(rest))
		}
		if seen[digest] {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "blob %s: the batch contains it twice", digest)
		}
		seen[digest] = true
		blobs = append(blobs, BatchBlob{Digest: digest, Content: rest[:length]})
		rest = rest[length:]
	}
	return blobs, nil
}
