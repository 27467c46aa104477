package schema

import (
	"encoding/json"
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/sys/rowcount"
	"symkeep/raftfsm/internal/table"
)

// Buckets of schema version 1. FORMAT.md has their keys and values. From feature level 16 on, the refs, candidates,
// names and findings buckets combine rows into blocks, so read them with PrefixKeys or package view instead of a bbolt cursor.
var (
	BucketMeta       = []byte("meta")
	BucketHashes     = []byte("hashes")
	BucketMembers    = []byte("members")
	BucketDeparted   = []byte("departed")
	BucketPackages   = []byte("packages")
	BucketProducts   = []byte("products")
	BucketIdempotent = []byte("idempotency")
	BucketLeases     = []byte("leases")
	BucketQueue      = []byte("queue")
	BucketClaims     = []byte("claims")
	BucketVisible    = []byte("visible")
	BucketSweep      = []byte("sweep")
	BucketFiles      = []byte("files")
	BucketFindings   = []byte("findings")
	BucketRefs       = []byte("refs")
	BucketBlobs      = []byte("blobs")
	BucketIdle       = []byte("idle")
	BucketCandidates = []byte("candidates")
	BucketSuspects   = []byte("suspects")
	BucketNotices    = []byte("notices")
	BucketPending    = []byte("pending")
	BucketNames      = []byte("names")
	BucketTokens     = []byte("tokens")   // feature level 6
	BucketJobRules   = []byte("jobrules") // feature level 6
	BucketPrivate    = []byte("private")  // feature level 9
	BucketOwners     = []byte("owners")   // feature level 14
	BucketRevoked    = []byte("revoked")  // feature level 20
)

// Rows of the meta bucket.
var (
	KeyHead          = []byte("head")
	KeyConfiguration = []byte("configuration")
	KeyLayouts       = []byte("layouts")
	KeyAlarms        = []byte("alarms")
	KeyUpstreams     = []byte("upstreams")    // feature level 9
	KeyPublicNames   = []byte("public_names") // feature level 20
)

// ErrDamaged is wrapped by errors about a catalog file whose content cannot be the result of commands.
var ErrDamaged = errors.New("catalog file is corrupt")

// MustJSON encodes a row. All types of rows have a JSON form.
func MustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("raftfsm: row %T: %v", v, err))
	}
	return b
}

// decodeRow reads what MustJSON wrote. A malformed row panics.
func decodeRow[T any](what string, v []byte) (row T) {
	rowcount.Add()
	if err := json.Unmarshal(v, &row); err != nil {
		panic(fmt.Sprintf("raftfsm: %s row: %v", what, err))
	}
	return row
}

// PrefixKeys returns copies of at most limit keys that start with prefix, from the first key at or after
// start. Unlike a cursor, the copies stay valid when the caller changes the bucket.
func PrefixKeys(b *bolt.Bucket, prefix, start []byte, limit int) [][]byte {
	return table.OpenBucket(b).Keys(prefix, start, limit)
}

// CountPrefix counts the keys that start with prefix.
func CountPrefix(b *bolt.Bucket, prefix []byte) int {
	return table.OpenBucket(b).Count(prefix)
}

// Put writes a row.
func Put(tx *bolt.Tx, bucket, key, value []byte) error {
	return table.Put(tx, bucket, key, value)
}
