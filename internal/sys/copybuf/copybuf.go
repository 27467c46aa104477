// Package copybuf copies streams with reused buffers. io.Copy allocates 32 KiB for each call, which dominates for many small files.
package copybuf

import (
	"io"
	"sync"
)

const size = 32 << 10

var buffers = sync.Pool{New: func() any { return new([size]byte) }}

// Copy is io.Copy.
func Copy(dst io.Writer, src io.Reader) (int64, error) {
	buf := buffers.Get().(*[size]byte)
	defer buffers.Put(buf)
	return io.CopyBuffer(dst, src, buf[:])
}
