package freeport

import (
	"runtime"
	"testing"
)

func TestReserve(t *testing.T) {
	t.Parallel()
	port, err := Reserve()
	if err != nil || port >= 32768 {
		t.Fatalf("Reserve() = %d, %v, want a port below those of outgoing connections", port, err)
	}
	if err := probe(port); err != nil {
		t.Errorf("a server cannot use the port: %v", err)
	}
	runtime.GC() // it closes sockets without a reference
	if claim(port) == nil {
		t.Errorf("port %d was reserved twice", port)
	}
}
