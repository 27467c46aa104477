package raftfsm

import (
	"cmp"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/schema"
)

// RecordChain updates the cluster's position in the backup chain. It is rejected with ErrConflict unless Number identifies the
// current bucket and After the newest link. A cluster cannot append links after another cluster has taken over the chain.
type RecordChain struct {
	Number uint64 `json:"number"`
	After  uint64 `json:"after"`

	Append *catalog.ChainLink  `json:"append,omitempty"`
	Clock  catalog.ClusterTime `json:"clock,omitempty"` // when the backup of Append began

	DisplacedBy string `json:"displaced_by,omitempty"`
	Objector    string `json:"objector,omitempty"`

	Discard string    `json:"discard,omitempty"` // key of a backup that is no longer kept
	Retire  []Retiree `json:"retire,omitempty"`  // blobs of a kept backup. Those that the catalog does not use get a retired row
}

func (c RecordChain) apply(s *state) (any, error) {
	chain := &s.head.Bucket.Chain
	outdated := c.Number != s.head.Bucket.Number || c.After != chain.Newest.Number
	appendsAfterTakeover := c.Append != nil && chain.DisplacedBy != ""
	if outdated || appendsAfterTakeover {
		return nil, errmsg.Errorf(catalog.ErrConflict, "the backup chain changed during this operation")
	}
	if c.Append != nil {
		chain.Newest = *c.Append
		if c.Clock >= chain.DueAt {
			chain.DueAt = 0
		}
	}
	chain.DisplacedBy = cmp.Or(chain.DisplacedBy, c.DisplacedBy)
	chain.Objector = cmp.Or(chain.Objector, c.Objector)
	for _, b := range c.Retire {
		if old := schema.BlobByDigest(s.tx, b.Digest); old == nil || (old.Retired && old.Gen <= b.Gen) {
			s.putBlob(b.Digest, old, &schema.BlobRow{Gen: b.Gen, Retired: true, Bucket: c.Number})
		}
	}
	if c.Discard != "" {
		chain.Kept = slices.DeleteFunc(slices.Clone(chain.Kept), func(k catalog.KeptBackup) bool { return k.Key == c.Discard })
		s.head.Bucket.BackupAsked = s.index
	}
	return nil, nil
}

// updateBucketLayout starts the chain if the cluster has a bucket.
func (s *state) updateBucketLayout() {
	if s.head.Bucket.URL != "" && !s.legacy.lacksBackupChain {
		s.head.Bucket.Layout = catalog.ChainLayout
	}
}
