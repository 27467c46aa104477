package schema

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// PurgedBlobKey returns the row in the bucket of private names that marks the content of a purged file.
func PurgedBlobKey(d catalog.Digest) []byte { return append([]byte{'b'}, d[:]...) }

// PurgedKeyKey returns the row in the bucket of private names that marks one of PurgedKeys, by its SHA-256.
func PurgedKeyKey(sum catalog.Digest) []byte { return append([]byte{'k'}, sum[:]...) }

// PurgedOnRequest reports whether PurgePackage has ended the package, and not its time in the trash.
func (r *PackageRow) PurgedOnRequest() bool { return r.State == catalog.StatePurged && r.AtOnce }

// PurgedKeys returns the keys under which another server may have a purged file with other bytes, such as compressed sections.
// A stripped or damaged file has none, because the other server may have the whole file.
func PurgedKeys(r *PackageRow, f *FileRow) (keys []symid.IndexKey) {
	if r.Previous != catalog.StateGood || f.Report == nil || !slices.Contains(f.Report.Quality, catalog.QualityLines) {
		return nil
	}
	for _, k := range f.Report.Keys {
		keys = append(keys, k.Key.Index())
	}
	return keys
}
