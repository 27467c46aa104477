package cab

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/flate"
)

// inflater decodes deflate streams; it is reused, not shared.
type inflater struct {
	src bytes.Reader
	fr  io.ReadCloser
}

var inflaters = sync.Pool{New: func() any {
	z := new(inflater)
	z.fr = flate.NewReader(&z.src)
	return z
}}

// start decodes the first bytes of p, a deflate stream, into dst. Errors wrap
// ErrCorrupt.
func (z *inflater) start(dst, p []byte) error {
	z.src.Reset(p)
	if err := z.fr.(flate.Resetter).Reset(&z.src, nil); err != nil {
		return fmt.Errorf("reset the decompressor: %w", err)
	}
	if n, err := io.ReadFull(z.fr, dst); err != nil {
		return fmt.Errorf("%w: deflate stream ends after %d uncompressed bytes, expected %d: %v", ErrCorrupt, n, len(dst), err)
	}
	return nil
}

// stream decodes p, one whole deflate stream, into dst and no more. Errors wrap
// ErrCorrupt.
func (z *inflater) stream(dst, p []byte) error {
	if err := z.start(dst, p); err != nil {
		return err
	}
	var more [1]byte
	switch n, err := io.ReadFull(z.fr, more[:]); {
	case n > 0:
		return fmt.Errorf("%w: deflate stream contains more than %d uncompressed bytes", ErrCorrupt, len(dst))
	case err != io.EOF:
		return fmt.Errorf("%w: deflate stream of %d uncompressed bytes: %v", ErrCorrupt, len(dst), err)
	case z.src.Len() > 0:
		return fmt.Errorf("%w: %d bytes after the end of the deflate stream", ErrCorrupt, z.src.Len())
	}
	return nil
}
