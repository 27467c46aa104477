package peerapi

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// ackTimeout is how long a member's kernel may leave a request or the keep-alive probes unacknowledged. It allows for lost probes.
const ackTimeout = time.Minute

// limitAckWait makes a connection fail if its packets no longer arrive, for example after either host's address has changed. Some
// requests have no deadline, and keep-alive probes are only sent on an idle connection, so the kernel would retransmit for 15 minutes.
// Source: TCP_USER_TIMEOUT in tcp(7).
func limitAckWait(conn net.Conn) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return // it is closed
	}
	_ = raw.Control(func(fd uintptr) { // after an error, the kernel's default applies
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(ackTimeout.Milliseconds()))
	})
}
