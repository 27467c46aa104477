package peerapi

import (
	"context"

	"symkeep/internal/render/remedy"
)

// A BucketTest asks a node to write, read, list and delete an object in a bucket.
type BucketTest struct {
	URL   string `json:"url"`
	Large bool   `json:"large,omitempty"` // also upload as much as one request may have

	// For a directory:
	MayBeEmpty  bool   `json:"may_be_empty,omitempty"` // the cluster has not written to it yet
	Witness     string `json:"witness,omitempty"`      // the key of an object that the sender has just written, and that the node must see
	OnlyWitness bool   `json:"only_witness,omitempty"` // skip the rest of the test
}

// A BucketTestResult answers a BucketTest.
type BucketTestResult struct {
	Versioned bool   `json:"versioned"`
	Expires   string `json:"expires,omitempty"` // names a lifecycle rule that deletes objects
	Error     string `json:"error,omitempty"`   // the text and the remedy as one line

	Text   string        `json:"text,omitempty"`
	Remedy remedy.Remedy `json:"remedy,omitzero"`

	SameDisk       bool `json:"same_disk,omitempty"`       // the directory is on the disk of the node's data
	OtherDirectory bool `json:"other_directory,omitempty"` // the test has failed because the node's directory lacks the witness
}

// TestBucket makes a node test a bucket with its own credentials.
func (c *Client) TestBucket(ctx context.Context, addr string, t BucketTest) (BucketTestResult, error) {
	return post[BucketTestResult](ctx, c.at(addr), "/peer/v1/bucket/test", t)
}
