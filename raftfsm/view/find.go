package view

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// A SharedTx is one read transaction that all lookups share until the next write. Beginning a transaction takes longer than a
// lookup, and allocates memory.
//
// It is safe for concurrent use, because it only reads, its buckets are opened before lookups share it, and each lookup has its
// own cursors.
type SharedTx struct {
	tx      *bolt.Tx
	users   atomic.Int64 // running lookups, plus 1 while new lookups may join; at 0 the transaction is rolled back
	seekers sync.Pool    // of *seeker
}

// A seeker has the cursors and the buffer of one lookup. Later lookups reuse it.
type seeker struct {
	candidates *table.Cursor
	visible    *bolt.Cursor
	packages   *bolt.Cursor
	owners     *bolt.Cursor // nil if no products share an id
	prefix     []byte

	seeks       *table.Cursor    // see seekCandidate
	index       *postings.Reader // see scopedTx.lookupIndex
	indexOpened bool
}

func newSeeker(tx *bolt.Tx) *seeker { return seekersOf(tx)() }

// seekersOf opens the buckets, and returns a function that makes seekers for them.
func seekersOf(tx *bolt.Tx) func() *seeker {
	visible, owners := tx.Bucket(schema.BucketVisible), tx.Bucket(schema.BucketOwners)
	packages := tx.Bucket(schema.BucketPackages)
	return func() *seeker {
		s := &seeker{candidates: table.Open(tx, schema.BucketCandidates), visible: visible.Cursor(), packages: packages.Cursor()}
		if owners != nil {
			s.owners = owners.Cursor()
			if k, _ := s.owners.First(); k == nil {
				s.owners = nil
			}
		}
		return s
	}
}

func newSharedTx(db *bolt.DB) (*SharedTx, error) {
	tx, err := db.Begin(false)
	if err != nil {
		return nil, err
	}
	t := &SharedTx{tx: tx}
	next := seekersOf(tx)
	t.seekers.New = func() any { return next() }
	t.users.Store(1)
	return t, nil
}

// join counts a new lookup. It returns false if the transaction has been rolled back.
func (t *SharedTx) join() bool {
	for {
		n := t.users.Load()
		if n == 0 {
			return false
		}
		if t.users.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Release ends the use of the transaction by one caller of Begin. The last caller rolls it back.
func (t *SharedTx) Release() {
	if t.users.Add(-1) == 0 {
		_ = t.tx.Rollback() // fails only if the transaction has ended already
	}
}

// A Sharer provides the transaction that lookups share. The zero value is ready for use.
//
// During a write, lookups do not share a transaction. If a write has to enlarge the memory mapping of the file, it waits until all
// readers have ended. A shared transaction might never end, because new lookups would join it again and again.
type Sharer struct {
	present atomic.Pointer[SharedTx]

	mu      sync.Mutex
	writing bool
}

// Begin returns a transaction that sees the latest commit. The caller must release it soon, because it may delay a write. db must
// stay open until Begin returns.
func (s *Sharer) Begin(db *bolt.DB) (*SharedTx, error) {
	if t := s.present.Load(); t != nil && t.join() {
		return t, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.present.Load(); t != nil && t.join() {
		return t, nil
	}
	t, err := newSharedTx(db)
	if err != nil || s.writing {
		return t, err
	}
	t.join()
	s.present.Store(t)
	return t, nil
}

// BeginWrite stops sharing until EndWrite. The shared transaction ends when its last lookup releases it.
func (s *Sharer) BeginWrite() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writing = true
	s.end()
}

// EndWrite allows the next lookup to begin a new shared transaction.
func (s *Sharer) EndWrite() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writing = false
}

// Close ends the shared transaction, so that the database can be closed. No lookup may be running.
func (s *Sharer) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end()
}

func (s *Sharer) end() {
	if t := s.present.Swap(nil); t != nil {
		t.Release()
	}
}

// Find implements raftfsm.FSM.Find in this transaction.
func (t *SharedTx) Find(keys []symid.Key) (c catalog.Candidate, found bool) {
	return t.FindWithin(catalog.Scope{}, keys)
}

// FindWithin implements raftfsm.FSM.FindWithin in this transaction.
func (t *SharedTx) FindWithin(scope catalog.Scope, keys []symid.Key) (c catalog.Candidate, found bool) {
	s := t.seekers.Get().(*seeker)
	c, found = s.find(scopedTx{Tx: t.tx, scope: scope, seeker: s}, keys)
	t.seekers.Put(s)
	return c, found
}

