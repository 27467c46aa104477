package deliver

import (
	"context"
	"io"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
)

const (
	maxDataBytes = 64 << 10 // bytes; larger answers are not stored in memory

	// describedFor is how long the size and entity tag of a larger answer are used without opening the blob again.
	describedFor = time.Minute
)

// Config has the limits of a Store.
type Config struct {
	// ReachTimeout limits one attempt of a running download to get memory or another replica. The download repeats such attempts
	// for three times as long.
	ReachTimeout time.Duration
	// StreamBytes limits the memory that all running answers use together.
	StreamBytes int64
}

// A Store creates answers from blobs.
type Store struct {
	base    context.Context // ends when the server stops
	cfg     Config
	blobs   Blobs
	cache   *blobstore.Cache // nil if nothing is cached on the disk
	answers *answerCache
	sources *sources
	memory  *memory
	ceiling int64 // this store takes no more memory when this many bytes are in use
	burst   burstDetector

	// Secondary stores share these.
	files    *blobstore.KeptFiles // of local replicas
	ranges   *keptRanges
	counters *counters

	searches chan struct{} // has an element for each running search

	mu    sync.Mutex
	asked map[blobstore.CacheKey]struct{} // see askedBefore
}

// New returns a Store that works until base ends. cache may be nil.
func New(base context.Context, cfg Config, blobs Blobs, cache *blobstore.Cache) *Store {
	return &Store{
		base: base, cfg: cfg, blobs: blobs, cache: cache,
		answers:  newAnswerCache(time.Now),
		sources:  newSources(),
		memory:   newMemory(cfg.StreamBytes),
		ceiling:  cfg.StreamBytes,
		files:    new(blobstore.KeptFiles),
		ranges:   new(keptRanges),
		counters: new(counters),
		searches: make(chan struct{}, maxSearches),
		asked:    map[blobstore.CacheKey]struct{}{},
	}
}

// Secondary returns a Store for less important blobs, which shares the memory and the cache of st. It leaves an eighth of the
// memory to st, so that its slow replicas cannot block the downloads of st.
func (st *Store) Secondary(blobs Blobs) *Store {
	secondary := New(st.base, st.cfg, blobs, st.cache)
	secondary.memory, secondary.files, secondary.ranges, secondary.counters = st.memory, st.files, st.ranges, st.counters
	secondary.ceiling = st.ceiling - st.ceiling/8
	return secondary
}

// Open returns an answer. It fails if the answer is not ready at until. The error is ErrNoForm if the blob
// does not have the requested form.
func (st *Store) Open(v Variant, until time.Time) (*Answer, error) {
	return st.answers.get(v, func() (*Answer, error) { return st.create(v, until) })
}

// Erase ends the downloads of the blobs that retired selects, closes their files, and removes them from memory and from the disk
// cache.
func (st *Store) Erase(retired func(catalog.Digest) bool) {
	st.sources.erase(retired)
	if st.cache != nil {
		st.cache.Erase(retired)
	}
	st.answers.erase(retired)
	st.files.CloseIdle()
}

// create creates an answer. It reads a small one into memory. The bytes of a larger one are loaded when they are sent.
func (st *Store) create(v Variant, until time.Time) (*Answer, error) {
	src := st.sources.join(st, v.Digest)
	a, err := src.describe(v, until)
	if err != nil {
		src.leave()
		return nil, err
	}
	if a.Size > maxDataBytes {
		a.source, a.keepFor = src, describedFor
		return a, nil
	}
	defer src.leave()
	a.Data, a.keepFor = make([]byte, a.Size), blobstore.TrustTime
	if err := st.read(a.content, a.Data, 0, until); err != nil {
		return nil, err
	}
	return a, nil
}

// read fills p with the bytes of c from off on.
func (st *Store) read(c *content, p []byte, off int64, until time.Time) error {
	r := st.newReader(c, Span{off, int64(len(p))})
	defer r.Close()
	if err := r.prepare(until); err != nil {
		return err
	}
	_, err := io.ReadFull(r, p)
	return err
}

// suspect reports a replica if the error means that it is corrupt.
func (st *Store) suspect(d catalog.Digest, err error) {
	if isDamage(err) {
		st.answers.drop(d)
		st.blobs.Suspect(d, err)
	}
}
