package schema

import (
	"encoding/binary"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
)

// BucketReleases has the accepted and the lasting gaps of products, from feature level 14 on.
var BucketReleases = []byte("releases")

// The first bytes of the keys of BucketReleases.
const (
	ReleaseStart      = "s"
	ReleaseProduct    = "p"
	ReleaseAcceptance = "a"
	ReleaseVersion    = "v"
	ReleaseList       = "l"
	ReleasePin        = "r" // the record of a pinned release
	ReleaseTagged     = "t" // a live package with a Git tag
)

// ReleaseKey returns a key of BucketReleases. It is a prefix of the keys with more fields.
func ReleaseKey(fields ...string) []byte { return []byte(strings.Join(fields, "\x00") + "\x00") }

// A ProductRow says how current the rows of a product in BucketReleases are.
type ProductRow struct {
	Start       uint64 `json:"-"`        // log index from which gaps last; 0 below the feature level
	Recorded    uint64 `json:"recorded"` // the lasting gaps include the verdicts up to this log index
	Accepted    uint64 `json:"accepted"` // log index of the last change of acceptances
	Acceptances int    `json:"acceptances"`

	IgnoresMainGaps bool `json:"ignores_main_gaps,omitempty"` // gaps in builds of the main branch are never red; since feature level 19
}

// ProductByName reads a row of BucketReleases, which need not exist. A malformed row panics.
func ProductByName(b *bolt.Bucket, product string) (row ProductRow) {
	if v := b.Get(ReleaseKey(ReleaseProduct, product)); v != nil {
		row = decodeRow[ProductRow]("product", v)
	}
	row.Start = binary.BigEndian.Uint64(b.Get(ReleaseKey(ReleaseStart)))
	row.Recorded = max(row.Recorded, row.Start)
	return row
}

// DecodeAcceptance reads the row of an acceptance. A malformed row panics.
func DecodeAcceptance(v []byte) catalog.Acceptance {
	return decodeRow[catalog.Acceptance]("acceptance", v)
}

// A GapList stores a list of gaps once for all versions that have it. Most versions have the same gaps as their predecessor.
type GapList struct {
	Versions int                  `json:"versions"`
	Gaps     []catalog.LastingGap `json:"gaps"`
}

// GapListByDigest reads a row of BucketReleases, which need not exist. A malformed row panics.
func GapListByDigest(b *bolt.Bucket, digest []byte) GapList {
	if v := b.Get(ReleaseKey(ReleaseList, string(digest))); v != nil {
		return decodeRow[GapList]("lasting gaps", v)
	}
	return GapList{}
}
