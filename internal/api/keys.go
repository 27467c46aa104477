package api

import (
	"context"

	"symkeep/internal/trust"
)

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
	Goal string `json:"goal"`
}

// KeysProgress answers a KeysRequest.
type KeysProgress struct {
	Done    bool     `json:"done"`
	Missing []string `json:"missing,omitempty"` // members for which the step has to wait, with the reason
	Links   string   `json:"links"`             // forms of connections that the members open and accept
}

// KeysChange is the body of POST /peer/v1/keys. It replaces the keys of a member, which must have the keys
// From.
type KeysChange struct {
	From trust.State `json:"from"`
	Keys string      `json:"keys"` // the secret text of a trust.Ring
}

// ChangeKeys runs the next step of a change of the cluster key.
func (c *Client) ChangeKeys(ctx context.Context, r KeysRequest) (KeysProgress, error) {
	var out KeysProgress
	_, err := c.call(ctx, "POST", "/api/v1/cluster/keys", r, &out)
	return out, err
}

// ChangeKeys replaces the keys of a member.
func (p *PeerClient) ChangeKeys(ctx context.Context, addr string, r KeysChange) error {
	_, err := p.at(addr).call(ctx, "POST", "/peer/v1/keys", r, nil)
	return err
}

// StepKeys makes the leader run the next step of a change of the cluster key. The error wraps ErrNotLeader if
// the node is not the leader.
func (p *PeerClient) StepKeys(ctx context.Context, addr string, r KeysRequest) (KeysProgress, error) {
	var out KeysProgress
	_, err := p.at(addr).call(ctx, "POST", "/peer/v1/keys/step", r, &out)
	return out, err
}
