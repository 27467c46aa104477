// Package lineage creates the IDs of restored clusters, and reads from such an ID which backup the cluster was restored from.
//
// The ID is a version 8 UUID (RFC 9562, section 5.8). Bytes 0 to 5 are random. Bytes 6 to 9 are the start of the SHA-256 of the
// original cluster's ID, except for the version and variant bits. Bytes 10 to 15 are the backup's time in Unix milliseconds. Every
// backup header contains the ID, so this works at any feature level, and without opening a catalog.
package lineage

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"time"
	"uuid"

	"symkeep/internal/catalog"
)

// Freeze is how long a cluster deletes no blobs after a restore or a recovery, because packages that need them may be missing in
// the catalog.
const Freeze = 7 * 24 * time.Hour

const uuidVersion = 8

// NewID returns a new ID for a cluster that is restored from the backup that original saved at the given time.
func NewID(original catalog.ClusterID, saved time.Time) catalog.ClusterID {
	var id uuid.UUID
	rand.Read(id[:6]) // never fails
	mark := markOf(original)
	copy(id[6:10], mark[:])
	millis := binary.BigEndian.AppendUint64(nil, uint64(saved.UnixMilli()))
	copy(id[10:], millis[2:])
	return catalog.ClusterID(id.String())
}

// RestoredFrom reports whether a cluster was restored from a backup of original, and returns when that backup was saved.
func RestoredFrom(cluster, original catalog.ClusterID) (saved time.Time, ok bool) {
	id, err := uuid.Parse(string(cluster))
	if err != nil || [4]byte(id[6:10]) != markOf(original) {
		return time.Time{}, false
	}
	millis := binary.BigEndian.Uint64(id[8:]) & (1<<48 - 1)
	return time.UnixMilli(int64(millis)).UTC(), true
}

// IsRecorded reports whether an ID comes from NewID. Older versions gave restored clusters a random ID.
func IsRecorded(cluster catalog.ClusterID) bool {
	id, err := uuid.Parse(string(cluster))
	return err == nil && id[6]>>4 == uuidVersion
}

func markOf(original catalog.ClusterID) [4]byte {
	const variant = 0x80
	sum := sha256.Sum256([]byte(original))
	return [4]byte{uuidVersion<<4 | sum[0]&0x0f, sum[1], variant | sum[2]&0x3f, sum[3]}
}
