package download

import (
	"slices"
	"sync"

	"symkeep/internal/sys/lru"
)

// recent has the blocks that were used last, of all objects. It is safe for concurrent use.
type recent struct {
	mu     sync.Mutex
	blocks lru.Map[blockKey, recentBlock]
}

type blockKey struct {
	object *Object
	no     int64
}

type recentBlock struct {
	key  blockKey
	data []byte
}

// get returns a block, or nil.
func (r *recent) get(o *Object, no int64) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	b, _ := r.blocks.Get(blockKey{o, no})
	return b.data
}

func (r *recent) put(o *Object, no int64, data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := blockKey{o, no}
	r.blocks.Put(key, recentBlock{key, data}, 1)
	r.blocks.Trim(recentBlocks)
}

// forget drops all blocks of an object.
func (r *recent) forget(o *Object) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range slices.Collect(r.blocks.Values()) {
		if b.key.object == o {
			r.blocks.Delete(b.key)
		}
	}
}
