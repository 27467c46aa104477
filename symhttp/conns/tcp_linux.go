package conns

import (
	"net"
	"syscall"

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

// setOption sets an option that only makes a connection faster.
func setOption(t syscall.Conn, set func(fd int) error) {
	raw, err := t.SyscallConn()
	if err != nil {
		return // it is closed
	}
	_ = raw.Control(func(fd uintptr) { _ = set(int(fd)) }) // it works without, too
}
