package conns

import (
	"math"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// speedUpLocal changes the congestion control of connections within this machine, for example from a proxy in front of this server.
// Many machines use BBR, which delays parts of large answers. Within a machine this makes answers of 1 MiB a sixth slower, and has
// no advantage.
func speedUpLocal(conn net.Conn) {
	t, ok := conn.(*net.TCPConn)
	if !ok || !withinMachine(t.LocalAddr(), t.RemoteAddr()) {
		return
	}
	setOption(t, useReno)
}

// speedUpLoopback is speedUpLocal for all connections of a listener on loopback. It gains more, because the kernel keeps pacing a
// connection that has started with BBR.
func speedUpLoopback(ln net.Listener) {
	if t, ok := ln.(*net.TCPListener); ok && t.Addr().(*net.TCPAddr).IP.IsLoopback() {
		setOption(t, useReno)
	}
}

func useReno(fd int) error {
	return unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "reno") // every kernel has it
}

func withinMachine(local, remote net.Addr) bool {
	l, ok := local.(*net.TCPAddr)
	r, too := remote.(*net.TCPAddr)
	return ok && too && (r.IP.IsLoopback() || r.IP.Equal(l.IP))
}

// FillPackets makes the connection send only full packets until end is called. Otherwise it sends the header of an answer in a packet
// of its own, and the client wakes up twice.
func (c *Conn) FillPackets() (end func()) {
	t, ok := tcpOf(c.Conn).(*net.TCPConn)
	if !ok {
		return func() {}
	}
	cork := func(on int) {
		setOption(t, func(fd int) error { return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_CORK, on) })
	}
	cork(1)
	return func() { cork(0) }
}

// setOption sets or reads an option without which a connection also works.
func setOption(t syscall.Conn, set func(fd int) error) {
	raw, err := t.SyscallConn()
	if err != nil {
		return // it is closed
	}
	_ = raw.Control(func(fd uintptr) { _ = set(int(fd)) }) // it works without, too
}

// backlogAge reports whether the kernel has unsent bytes of a download, and how long ago it last sent any.
func (c *Conn) backlogAge() (age time.Duration, hasBacklog bool) {
	t, ok := tcpOf(c.Conn).(*net.TCPConn)
	if !ok || !c.downloaded.Load() {
		return 0, false
	}
	setOption(t, func(fd int) error {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil && info.State != unix.BPF_TCP_CLOSE && info.Notsent_bytes > 0 {
			age, hasBacklog = time.Duration(info.Last_data_sent)*time.Millisecond, true
		}
		return err
	})
	return age, hasBacklog
}

// To end TLS in order, the server must add the rest of a record and close_notify to the socket, even if the client is stalled. So it
// keeps the unsent bytes well below the size to which any process may enlarge the socket's buffer.
const (
	limitedBacklog = 128 << 10
	largestBuffer  = 416 << 10 // twice the default of net.core.wmem_max
)

// limitBacklog makes writes wait while limitedBacklog bytes are unsent.
func (c *Conn) limitBacklog() {
	if t, ok := tcpOf(c.Conn).(*net.TCPConn); ok {
		setOption(t, func(fd int) error {
			return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, limitedBacklog)
		})
	}
}

// allowBacklog makes room for the last bytes after limitBacklog.
func (c *Conn) allowBacklog() {
	t, ok := tcpOf(c.Conn).(*net.TCPConn)
	if !ok {
		return
	}
	setOption(t, func(fd int) error {
		return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, math.MaxInt32)
	})
	setOption(t, func(fd int) error {
		size, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF)
		if err != nil || size >= largestBuffer {
			return err
		}
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, largestBuffer/2) // the kernel doubles it
	})
}
