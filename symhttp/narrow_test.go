package symhttp_test

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

// narrow is a listener whose connections have small buffers, and a dialer to it. In virtual time, they have
// memnet.BufferSize.
func narrow(t *testing.T) (net.Listener, func(addr string) *conn) {
	t.Helper()
	if isSimulated(t) {
		return listen(t), func(addr string) *conn { return dial(t, addr) }
	}
	small := func(option int) func(_, _ string, c syscall.RawConn) error {
		return func(_, _ string, c syscall.RawConn) (err error) {
			return errors.Join(c.Control(func(fd uintptr) {
				err = shrinkBuffer(syscall.SetsockoptInt, fd, option)
			}), err)
		}
	}
	lc := net.ListenConfig{Control: small(syscall.SO_SNDBUF)}
	ln, err := lc.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln, func(addr string) *conn {
		t.Helper()
		d := net.Dialer{Control: small(syscall.SO_RCVBUF)}
		c, err := d.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		return wrap(t, c)
	}
}

// shrinkBuffer is generic because a socket is an int on Unix and a handle on Windows.
func shrinkBuffer[Socket ~int | ~uintptr](setsockopt func(Socket, int, int, int) error, fd uintptr, option int) error {
	return setsockopt(Socket(fd), syscall.SOL_SOCKET, option, 8<<10)
}
