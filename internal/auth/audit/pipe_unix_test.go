//go:build unix

package audit_test

import (
	"log/slog"
	"path/filepath"
	"syscall"
	"testing"
)

// TestHungPipe neither blocks a request nor the end of the node when nobody reads the log.
func TestHungPipe(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Skip(err)
	}
	l, stop := begin(t, path, slog.New(slog.DiscardHandler))
	for range 5000 {
		l.Write(deleted("01JD3Z"))
	}
	stop()
}
