package peerapi

import (
	"context"
	"strings"

	"symkeep/internal/catalog"
)

// A Ping is both the request and the response of POST /peer/v1/ping, with which members test each other's peer ports.
type Ping struct {
	Node catalog.NodeID `json:"node"` // the sender
	// UnreachableMS lists the running members that don't respond to the sender, and for how long they haven't.
	UnreachableMS map[catalog.NodeID]int64 `json:"unreachable_ms,omitempty"`
	// SyncMicros is how long a sync typically takes on the sender's disk. It is 0 if the sender hasn't measured that yet.
	SyncMicros int64 `json:"sync_us,omitempty"`
	// HandOverPauseMS is how much longer no leader may hand over because its disk is slower than the others.
	HandOverPauseMS int64 `json:"hand_over_pause_ms,omitempty"`
	// Padding makes the message larger than an Ethernet frame, so that it fails on a path that drops large packets.
	Padding string `json:"padding,omitempty"`
}

var padding = strings.Repeat(".", 2<<10)

// Padded returns the message as it is sent.
func (p Ping) Padded() Ping {
	p.Padding = padding
	return p
}

// Ping exchanges a Ping with a member. The error wraps catalog.ErrNotFound if the member's version doesn't have this route.
func (c *Client) Ping(ctx context.Context, addr string, p Ping) (Ping, error) {
	return post[Ping](ctx, c.at(addr), "/peer/v1/ping", p.Padded())
}
