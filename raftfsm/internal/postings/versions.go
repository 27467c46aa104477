package postings

import (
	"iter"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// The catalog lists packages only by product. The index also lists them by version, in any state and for as long as they have a row.

// VersionRows returns the bucket and the key prefix of the packages of a version. The package ID follows the prefix. key is a
// catalog.VersionKey. The caller must have opened the index in the same transaction.
func (*Reader) VersionRows(product, key string) (bucket, prefix []byte) {
	return rowsBucket, versionPrefix(product, key)
}

// PackagesOfVersion yields the packages of a version, oldest first. key is a catalog.VersionKey.
func (r *Reader) PackagesOfVersion(product, key string) iter.Seq[catalog.PackageID] {
	return func(yield func(catalog.PackageID) bool) {
		for id := range r.scan(versionPrefix(product, key)) {
			if !yield(catalog.PackageID(id)) {
				return
			}
		}
	}
}

func versionPrefix(product, key string) []byte {
	return append([]byte{kindVersion}, hash([]byte(product), []byte{0}, []byte(key))...)
}

func versionRowKey(p *schema.PackageRow) []byte {
	return append(versionPrefix(p.Product, catalog.VersionKey(p.Product, p.Version)), p.ID...)
}

// PackageDeleted must be called when a package row is deleted.
func (w *Writer) PackageDeleted(p *schema.PackageRow) {
	if w.covers(schema.BucketPackages, []byte(p.ID)) {
		w.delete(versionRowKey(p))
		w.unmarkIfEmpty(p.Product, catalog.VersionKey(p.Product, p.Version))
	}
}
