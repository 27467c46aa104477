package view

import (
	"bytes"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// bbolt has no checksums, so a flipped bit can make a row disappear. Clients must not be told that it doesn't exist. Before a view
// reports a missing row, it therefore checks whether another row in the same transaction guarantees it. If so, it panics, as for a
// malformed row. The FSM turns that into an error that wraps catalog.ErrUnavailable, and the node compares its catalog with the others.

func panicMissing(format string, args ...any) {
	panic(fmt.Errorf("%s is missing, although other rows refer to it: %w", fmt.Sprintf(format, args...), schema.ErrDamaged))
}

// referencedPackage returns the package whose ID comes from another row in the same transaction.
func referencedPackage(tx *bolt.Tx, id catalog.PackageID) *schema.PackageRow {
	r, err := schema.PackageByID(tx, id)
	if err != nil {
		panicMissing("package %q", id)
	}
	return r
}

// optionalPackage returns a package that may not exist, or an ErrNotFound.
func optionalPackage(tx *bolt.Tx, id catalog.PackageID) (*schema.PackageRow, error) {
	r, err := schema.PackageByID(tx, id)
	if err == nil || len(id) != schema.PackageLen {
		return r, err
	}
	k, v := tx.Bucket(schema.BucketFiles).Cursor().Seek([]byte(id))
	hasFiles := bytes.HasPrefix(k, []byte(id)) && !schema.FileReleased(v)
	if hasFiles || tx.Bucket(schema.BucketVisible).Get([]byte(id)) != nil {
		panicMissing("package %q", id)
	}
	return nil, err
}

// checkNoFile is called for a file number that has no row.
func checkNoFile(r *schema.PackageRow, no int) {
	keepsAllFiles := r.State == catalog.StateOpen || r.State == catalog.StateCommitted || r.State == catalog.StateGood ||
		r.State == catalog.StateTrashed && r.Previous == catalog.StateGood
	if keepsAllFiles && no >= 0 && no < r.Files {
		panicMissing("file %d of package %s", no, r.ID)
	}
}

// checkNoBlob is called for a digest that has no row.
func checkNoBlob(tx *bolt.Tx, d catalog.Digest) {
	refs := table.Open(tx, schema.BucketRefs)
	defer refs.Close()
	if k, _ := refs.SeekWithin(d[:], d[:]); bytes.HasPrefix(k, d[:]) {
		panicMissing("blob %s", d)
	}
}

var goodState = []byte(`"state":"good"`)

// checkNotGood is called for the package of a candidate row if it is not among the visible ones.
func (s *seeker) checkNotGood(id []byte) {
	k, row := s.packages.Seek(id)
	if !bytes.Equal(k, id) {
		panicMissing("package %q", string(id))
	}
	if bytes.Contains(row, goodState) && schema.DecodePackage(row).State == catalog.StateGood { // a label may look like the state
		panicMissing("the verdict of package %s", string(id))
	}
}

// checkOutOfScope is called for a package that the index of products doesn't list under any product of the scope.
func (tx scopedTx) checkOutOfScope(id catalog.PackageID) {
	if product := schema.ProductOf(tx.Tx, id); product != "" && !tx.scope.Products.Excludes(product) {
		panicMissing("the entry of package %s under its product", id)
	}
}
