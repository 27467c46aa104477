package agent

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// errLocal marks a failure to read a file that was readable during the scan.
var errLocal = errors.New("cannot read a scanned file")

// verifyUnchanged hashes a file again, and returns an error if it has changed since the scan.
func (f *File) verifyUnchanged(ctx context.Context) error {
	disk, err := f.open()
	if err != nil {
		return f.readError(0, err)
	}
	defer disk.Close()
	hash := sha256.New()
	for pos := int64(0); pos < f.Size; pos += hashChunk {
		if err := ctx.Err(); err != nil {
			return err
		}
		if n, err := io.CopyN(hash, disk, min(hashChunk, f.Size-pos)); err != nil {
			return f.readError(pos+n, err)
		}
	}
	if got := catalog.Digest(hash.Sum(nil)); got != f.SHA256 {
		return fmt.Errorf("%s: its SHA-256 is now %s instead of %s: %w", f.Local, got, f.SHA256, ErrChanged)
	}
	return nil
}

// readError explains why the bytes from pos on, which the scan saw, cannot be read.
func (f *File) readError(pos int64, err error) error {
	if errors.Is(err, ErrChanged) {
		return err
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%s: its size is now %d bytes instead of %d: %w", f.Local, pos, f.Size, ErrChanged)
	}
	return errmsg.Errorf(errLocal, "%w", err)
}
