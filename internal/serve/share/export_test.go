package share

import "testing"

// CountAllAsLarge lets small files stand for files that no cabinet can hold. The test must not be parallel.
func CountAllAsLarge(t *testing.T) {
	old := largeFile
	largeFile = 1
	t.Cleanup(func() { largeFile = old })
}

// LimitQueue lowers the number of tasks that wait in a lane. The test must not be parallel.
func LimitQueue(t *testing.T, tasks int) {
	old := maxQueued
	maxQueued = tasks
	t.Cleanup(func() { maxQueued = old })
}
