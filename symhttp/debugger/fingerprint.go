package debugger

import (
	"context"
	"io"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/fingerprint"
)

// Fingerprint returns the fingerprint of a pushed file, and remembers it. If ctx ends first, the work continues for later calls.
func (d *Handler) Fingerprint(ctx context.Context, blob catalog.Digest) (fingerprint.Fingerprint, error) {
	return d.fingerprints.await(ctx, blob, func() (code fingerprint.Fingerprint, err error) {
		ctx, cancel := context.WithTimeout(d.base, scanTimeout)
		defer cancel()
		readFirstByte := func(r io.ReaderAt, _ int64) error {
			_, err := r.ReadAt(make([]byte, 1), 0)
			return err
		}
		if err := d.store.Search(blob, time.Now().Add(d.reachTimeout), readFirstByte); err != nil { // an unreachable blob must not occupy the slot
			return "", err
		}
		select {
		case d.fingerprintSlot <- struct{}{}:
			defer func() { <-d.fingerprintSlot }()
		case <-ctx.Done():
			return "", ctx.Err()
		}
		until, _ := ctx.Deadline()
		err = d.store.Search(blob, until, func(r io.ReaderAt, size int64) (err error) {
			code, err = d.cfg.Fingerprint(ctx, r, size)
			return err
		})
		return code, err
	})
}
