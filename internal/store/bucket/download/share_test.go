package download

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket"
)

type countedBody struct {
	io.Reader
	open *atomic.Int64
}

func (b countedBody) Close() error {
	b.open.Add(-1)
	return nil
}

// TestRandomReaders reads blocks in any order through a peer whose connections break, with and without a temporary file.
func TestRandomReaders(t *testing.T) {
	const blocks = recentBlocks + 4
	data := make([]byte, blocks*blockSize-100)
	rand.NewChaCha8([32]byte{}).Read(data)
	store, err := blobstore.Open(blobstore.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	var open atomic.Int64
	src := Source{
		Row: catalog.Blob{Packed: catalog.Packed{Size: int64(len(data))}}, Self: "self", Note: func(error) {},
		Routes: func() []catalog.NodeID { return []catalog.NodeID{"self", "peer"} },
		Request: func(_ context.Context, route catalog.NodeID, offset int64) (io.ReadCloser, error) {
			if route == "self" {
				return nil, bucket.ErrRefused
			}
			open.Add(1)
			return countedBody{io.LimitReader(bytes.NewReader(data[offset:]), 1_500_000), &open}, nil
		},
	}
	for _, diskFull := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			objects := NewObjects(store)
			objects.Join(t.Context(), src).spool.off = diskFull
			var readers sync.WaitGroup
			for seed := range uint64(4) {
				readers.Go(func() {
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					o := objects.Join(ctx, src)
					for _, no := range rand.New(rand.NewPCG(seed, 0)).Perm(blocks) {
						off := no*blockSize + int(seed)*1000
						want := data[off:min(off+blockSize, len(data))]
						got := make([]byte, len(want))
						if err := o.Fill(ctx, got, int64(off)); err != nil || !bytes.Equal(got, want) {
							t.Errorf("reader %d got other bytes for block %d, and the error %v", seed, no, err)
						}
					}
				})
			}
			readers.Wait()
		})
		if n := open.Load(); n != 0 {
			t.Errorf("%d connections are open after the last reader", n)
		}
	}
}
