package catalog

import "slices"

// A Container is the stored form of a blob, see internal/store/cab.
type Container string

// Containers.
const (
	ContainerCab  Container = "cab"
	ContainerGzip Container = "gz"
	ContainerZstd Container = "zstd" // since feature level 21
)

// Packed describes the packed bytes of a blob; they are unique per blob and
// generation, whoever packed first.
type Packed struct {
	SHA256    Digest    `json:"packed_sha256"`
	Size      int64     `json:"packed_size"` // compressed size in bytes
	Container Container `json:"container"`   // the compressed format; empty if there is no blob
}

// A Blob is the cluster's knowledge of one digest.
type Blob struct {
	Digest  Digest      `json:"digest"`
	Gen     uint64      `json:"gen"` // grows with each upload after a retirement
	RawSize int64       `json:"raw_size"`
	Packed  Packed      `json:"packed"`
	Refs    int         `json:"refs"`    // file rows that list it, from the listing until their package is swept; an open package counts
	Holders []NodeID    `json:"holders"` // members with a verified copy, sorted
	Retired bool        `json:"retired,omitempty"`
	IdleAt  ClusterTime `json:"idle_at,omitempty"` // when the last reference went

	// Since feature level 11:
	AddedAt  ClusterTime `json:"added_at,omitempty"`  // when the last reference came; 0 if that was at a lower level
	InBucket bool        `json:"in_bucket,omitempty"` // the bucket has this packed form; if the blob is retired, it may have objects to delete
	Cold     bool        `json:"cold,omitempty"`      // only the bucket should have it

	// Purged means that a purge has removed the last reference, but the freeze after a restore or a recovery keeps the blob from being
	// retired. Nodes erase their copies anyway.
	Purged bool `json:"-"`
}

// IsErased reports whether nodes remove the blob, and everything that they have derived from it.
func (b Blob) IsErased() bool { return b.Retired || b.Purged }

// HasCopy reports whether a member or the bucket has the blob.
func (b Blob) HasCopy() bool { return len(b.Holders) > 0 || b.InBucket && !b.Retired }

// A Receipt says that members hold verified, durable copies of a blob.
type Receipt struct {
	Digest  Digest   `json:"digest"`
	RawSize int64    `json:"raw_size"` // uncompressed size in bytes
	Packed  Packed   `json:"packed"`
	Holders []NodeID `json:"holders"`
}

// OutOfReach reports whether all holders of a blob are away.
func OutOfReach(holders, away []NodeID) bool {
	return !slices.ContainsFunc(holders, func(id NodeID) bool { return !slices.Contains(away, id) })
}
