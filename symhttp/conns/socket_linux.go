package conns

import (
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// A socket sends one download over a plain TCP connection. It implements deliver.Socket.
type socket struct {
	conn *Conn
	raw  syscall.RawConn
	left int64 // bytes of the body
}

// newSocket returns the socket for a body of size bytes, or nil if the connection is not TCP.
func (c *Conn) newSocket(size int64) *socket {
	tcp, ok := c.Conn.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil
	}
	return &socket{conn: c, raw: raw, left: size}
}

// writeHeader writes all of p. The kernel holds it back, so that it shares a packet with the body and the client wakes up only once.
func (s *socket) writeHeader(p []byte) (sent int, err error) {
	if s.conn.broken.Load() {
		return 0, errAborted
	}
	waitErr := s.raw.Write(func(fd uintptr) bool {
		for sent < len(p) && err == nil {
			var n int
			if n, err = send(fd, p[sent:], unix.MSG_MORE); n == 0 && err == nil {
				return false
			}
			sent += n
		}
		return true
	})
	return sent, s.check(errors.Join(waitErr, err))
}

// TryWrite implements deliver.Socket.
func (s *socket) TryWrite(p []byte) (int, error) {
	flags := 0
	if int64(len(p)) < s.left {
		flags = unix.MSG_MORE
	}
	return s.try(func(fd uintptr) (int, error) { return send(fd, p, flags) })
}

// TrySendFile implements deliver.Socket. It doesn't use the position of the file, which other downloads share.
func (s *socket) TrySendFile(f *os.File, off int64, size int) (int, error) {
	var fileErr error
	n, err := s.try(func(fd uintptr) (int, error) {
		n, err := unix.Sendfile(int(fd), int(f.Fd()), &off, size)
		switch {
		case n == 0 && err == nil:
			fileErr = io.ErrUnexpectedEOF
		case isFileErrno(err):
			fileErr, err = err, nil
		}
		return withoutWait(n, err)
	})
	if fileErr != nil {
		return 0, &fs.PathError{Op: "sendfile", Path: f.Name(), Err: fileErr}
	}
	return n, err
}

// isFileErrno reports whether an error of sendfile(2) concerns the file rather than the socket.
func isFileErrno(err error) bool {
	return errors.Is(err, unix.EIO) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ESTALE) || errors.Is(err, unix.ENOSYS)
}

// try makes one attempt to send bytes of the body.
func (s *socket) try(attempt func(fd uintptr) (int, error)) (n int, err error) {
	if err := s.conn.beforeBody(); err != nil {
		return 0, err
	}
	closedErr := s.raw.Control(func(fd uintptr) { n, err = attempt(fd) })
	s.left -= int64(n)
	return n, s.check(errors.Join(closedErr, err))
}

// AwaitRoom implements deliver.Socket.
func (s *socket) AwaitRoom() error {
	s.conn.enter(awaitingRoom)
	defer s.conn.enter(handling)
	if s.conn.broken.Load() {
		return errAborted
	}
	// Go's poller forgets earlier events, so ask the kernel whether there has been room since the last attempt.
	return s.check(s.raw.Write(func(fd uintptr) bool {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0)
		return ready > 0 || err != nil
	}))
}

// check aborts the connection after an error.
func (s *socket) check(err error) error {
	if err != nil {
		s.conn.failWrite(err)
	}
	return err
}

// send returns 0 and no error if the socket is full.
func send(fd uintptr, p []byte, flags int) (int, error) {
	for {
		n, err := unix.SendmsgN(int(fd), p, nil, nil, flags|unix.MSG_NOSIGNAL)
		if !errors.Is(err, unix.EINTR) {
			return withoutWait(n, err)
		}
	}
}

// withoutWait converts the result of a system call, so that having to try again is no error.
func withoutWait(n int, err error) (int, error) {
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EINTR) {
		return 0, nil
	}
	return max(n, 0), err
}
