package conns

import (
	"net"

	"golang.org/x/sys/unix"
)

// ClientHasLeft reports whether the client has closed a connection, even if some of its bytes are unread.
func ClientHasLeft(conn net.Conn) (left bool) {
	c, ok := conn.(*Conn)
	if !ok {
		return false
	}
	if t, ok := tcpOf(c.Conn).(*net.TCPConn); ok {
		setOption(t, func(fd int) error {
			ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
			left = err == nil && ready > 0
			return err
		})
	}
	return left
}
