//go:build race

package cab

import (
	"runtime"
	"unsafe"
)

// readByInnerLoops tells the race detector that p is read. The inner loops of packing have the directive go:norace, because
// they would take ten times as long. All other memory that they use belongs to one goroutine.
func readByInnerLoops(p []byte) { runtime.RaceReadRange(unsafe.Pointer(unsafe.SliceData(p)), len(p)) }
