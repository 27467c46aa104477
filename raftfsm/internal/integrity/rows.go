package integrity

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"maps"
	"runtime/debug"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/pins"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// unmapEvery is the number of rows after which the pages that were read are released from the memory of the process.
const unmapEvery = 20_000

// maxCachedSizes bounds rowChecker.sizes to a few megabytes.
const maxCachedSizes = 100_000

// Rows checks that the rows can be decoded, and that the indexes and reference counts match the packages and files from which they
// are derived. It scans each table once, in constant memory. Call Pages first.
func Rows(ctx context.Context, tx *bolt.Tx) error {
	c := &rowChecker{tx: tx, balance: map[string]uint64{}, states: map[catalog.State]int{}, sizes: map[catalog.Digest]int64{}}
	err := tx.ForEach(func(name []byte, _ *bolt.Bucket) error {
		if err := c.checkTable(ctx, name); err != nil {
			return fmt.Errorf("table %.32q: %w", name, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(c.balance)) {
		if c.balance[name] != 0 {
			return corrupt("table %q does not match the other tables", name)
		}
	}
	if err := postings.Verify(tx, ctx.Err); err != nil {
		return err
	}
	for state, difference := range c.states { // last, so that ErrMiscounted means that everything else is intact
		if difference != 0 {
			return fmt.Errorf("%w: the number of packages in state %.32q is off by %d", ErrMiscounted, state, difference)
		}
	}
	return nil
}

// A rowChecker compares tables without looking rows up. It adds the hash of each row that a table should contain to that table's
// balance, and subtracts the hash of each row that it does contain. In a consistent catalog, every balance ends at zero.
type rowChecker struct {
	tx      *bolt.Tx
	hash    maphash.Hash
	balance map[string]uint64
	states  map[catalog.State]int // packages found, minus the counters in the head row
	rows    int
	pkg     *schema.PackageRow       // of the previous file row
	sizes   map[catalog.Digest]int64 // of recently read blobs, because consecutive builds contain mostly the same ones

	indexesTags bool // from the head row, whose table sorts before the package table
}

// expect records that the table called name should contain this row, or count it, the given number of times.
func (c *rowChecker) expect(name, key, value []byte, times uint64) {
	c.hash.Reset()
	maphash.WriteComparable(&c.hash, len(key))
	c.hash.Write(key)
	c.hash.Write(value)
	c.balance[string(name)] += times * c.hash.Sum64()
}

// found records a row that the table called name does contain, which cancels an expect call with the same arguments.
func (c *rowChecker) found(name, key, value []byte, times uint64) {
	c.expect(name, key, value, -times)
}

// checkTable calls checkRow for each row of a table, and reports panics and memory faults as corruption.
func (c *rowChecker) checkTable(ctx context.Context, name []byte) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil { // the decoders of package schema panic on a malformed row
			err = corrupt("%v", r)
		}
	}()
	return table.CheckEach(c.tx, name, func(key, value []byte) error {
		c.rows++
		if c.rows%unmapEvery == 0 {
			view.ForgetPages(c.tx)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		return c.checkRow(name, key, value)
	})
}

// checkRow validates a row of the table called name, and updates the balances for it and for the rows that it implies in other tables.
func (c *rowChecker) checkRow(name, key, value []byte) error {
	switch string(name) {
	case string(schema.BucketMeta):
		if bytes.Equal(key, schema.KeyHead) {
			return c.checkHead(value)
		}
	case string(schema.BucketPackages):
		return c.checkPackage(key, value)
	case string(schema.BucketFiles):
		return c.checkFile(key, value)
	case string(schema.BucketBlobs):
		blob := schema.MustBlob(value)
		c.found(name, key, nil, blob.Refs)
		if blob.Idle() {
			c.expect(schema.BucketIdle, schema.TimeKey(blob.IdleAt, key), nil, 1)
		}
	case string(schema.BucketCandidates):
		c.found(name, key, value, 1)
		if !schema.OfSource(key) {
			c.expect(schema.BucketNames, schema.NameOf(key, value).Encode(), nil, 1)
		}
	case string(schema.BucketNames):
		count, _ := binary.Uvarint(value)
		c.found(name, key, nil, count)
	case string(schema.BucketSweep):
		if key[8] != schema.SweepNotice {
			c.found(name, key, value, 1)
		}
	case string(schema.BucketProducts), string(schema.BucketIdempotent), string(schema.BucketLeases), string(schema.BucketQueue),
		string(schema.BucketClaims), string(schema.BucketVisible), string(schema.BucketRefs), string(schema.BucketIdle),
		string(schema.BucketPending):
		c.found(name, key, value, 1)
	case string(schema.BucketNotices):
		if schema.DecodeNotice(value).State == catalog.NoticePending {
			c.expect(schema.BucketPending, key, nil, 1)
		}
	case string(schema.BucketFindings):
		schema.DecodeFinding(value)
	case string(table.NumbersBucket):
		if !table.ValidNumberRow(c.tx, key, value) {
			return corrupt("package number row %.32q is inconsistent", key)
		}
	case string(schema.BucketReleases):
		if pins.IsTaggedKey(key) {
			c.found(name, key, nil, 1)
		}
	case string(schema.BucketTokens):
		schema.DecodeToken(value)
	}
	return nil
}

// checkHead decodes the head row, and subtracts its package counts per state from c.states.
func (c *rowChecker) checkHead(value []byte) error {
	var head schema.Head
	if err := json.Unmarshal(value, &head); err != nil {
		return corrupt("head row: %v", err)
	}
	c.indexesTags = head.PinsSince > 0
	for state, count := range head.States {
		c.states[state] -= count
	}
	return nil
}

// checkPackage verifies a package row's key, counts its state, and records the index and file rows that must exist for it.
func (c *rowChecker) checkPackage(key, value []byte) error {
	p := schema.DecodePackage(value)
	if string(p.ID) != string(key) {
		return corrupt("package %.32q is stored under the key %.32q", p.ID, key)
	}
	c.states[p.State]++
	for _, e := range p.IndexEntries() {
		c.expect(e.Bucket, e.Key, e.Value, 1)
	}
	if tagged := pins.TaggedKey(p.Package); tagged != nil && c.indexesTags {
		c.expect(schema.BucketReleases, tagged, nil, 1)
	}
	if p.State == catalog.StateGood {
		c.expect(schema.BucketFiles, key, nil, uint64(p.Files))
	}
	return nil
}

// checkFile verifies a file row against its package and blob, and records the blob references and lookup rows that must exist for it.
func (c *rowChecker) checkFile(key, value []byte) (err error) {
	id, no := catalog.PackageID(key[:schema.PackageLen]), schema.FileNo(key)
	file := schema.DecodeFile(value)
	if file.Released {
		return nil
	}
	if c.pkg == nil || c.pkg.ID != id {
		c.pkg, err = schema.PackageByID(c.tx, id)
		if err != nil {
			return corrupt("file %d belongs to the unknown package %q", no, id)
		}
	}
	if c.pkg.State == catalog.StateGood {
		c.found(schema.BucketFiles, []byte(id), nil, 1)
		if size, isStored := c.blobSize(file.Digest); !isStored || size != file.Size {
			return corrupt("file %d of package %s does not match blob %s", no, id, file.Digest)
		}
	}
	c.expect(schema.BucketRefs, schema.RefKey(file.Digest, id, no), nil, 1)
	c.expect(schema.BucketBlobs, file.Digest[:], nil, 1)
	if file.Report == nil {
		return nil
	}
	candidateValue := schema.CandidateValue(file.Token, symid.BaseName(file.Path))
	for _, k := range file.Report.Keys {
		candidate := schema.CandidateKey{Rank: k.Rank, Digest: file.Digest, Pkg: id, No: no}
		c.expect(schema.BucketCandidates, candidate.Encode(schema.StoredKey(id, k.Key)), candidateValue, 1)
	}
	return nil
}

// blobSize returns the uncompressed size of a blob, or false if the blob is not stored.
func (c *rowChecker) blobSize(d catalog.Digest) (size int64, isStored bool) {
	if size, cached := c.sizes[d]; cached {
		return size, true
	}
	blob := schema.BlobByDigest(c.tx, d)
	if blob == nil || !blob.IsPacked() || blob.Retired {
		return 0, false
	}
	if len(c.sizes) == maxCachedSizes {
		clear(c.sizes)
	}
	c.sizes[d] = blob.RawSize
	return blob.RawSize, true
}