func (s *seeker) find(tx scopedTx, keys []symid.Key) (catalog.Candidate, bool) {
	for _, key := range keys {
		c, found := s.first(tx, key)
		if !found {
			continue
		}
		if key.Kind == symid.KindStore {
			if own, ok := postings.OwnKey(tx.Tx, key, catalog.Digest{}); ok {
				if owner, allowed := s.first(tx, own); allowed {
					key, c = own, owner
				}
			}
		}
		if s.owners != nil && slices.ContainsFunc(keys, func(other symid.Key) bool { return other != key && s.shared(other) }) {
			c = bestAmongAliases(tx, keys, key, c)
		}
		return c, true
	}
	return catalog.Candidate{}, false
}

// setPrefix sets the prefix to schema.KeyPrefix of a key.
func (s *seeker) setPrefix(key symid.Key) {
	s.prefix = key.AppendIndex(append(s.prefix[:0], 0, 0))
	binary.BigEndian.PutUint16(s.prefix, uint16(len(s.prefix)-2))
}

// shared reports whether a key has a succession.
func (s *seeker) shared(key symid.Key) bool {
	s.setPrefix(key)
	k, _ := s.owners.Seek(s.prefix)
	return bytes.Equal(k, s.prefix)
}

// isRestricted does the same as schema.IsGuest, but reuses the cursor of the seeker.
func (s *seeker) isRestricted(candidate []byte) bool {
	k, _ := s.owners.Seek(candidate)
	return bytes.Equal(k, candidate)
}

// fewRows is the largest number of candidates of a key that bestByRank compares one by one. If there are more, it calls firstOfMany.
const fewRows = 16

// first returns the candidate to serve for a key.
func (s *seeker) first(tx scopedTx, key symid.Key) (catalog.Candidate, bool) {
	best, found := s.bestByRank(tx, key)
	if found && s.isPullRequest(best.Package) {
		best = preferRegularBuild(tx, key.Index(), best)
	}
	return best, found
}

func (s *seeker) bestByRank(tx scopedTx, key symid.Key) (best catalog.Candidate, found bool) {
	if key.Kind == symid.KindSource {
		return firstOfMany(tx, key.Index())
	}
	s.setPrefix(key)
	n := len(s.prefix)
	k, value := s.candidates.SeekWithin(s.prefix, s.prefix)
	for rows := 0; bytes.HasPrefix(k, s.prefix); rows++ {
		if rows == fewRows {
			return firstOfMany(tx, symid.IndexKey(s.prefix[2:]))
		}
		if found && int(^binary.BigEndian.Uint32(k[n:]))+nearRanks < best.Rank {
			break
		}
		if rows+s.candidates.Buffered() >= fewRows { // the loop would reach the limit anyway
			return firstOfMany(tx, symid.IndexKey(s.prefix[2:]))
		}
		id := k[len(k)-schema.PackageLen-4 : len(k)-4]
		if token, index, ok := s.verdict(id); ok && token == binary.BigEndian.Uint64(value) && !tx.skips(k) {
			c := schema.DecodeCandidate(k, n).Candidate(value, index, catalog.StateGood)
			if s.owners != nil && (s.isRestricted(k) || found && c.Digest != best.Digest) { // the ranks may not decide
				return firstOfMany(tx, symid.IndexKey(s.prefix[2:]))
			}
			if !found || better(c, best) < 0 {
				best, found = c, true
			}
		}
		k, value = s.candidates.NextWithin(s.prefix)
	}
	return best, found
}

// firstOfMany is the general form of bestByRank. It skips packages with the same bytes, and decides between products.
func firstOfMany(tx scopedTx, key symid.IndexKey) (catalog.Candidate, bool) {
	if symid.Kind(key[0]) == symid.KindSource {
		return firstOf(lookupSource(tx, key, 1))
	}
	return firstOf(goodCandidates(tx, key, nearRanks))
}

func firstOf(all []catalog.Candidate) (catalog.Candidate, bool) {
	if len(all) == 0 {
		return catalog.Candidate{}, false
	}
	return all[0], true
}

// encodedLimit returns schema.LimitOf for a good package as one string.
func (s *seeker) encodedLimit(id []byte) string {
	_, v := s.visible.Seek(id)
	return string(v[16:])
}

// verdict does the same as schema.Visible for the package of a candidate row, but reuses the cursor of the seeker.
func (s *seeker) verdict(id []byte) (token, index uint64, ok bool) {
	k, v := s.visible.Seek(id)
	if !bytes.Equal(k, id) {
		s.checkNotGood(id)
		return 0, 0, false
	}
	return binary.BigEndian.Uint64(v), binary.BigEndian.Uint64(v[8:]), true
}
