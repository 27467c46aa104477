package notify

import (
	"errors"
	"net"
	"os"
	"testing"
)

func TestShortenDialError(t *testing.T) {
	dial := &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", errors.New("connection refused"))}
	if got := shortenDialError(dial); got.Error() != "connection refused" || !errors.Is(got, dial) {
		t.Errorf("shortenDialError(%q) = %q, want only the cause, in an error that wraps the original", dial, got)
	}
	read := &net.OpError{Op: "read", Net: "tcp", Err: errors.New("connection reset")}
	if got := shortenDialError(read); got.Error() != read.Error() {
		t.Errorf("shortenDialError(%q) = %q, want it unchanged", read, got)
	}
}
