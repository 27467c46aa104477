package replication

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/lru"
)

// memorySize bounds the bytes kept, of blobs that are a block at most.
const memorySize = 32 << 20

// A memory keeps the packed bytes of small blobs that other members gave, so that
// asking for the same one again costs neither them nor the network anything. All it
// keeps has been verified.
type memory struct {
	limit int

	mu    sync.Mutex
	blobs lru.Map[catalog.Digest, kept]
}

type kept struct {
	digest catalog.Digest
	packed catalog.Packed
	data   []byte
}

func newMemory(limit int) *memory {
	return &memory{limit: limit}
}

// get returns the packed bytes of a blob in that form, or nil. They must not be
// changed.
func (m *memory) get(row catalog.Blob) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	if k, ok := m.blobs.Get(row.Digest); ok && k.packed == row.Packed {
		return k.data
	}
	return nil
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
	m.add(row, data)
	return nil
}

// add stores verified bytes: a whole blob, or the header of an object.
func (m *memory) add(row catalog.Blob, data []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.blobs.Put(row.Digest, kept{row.Digest, row.Packed, data}, int64(len(data)))
	m.blobs.Trim(int64(m.limit))
}

// forget drops a blob.
func (m *memory) forget(d catalog.Digest) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.blobs.Delete(d)
}

// erase drops the blobs that retired selects.
func (m *memory) erase(retired func(catalog.Digest) bool) {
	m.mu.Lock()
	all := slices.Collect(m.blobs.Values())
	m.mu.Unlock()
	for _, k := range all {
		if retired(k.digest) {
			m.forget(k.digest)
		}
	}
}
