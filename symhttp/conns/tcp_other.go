//go:build !linux

package conns

import (
	"errors"
	"net"
	"time"

	"symkeep/internal/serve/deliver"
)

// speedUpLocal does nothing here.
func speedUpLocal(net.Conn) {}

// speedUpLoopback does nothing here.
func speedUpLoopback(net.Listener) {}

// backlogAge knows nothing about the kernel's buffers here.
func (*Conn) backlogAge() (age time.Duration, hasBacklog bool) { return 0, false }

// limitBacklog does nothing here.
func (*Conn) limitBacklog() {}

// allowBacklog does nothing here.
func (*Conn) allowBacklog() {}

// A socket does not exist here, so fasthttp writes all downloads.
type socket struct{ deliver.Socket }

func (*Conn) newSocket(int64) *socket { return nil }

func (*socket) writeHeader([]byte) (int, error) { return 0, errors.ErrUnsupported }

// ClientHasLeft cannot tell here, so it reports false.
func ClientHasLeft(net.Conn) bool { return false }
