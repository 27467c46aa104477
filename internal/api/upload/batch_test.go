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
	for name, b := range map[string]Batch{
		"no encoding":       {Body: two},
		"truncated header":  {Encoding: Raw, Body: two[:BatchHeaderBytes-1]},
		"truncated content": {Encoding: Raw, Body: two[:len(two)-1]},
		"duplicate":         {Encoding: Raw, Body: append(batchBody(1), two...)},
		"too many":          {Encoding: Raw, Body: batchBody(MaxBatchBlobs + 1)},
	} {
		if _, err := b.Blobs(); !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("%s: error %v, want ErrInvalid", name, err)
		}
	}
	if blobs, err := (Batch{Encoding: Raw, Body: batchBody(MaxBatchBlobs)}).Blobs(); err != nil || len(blobs) != MaxBatchBlobs {
		t.Errorf("a full batch has %d blobs, %v", len(blobs), err)
	}
}

func FuzzBatch(f *testing.F) {
	f.Add(batchBody(3))
	f.Add(bytes.Repeat([]byte{0xff}, 40))
	f.Fuzz(func(t *testing.T, body []byte) {
		blobs, err := Batch{Encoding: Raw, Body: body}.Blobs()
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
