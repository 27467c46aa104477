package schema

import (
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// PurgedBlobKey returns the row in the bucket of private names that marks the content of a purged file.
func PurgedBlobKey(d catalog.Digest) []byte { return append([]byte{'b'}, d[:]...) }

// PurgedKeyKey returns the row in the bucket of private names that marks one of PurgedKeys, by its SHA-256.
func PurgedKeyKey(sum catalog.Digest) []byte { return append([]byte{'k'}, sum[:]...) }

// PurgedOnRequest reports whether the package was purged by PurgePackage, as opposed to expiring from the trash.
func (r *PackageRow) PurgedOnRequest() bool { return r.State == catalog.StatePurged && r.AtOnce }

// PurgedKeys returns the keys under which an upstream might serve an equivalent of a purged file, such as a copy with compressed
// sections. It returns none for a stripped or corrupt file, because the upstream may have the complete one.
func PurgedKeys(r *PackageRow, f *FileRow) (keys []symid.IndexKey) {
	if r.Previous != catalog.StateGood || f.Report == nil || !slices.Contains(f.Report.Quality, catalog.QualityLines) {
		return nil
	}
	for _, k := range f.Report.Keys {
		keys = append(keys, k.Key.Index())
	}
	return keys
}

// A PurgeBlock says which readers must not get a purged file from an upstream. It is the value of the rows at PurgedBlobKey and
// PurgedKeyKey. The zero value blocks nobody.
type PurgeBlock struct {
	everybody bool
	products  []string // sorted
}

// The first byte of an encoded PurgeBlock.
const (
	blockEverybody = 1
	blockProducts  = 2 // since feature level 15
)

// DecodePurgeBlock decodes a row, which is nil if it does not exist.
func DecodePurgeBlock(row []byte) PurgeBlock {
	if len(row) == 0 {
		return PurgeBlock{}
	}
	if row[0] == blockProducts {
		return PurgeBlock{products: strings.Split(string(row[1:]), "\x00")}
	}
	return PurgeBlock{everybody: true}
}

// Add extends the block by a purge with a token for some products, or with an unscoped token if products is empty.
func (b *PurgeBlock) Add(products catalog.Limit) {
	if len(products) == 0 {
		b.everybody = true
	}
	b.products = append(b.products, products...)
	slices.Sort(b.products)
	b.products = slices.Compact(b.products)
}

// Encode returns the row of a block that contains at least one purge.
func (b *PurgeBlock) Encode() []byte {
	if b.everybody {
		return []byte{blockEverybody}
	}
	return append([]byte{blockProducts}, strings.Join(b.products, "\x00")...)
}

// Blocks reports whether the block applies to a reader, whose limit is empty if it may read all products.
func (b *PurgeBlock) Blocks(reader catalog.Limit) bool {
	if b.everybody {
		return true
	}
	for _, product := range reader {
		if !slices.Contains(b.products, product) {
			return false
		}
	}
	return len(reader) > 0
}
