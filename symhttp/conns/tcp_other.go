//go:build !linux

package conns

import "net"

// speedUpLocal does nothing here.
func speedUpLocal(net.Conn) {}
