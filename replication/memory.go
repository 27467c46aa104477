package replication

import (
	"bytes"
	"container/list"
	"context"
	"maps"
	"os"
	"slices"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
)

// memorySize bounds the bytes kept, of blobs that are a block at most.
const memorySize = 32 << 20

// A memory keeps the packed bytes of small blobs that other members gave, so that
// asking for the same one again costs neither them nor the network anything. All it
// keeps has been verified.
type memory struct {
	limit int

	mu    sync.Mutex
	size  int
	blobs map[catalog.Digest]*list.Element
	order *list.List // of *kept, latest use first
}

type kept struct {
	digest catalog.Digest
	packed catalog.Packed
	data   []byte
}

func newMemory(limit int) *memory {
	return &memory{limit: limit, blobs: make(map[catalog.Digest]*list.Element), order: list.New()}
}

// get returns the packed bytes of a blob in that form, or nil. They must not be
// changed.
func (m *memory) get(row catalog.Blob) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	el, ok := m.blobs[row.Digest]
	if !ok || el.Value.(*kept).packed != row.Packed {
		return nil
	}
	m.order.MoveToFront(el)
	return el.Value.(*kept).data
}

// put keeps data instead of what was used least lately. It is an error if that is not the
// packed form of the row.
func (m *memory) put(ctx context.Context, row catalog.Blob, data []byte) error {
	info, err := cab.Verify(ctx, bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return err
	}
	if catalog.Digest(info.RawSHA256) != row.Digest || catalog.Digest(info.PackedSHA256) != row.Packed.SHA256 {
		return errOtherCopy
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.drop(m.blobs[row.Digest])
	m.blobs[row.Digest] = m.order.PushFront(&kept{row.Digest, row.Packed, data})
	for m.size += len(data); m.size > m.limit; {
		m.drop(m.order.Back())
	}
	return nil
}

// forget drops a blob.
func (m *memory) forget(d catalog.Digest) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.drop(m.blobs[d])
}

// erase drops the blobs that retired selects.
func (m *memory) erase(retired func(catalog.Digest) bool) {
	m.mu.Lock()
	digests := slices.Collect(maps.Keys(m.blobs))
	m.mu.Unlock()
	for _, d := range digests {
		if retired(d) {
			m.forget(d)
		}
	}
}

func (m *memory) drop(el *list.Element) {
	if el == nil {
		return
	}
	k := m.order.Remove(el).(*kept)
	delete(m.blobs, k.digest)
	m.size -= len(k.data)
}

// keptBlob is one that is in memory.
type keptBlob struct{ *bytes.Reader }

// Close implements Blob.
func (keptBlob) Close() error { return nil }

// File implements Blob.
func (keptBlob) File() *os.File { return nil }
