//go:build linux

package main

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A plainClient notices answers at once, and takes large ones at next to no cost. Developers sit at other machines; here, what
// the client needs of the processors is what the server lacks. So the kernel drops the bytes and
// copies them nowhere, as for iperf3 --skip-rx-copy, and wakes the client once per wakeEvery. The runtime
// does not hear of its reads: it else wakes up every 0.1 ms to see what has become of them.
type plainClient struct{ fd int }

// dialPlain connects to an IPv4 address with a port.
func dialPlain(addr string) (*plainClient, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	c := &plainClient{fd}
	wait := unix.NsecToTimeval(patience.Nanoseconds())
	err = unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &wait)
	if err == nil {
		err = unix.Connect(fd, &unix.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()})
	}
	if err != nil {
		c.close()
		return nil, fmt.Errorf("connect to %s: %w", addr, err)
	}
	return c, nil
}

func (c *plainClient) close() { unix.Close(c.fd) }

// Read implements io.Reader.
func (c *plainClient) Read(p []byte) (int, error) {
	for {
		n, _, errno := syscall.RawSyscall(unix.SYS_READ, uintptr(c.fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)))
		switch {
		case errno == unix.EINTR:
		case errno != 0:
			return 0, os.NewSyscallError("read", errno)
		case n == 0:
			return 0, io.EOF
		default:
			return int(n), nil
		}
	}
}

// Write implements io.Writer.
func (c *plainClient) Write(p []byte) (int, error) {
	n, err := unix.Write(c.fd, p)
	return n, os.NewSyscallError("write", err)
}

// wakeEvery is after how many bytes the client looks again.
const wakeEvery = 1 << 20

// get returns how many bytes an answer has.
func (c *plainClient) get(path string) (int64, error) {
	r := bufio.NewReader(c)
	resp, err := ask(c, r, path, "", http.StatusOK)
	if err != nil {
		return 0, err
	}
	n := int64(r.Buffered()) // the body is left alone: to close it is to read it
	for n < resp.ContentLength {
		m, err := c.drop(resp.ContentLength - n)
		if err != nil {
			return n, fmt.Errorf("GET %s: %d of %d bytes: %w", path, n, resp.ContentLength, err)
		}
		n += m
	}
	return n, nil
}

// drop takes up to n bytes that come next. Source: tcp(7), "MSG_TRUNC".
func (c *plainClient) drop(n int64) (int64, error) {
	if err := unix.SetsockoptInt(c.fd, unix.SOL_SOCKET, unix.SO_RCVLOWAT, int(min(n, wakeEvery))); err != nil {
		return 0, os.NewSyscallError("setsockopt", err)
	}
	got, _, errno := syscall.RawSyscall6(unix.SYS_RECVFROM, uintptr(c.fd), 0, uintptr(n), unix.MSG_TRUNC, 0, 0)
	switch {
	case errno == unix.EINTR:
		return 0, nil
	case errno != 0:
		return 0, os.NewSyscallError("recvfrom", errno)
	case got == 0:
		return 0, io.ErrUnexpectedEOF
	}
	return int64(got), nil
}
