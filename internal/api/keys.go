package api

import "context"

// This file has the requests that change the cluster key, with which nodes authenticate each other.

// Goals of a KeysRequest.
const (
	KeysSecure = "secure" // create a key for a cluster without one
	KeysUndo   = "undo"   // cancel this, while all members still accept connections without a key
	KeysRotate = "rotate" // replace the key, or continue to do so
	KeysFinish = "finish" // continue the current change
)

// KeysRequest is the body of POST /api/v1/cluster/keys. Each request runs the next step towards the goal.
// Repeat it until KeysProgress.Done is set.
type KeysRequest struct {
	Goal string `json:"goal"` // what to do with the cluster key; one of the Keys constants
}

// KeysProgress answers a KeysRequest.
type KeysProgress struct {
	Done    bool     `json:"done"`              // the goal is reached
	Missing []string `json:"missing,omitempty"` // members for which the step has to wait, with the reason
	Links   string   `json:"links"`             // forms of connections that the members open and accept

	// WasPlain says that the leader still accepted unencrypted connections before this step, over which it may have sent the key.
	WasPlain bool `json:"was_plain,omitempty"`
}

// ChangeKeys runs the next step of a change of the cluster key.
func (c *Client) ChangeKeys(ctx context.Context, r KeysRequest) (KeysProgress, error) {
	return post[KeysProgress](ctx, c, "/api/v1/cluster/keys", r)
}
