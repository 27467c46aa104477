package peerapi

import "context"

// A BucketTest asks a node to write, read, list and delete an object in a bucket.
type BucketTest struct {
	URL   string `json:"url"`
	Large bool   `json:"large,omitempty"` // also upload as much as one request may have
}

// A BucketTestResult answers a BucketTest.
type BucketTestResult struct {
	Versioned bool   `json:"versioned"`
	Expires   string `json:"expires,omitempty"` // names a lifecycle rule that deletes objects
	Error     string `json:"error,omitempty"`
}

// TestBucket makes a node test a bucket with its own credentials.
func (c *Client) TestBucket(ctx context.Context, addr string, t BucketTest) (BucketTestResult, error) {
	return post[BucketTestResult](ctx, c.at(addr), "/peer/v1/bucket/test", t)
}
