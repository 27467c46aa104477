//go:build !linux

package peerapi

import "net"

// limitAckWait does nothing here, because clusters run only on Linux.
func limitAckWait(net.Conn) {}
