package upload

import (
	"bytes"
	"errors"
	"testing"

	"symkeep/internal/catalog"
)

func batchBody(blobs int) (body []byte) {
	for i := range blobs {
		body = BatchBlob{Digest: catalog.Digest{byte(i), byte(i >> 8)}, Content: []byte("text")}.Append(body)
	}
	return body
}

func TestInvalidBatch(t *testing.T) {
	two := batchBody(2)
	for name, body := range map[string][]byte{
		"truncated header":  two[:BatchHeaderBytes-1],
		"truncated content": two[:len(two)-1],
		"duplicate":         append(batchBody(1), two...),
		"too many":          batchBody(MaxBatchBlobs + 1),
	} {
		if _, err := ParseBatch(body); !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("%s: error %v, want ErrInvalid", name, err)
		}
	}
	if blobs, err := ParseBatch(batchBody(MaxBatchBlobs)); err != nil || len(blobs) != MaxBatchBlobs {
		t.Errorf("a full batch has %d blobs, %v", len(blobs), err)
	}
}

func FuzzBatch(f *testing.F) {
	f.Add(batchBody(3))
	f.Add(bytes.Repeat([]byte{0xff}, 40))
	f.Fuzz(func(t *testing.T, body []byte) {
		blobs, err := ParseBatch(body)
		if err != nil {
			return
		}
		var again []byte
		for _, b := range blobs {
			again = b.Append(again)
		}
		if !bytes.Equal(again, body) {
			t.Errorf("the blobs encode as %x, want %x", again, body)
		}
	})
}
