package nodeauth

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"
)

// TestDismissAfterSweep expects that the search for closed connections keeps an open one that is not a socket. Simulated
// clusters have such connections.
func TestDismissAfterSweep(t *testing.T) {
	g := newGuests()
	first, remote := net.Pipe()
	defer remote.Close()
	remote.SetReadDeadline(time.Now().Add(10 * time.Second))
	g.add(first, guest{node: "removed"})
	for range 2 * g.sweep {
		later, _ := net.Pipe()
		g.add(later, guest{node: "member"})
	}
	g.dismiss(func(who guest) bool { return who.node == "removed" })
	if _, err := remote.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("read after the node was dismissed: %v, want EOF", err)
	}
}
