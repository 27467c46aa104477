package peerapi

import (
	"context"
	"io"

	"symkeep/internal/catalog"
)

// An ObjectTaskKind says what a node does with the object of a blob.
type ObjectTaskKind string

// Kinds of tasks.
const (
	UploadObject   ObjectTaskKind = "upload"    // from the node's copy, or from the copy of a holder
	EraseObject    ObjectTaskKind = "erase"     // delete all retired generations
	VerifyObject   ObjectTaskKind = "verify"    // read all bytes
	ReadBackObject ObjectTaskKind = "read-back" // check the owner of the bucket, and read all bytes
	ProbeObject    ObjectTaskKind = "probe"     // check the owner of the bucket, and read the last byte
	FetchObject    ObjectTaskKind = "fetch"     // store a copy now, if the node should have one
)

// An ObjectTask asks a node to use the bucket for the sender. The node refuses if its catalog has another bucket or key.
type ObjectTask struct {
	Kind   ObjectTaskKind `json:"kind"`
	Bucket uint64         `json:"bucket"` // catalog.Bucket.Number
	Digest catalog.Digest `json:"digest"`
	Key    string         `json:"key"`
}

// An ObjectTaskResult answers an ObjectTask that has run to its end.
type ObjectTaskResult struct {
	Bad string `json:"bad,omitempty"` // says why, if a read has proved that the object is missing or damaged
}

// RunObjectTask returns when a node has finished a task.
func (c *Client) RunObjectTask(ctx context.Context, addr string, t ObjectTask) (ObjectTaskResult, error) {
	return post[ObjectTaskResult](ctx, c.at(addr), "/peer/v1/objects", t)
}

// Object streams the object of a blob from the bucket through a node, unverified, from offset on. The caller closes the body.
func (c *Client) Object(ctx context.Context, addr string, d catalog.Digest, offset int64) (body io.ReadCloser, total int64, err error) {
	return c.download(ctx, addr, "/peer/v1/objects/"+d.String(), offset, -1)
}
