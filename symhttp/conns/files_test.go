package conns

import "testing"

// TestOpenWithin expects that connections leave files to the node.
func TestOpenWithin(t *testing.T) {
	for files, want := range map[uint64]int{0: 16, 64: 16, 256: 78, 1024: 462, 65536: 4096, 1 << 63: 4096} {
		if got := openWithin(files); got != want {
			t.Errorf("connections within %d files = %d, want %d", files, got, want)
		}
	}
}
