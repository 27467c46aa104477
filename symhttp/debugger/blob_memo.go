package debugger

import (
	"context"
	"sync"

	"golang.org/x/sync/singleflight"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/lru"
)

const maxRemembered = 100_000 // blobs

// A blobMemo remembers one fact about each blob that it has examined.
type blobMemo[T any] struct {
	running singleflight.Group

	mu    sync.Mutex
	known lru.Map[catalog.Digest, T]
}

func (m *blobMemo[T]) get(blob catalog.Digest) (fact T, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known.Get(blob)
}

func (m *blobMemo[T]) put(blob catalog.Digest, fact T) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.known.Put(blob, fact, 1)
	m.known.Trim(maxRemembered)
}

// await returns the fact about a blob, and calls examine if it is not known yet. If ctx ends first, that call continues for later ones.
func (m *blobMemo[T]) await(ctx context.Context, blob catalog.Digest, examine func() (T, error)) (T, error) {
	fact, ok := m.get(blob)
	if ok {
		return fact, nil
	}
	if ctx.Err() != nil {
		return fact, ctx.Err()
	}
	done := m.running.DoChan(string(blob[:]), func() (any, error) {
		found, err := examine()
		if err == nil {
			m.put(blob, found)
		}
		return found, err
	})
	select {
	case r := <-done:
		return r.Val.(T), r.Err
	case <-ctx.Done():
		return fact, ctx.Err()
	}
}
