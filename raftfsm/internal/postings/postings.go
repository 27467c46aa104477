// Package postings implements the lookup index, which keeps queries from reading the whole history of a file.
//
// An unchanged file has one catalog row per build. The index stores the packages of such a group of rows as a bitset, its posting
// list. It also sorts the packages of each product into a few series, whose members have the same state and token scope. A query
// intersects the two to find, for example, the oldest good package of a product that contains the file, and then reads only that row.
//
// The index is derived from the catalog and stored in the same file and transactions, but it is not replicated state. Each node
// maintains its own at every feature level, and rebuilds it if another version has changed the file. Callers must get the same results
// without it. FORMAT.md specifies the rows.
//
// Like the decoders in package schema, the functions here panic if the stored data is corrupt. They are not safe for concurrent use.
package postings

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/rowcount"
	"symkeep/raftfsm/schema"
)

// version identifies the layout and meaning of the rows. After a change, increase it, and nodes rebuild the index.
const version = 3

var (
	rowsBucket   = []byte("postings")
	statusBucket = []byte("postings-status") // separate, because every transaction writes it
	statusKey    = []byte("status")
)

// The first byte of each key in rowsBucket.
const (
	kindPosition        = 'p' // package ID to product and position
	kindMember          = 'm' // product and position to package ID
	kindSeries          = 's'
	kindVersion         = 'n' // version number to package ID
	kindPinnable        = 'k' // packages that may be pinned
	kindPinnableVersion = 'K' // all packages of a version are among those
	kindGroup           = 'g' // packages with a row in a group
	kindVariant         = 'v' // packages with a certain variant of that row
	kindOther           = 'o' // packages with a row that no variant list covers
	kindGuests          = 'x' // packages whose rows in a group or tier are all restricted
	kindSource          = 'f' // packages with a source path
	kindTier            = 't' // packages with a row in a tier
	kindDebugInfo       = 'd' // those of them whose file has debug info
	kindTierRow         = 'r' // tier and package to file and digest
)

// A status says which catalog the index belongs to, and how much of it is indexed.
type status struct {
	head     [sha256.Size]byte // hash of the catalog's head row, which changes with every command
	checksum uint32            // sum of rowChecksum over all rows
	table    int               // number of indexedTables that are complete
	resume   []byte            // in the next table, the rows before this key are indexed
}

const statusLen = 1 + sha256.Size + 4 + 1

func (s status) isComplete() bool { return s.table >= len(indexedTables) }

func (s status) encode() []byte {
	data := append([]byte{version}, s.head[:]...)
	data = binary.BigEndian.AppendUint32(data, s.checksum)
	data = append(data, byte(s.table))
	return append(data, s.resume...)
}

// readStatus returns false if the index is missing or outdated.
func readStatus(tx *bolt.Tx) (status, bool) {
	b := tx.Bucket(statusBucket)
	if b == nil || tx.Bucket(rowsBucket) == nil {
		return status{}, false
	}
	data := b.Get(statusKey)
	if len(data) < statusLen || data[0] != version {
		return status{}, false
	}
	s := status{
		head:     [sha256.Size]byte(data[1:]),
		checksum: binary.BigEndian.Uint32(data[1+sha256.Size:]),
		table:    int(data[statusLen-1]),
		resume:   bytes.Clone(data[statusLen:]),
	}
	return s, s.head == hashHead(tx)
}

func hashHead(tx *bolt.Tx) [sha256.Size]byte {
	return sha256.Sum256(tx.Bucket(schema.BucketMeta).Get(schema.KeyHead))
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func rowChecksum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

// Verify compares the index with its checksum, because nodes cannot compare it with each other. It calls pause after each row, and
// stops if that fails. Other errors wrap schema.ErrDamaged.
func Verify(tx *bolt.Tx, pause func() error) error {
	s, current := readStatus(tx)
	if !current {
		return nil
	}
	var sum uint32
	search := tx.Bucket(rowsBucket).Cursor()
	err := tx.Bucket(rowsBucket).ForEach(func(key, value []byte) error {
		if found, _ := search.Seek(key); bytes.Equal(found, key) { // a corrupt branch page can hide a row
			sum += rowChecksum(key, value)
		}
		return pause()
	})
	if err == nil && sum != s.checksum {
		return fmt.Errorf("the lookup index does not match its checksum: %w", schema.ErrDamaged)
	}
	return err
}

// A Reader queries the index. It caches rows, so do not use it after a write to the catalog.
type Reader struct {
	tx        *bolt.Tx
	rows      *bolt.Bucket
	search    *bolt.Cursor
	positions map[catalog.PackageID]position
	series    map[string][]storedSeries // by product
}

// Open returns nil unless the catalog has a complete and current index.
func Open(tx *bolt.Tx) *Reader {
	if s, current := readStatus(tx); !current || !s.isComplete() {
		return nil
	}
	return newReader(tx)
}

func newReader(tx *bolt.Tx) *Reader {
	rows := tx.Bucket(rowsBucket)
	return &Reader{tx: tx, rows: rows, search: rows.Cursor(), positions: map[catalog.PackageID]position{}, series: map[string][]storedSeries{}}
}

func (r *Reader) get(key []byte) []byte {
	rowcount.Add()
	if k, v := r.search.Seek(key); bytes.Equal(k, key) {
		return v
	}
	return nil
}

// scan yields the rows that start with prefix, and removes it from their keys.
func (r *Reader) scan(prefix []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(suffix, value []byte) bool) {
		c := r.rows.Cursor()
		for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = c.Next() {
			rowcount.Add()
			if !yield(k[len(prefix):], v) {
				return
			}
		}
	}
}
