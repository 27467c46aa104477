package postings

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// indexedTables lists the catalog's tables in the order in which Build reads them.
var indexedTables = [][]byte{schema.BucketPackages, schema.BucketCandidates, schema.BucketOwners, schema.BucketNames, schema.BucketRefs}

// A Writer keeps the index current during one write transaction.
type Writer struct {
	r      *Reader
	status status
}

// Begin must be called before the transaction changes the catalog. If the index is missing or outdated, it starts an empty one,
// which Build has to fill.
func Begin(tx *bolt.Tx) (*Writer, error) {
	if s, current := readStatus(tx); current {
		return &Writer{r: newReader(tx), status: s}, nil
	}
	for _, name := range [][]byte{rowsBucket, statusBucket} {
		if err := tx.DeleteBucket(name); err != nil && !errors.Is(err, bolterrors.ErrBucketNotFound) {
			return nil, err
		}
		if _, err := tx.CreateBucket(name); err != nil {
			return nil, err
		}
	}
	w := &Writer{r: newReader(tx)}
	if first, _ := tx.Bucket(schema.BucketPackages).Cursor().First(); first == nil {
		w.status.table = len(indexedTables)
	}
	return w, w.Finish()
}

// Finish must be called after the transaction has saved the catalog's head row.
func (w *Writer) Finish() error {
	w.status.head = hashHead(w.r.tx)
	return w.r.tx.Bucket(statusBucket).Put(statusKey, w.status.encode())
}

// covers reports whether a catalog row belongs in the index, and Build has already passed it.
func (w *Writer) covers(bucket, key []byte) bool {
	i := slices.IndexFunc(indexedTables, func(name []byte) bool { return bytes.Equal(name, bucket) })
	if i == w.status.table {
		return bytes.Compare(key, w.status.resume) < 0
	}
	return i >= 0 && i < w.status.table
}

func hasTier(bucket, key []byte) bool {
	return bytes.Equal(bucket, schema.BucketCandidates) && !schema.OfSource(key)
}

// RowWritten must be called after a row of any table was written.
func (w *Writer) RowWritten(bucket, key, value []byte, placement table.Placement) {
	if bytes.Equal(bucket, schema.BucketReleases) {
		w.releaseRowWritten(key)
	}
	if hasTier(bucket, key) {
		mayAddDigest := placement.StartsGroup || !placement.InLastBlock
		if w.r.IsWide(TierOf(key)) { // Build indexes a tier as a whole, so this includes rows that it has not passed
			w.addToTier(key)
		} else if mayAddDigest && w.covers(bucket, key) {
			w.widen(TierOf(key))
		}
	}
	if !w.covers(bucket, key) {
		return
	}
	switch g, grouped := GroupOf(bucket, key); {
	case grouped:
		if !placement.InLastBlock {
			w.addToGroup(g, row{key, value}, placement)
		}
	case bytes.Equal(bucket, schema.BucketCandidates):
		w.addSource(key)
	case bytes.Equal(bucket, schema.BucketOwners):
		w.addGuest(key)
	}
}

// DeletingRow must be called before a row of any table is deleted.
func (w *Writer) DeletingRow(bucket, key []byte) {
	if hasTier(bucket, key) {
		w.removeFromTier(key)
	}
	if bytes.Equal(bucket, schema.BucketOwners) { // Build may have listed the package because of an earlier row
		w.Unrestricted(key)
		return
	}
	if !w.covers(bucket, key) {
		return
	}
	if g, grouped := GroupOf(bucket, key); grouped {
		w.removeFromGroup(g, key)
	} else if bytes.Equal(bucket, schema.BucketCandidates) {
		w.removeSource(key)
	}
}

// Build indexes about the given number of catalog rows, and reports whether the index is complete. The catalog may change between
// calls, and the progress survives a restart.
func (w *Writer) Build(rows int) (complete bool) {
	for rows > 0 && !w.status.isComplete() {
		rows = w.buildTable(indexedTables[w.status.table], rows)
		if rows > 0 {
			w.status.table++
			w.status.resume = nil
		}
	}
	return w.status.isComplete()
}

// Indexing these rows takes about as long as so many rows of a group.
const (
	packageCost = 30
	tierRowCost = 10
	singleCost  = 4
)

// buildTable returns the unused budget, which is positive only at the end of the table.
func (w *Writer) buildTable(bucket []byte, budget int) int {
	if w.r.tx.Bucket(bucket) == nil { // it belongs to a higher feature level
		return budget
	}
	c := table.Open(w.r.tx, bucket)
	defer c.Close()
	var tier Tier
	for k, v := c.Seek(w.status.resume); k != nil && budget > 0; {
		if hasTier(bucket, k) && !bytes.Equal(TierOf(k), tier) {
			tier = TierOf(k)
			budget -= tierRowCost * w.widen(tier)
		}
		if g, grouped := GroupOf(bucket, k); grouped {
			budget -= singleCost + w.indexGroup(g)
			w.status.resume = g.End()
			k, v = c.Seek(w.status.resume)
			continue
		}
		w.status.resume = slices.Concat(k, []byte{0})
		if bytes.Equal(bucket, schema.BucketPackages) {
			budget -= packageCost
			w.indexPackage(schema.DecodePackage(v))
		} else {
			budget -= singleCost
			w.RowWritten(bucket, k, v, table.Placement{})
		}
		k, v = c.Next()
	}
	return budget
}

func (w *Writer) put(key, value []byte) {
	old := w.r.get(key)
	if bytes.Equal(old, value) {
		return
	}
	if old != nil {
		w.status.checksum -= rowChecksum(key, old)
	}
	w.status.checksum += rowChecksum(key, value)
	mustWrite(w.r.rows.Put(key, value))
}

// delete removes a row that exists.
func (w *Writer) delete(key []byte) {
	w.status.checksum -= rowChecksum(key, w.r.get(key))
	mustWrite(w.r.rows.Delete(key))
}

func mustWrite(err error) {
	if err != nil {
		panic(fmt.Sprintf("raftfsm: lookup index: %v", err))
	}
}
