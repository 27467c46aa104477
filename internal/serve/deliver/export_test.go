package deliver

import (
	"context"
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
)

// WriteRaw writes the unpacked bytes of a blob in the same way as to the cache.
func (st *Store) WriteRaw(ctx context.Context, d catalog.Digest, w io.Writer) error {
	o, err := st.openPacked(ctx, d)
	if err != nil {
		return err
	}
	defer o.Close()
	return o.writeForm(ctx, blobstore.FormRaw, lendsNothing{w})
}

type lendsNothing struct{ io.Writer }

func (lendsNothing) Lend(int64, int) []byte { return nil }

// HoldMemory reserves all memory for answers except but bytes. It waits until no answer uses any.
func (st *Store) HoldMemory(ctx context.Context, but int64) (release func(), err error) {
	all, n := st.memory.all, st.cfg.StreamBytes-st.cfg.StreamBytes/8
	if err := all.Acquire(ctx, n); err != nil {
		return nil, err
	}
	all.Release(but)
	return func() { all.Release(n - but) }, nil
}
