//go:build !linux

package conns

import "net"

// speedUpLocal does nothing here.
func speedUpLocal(net.Conn) {}

// speedUpLoopback does nothing here.
func speedUpLoopback(net.Listener) {}
