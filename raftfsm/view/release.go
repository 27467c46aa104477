package view

import (
	"bytes"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// ProductRow returns the log indexes up to which a product's accepted and recorded gaps are current.
func (views Views) ProductRow(product string) (row schema.ProductRow, err error) {
	err = views.viewReleases(func(b *bolt.Bucket) { row = schema.ProductByName(b, product) })
	return row, err
}

// Acceptances returns the acceptances of a product, ordered by pattern. It ignores the scope.
func (views Views) Acceptances(product string) (all []catalog.Acceptance, err error) {
	err = views.eachReleaseRow(schema.ReleaseKey(schema.ReleaseAcceptance, product), func(_, v []byte) { all = append(all, schema.DecodeAcceptance(v)) })
	return all, err
}

// LastingGaps returns the recorded gaps of a version. It ignores the scope.
func (views Views) LastingGaps(product, version string) (gaps []catalog.LastingGap, err error) {
	err = views.viewReleases(func(b *bolt.Bucket) {
		gaps = schema.GapListByDigest(b, b.Get(schema.ReleaseKey(schema.ReleaseVersion, product, version))).Gaps
	})
	return gaps, err
}

// VersionsWithGaps returns the versions that have LastingGaps, including the purged ones. It ignores the scope.
func (views Views) VersionsWithGaps(product string) (all []string, err error) {
	err = views.eachReleaseRow(schema.ReleaseKey(schema.ReleaseVersion, product), func(rest, _ []byte) { all = append(all, string(rest[:len(rest)-1])) })
	return all, err
}

// eachReleaseRow calls f for each row of the releases table whose key starts with prefix. rest is the key without the prefix.
func (views Views) eachReleaseRow(prefix []byte, f func(rest, v []byte)) error {
	return views.viewReleases(func(b *bolt.Bucket) {
		c := b.Cursor()
		for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = c.Next() {
			f(k[len(prefix):], v)
		}
	})
}

// viewReleases calls f with the releases bucket, unless the feature level is too low for that bucket to exist.
func (views Views) viewReleases(f func(*bolt.Bucket)) error {
	return views.read(func(tx *bolt.Tx) error {
		if b := tx.Bucket(schema.BucketReleases); b != nil {
			f(b)
		}
		return nil
	})
}
