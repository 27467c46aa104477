package share

import "testing"

// CountAllAsLarge lets small files stand for files that no cabinet can hold. The test must not be parallel.
func CountAllAsLarge(t *testing.T) {
	old := largeFile
	largeFile = 1
	t.Cleanup(func() { largeFile = old })
}
