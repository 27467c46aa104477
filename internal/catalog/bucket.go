package catalog

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A Bucket is the catalog's record of the object store that has one more copy of each blob. Feature level 11.
type Bucket struct {
	BucketSettings
	BucketCounts

	// Number grows when the cluster gets another bucket, or none. Rows of blobs have the number of the bucket that has their object.
	Number   uint64    `json:"number"`
	Since    time.Time `json:"since,omitzero"`      // when the cluster began to write to it
	ReadOnly bool      `json:"read_only,omitempty"` // the cluster was restored, and has not taken the bucket over

	Backup  BucketRun `json:"backup,omitzero"`  // the newest catalog of which the bucket got all blobs
	Upload  BucketRun `json:"upload,omitzero"`  // the newest catalog, which is incomplete if it has Lost
	Compare BucketRun `json:"compare,omitzero"` // the newest comparison of the objects with the catalog

	// The log indexes at which an operator asked for these tasks.
	BackupAsked  uint64 `json:"backup_asked,omitempty"`
	CompareAsked uint64 `json:"compare_asked,omitempty"` // log index at which an operator asked for a comparison

	// Feature level 13:
	Layout  int         `json:"layout,omitempty"` // version of the bucket's layout; see ChainLayout
	Chain   Chain       `json:"chain,omitzero"`
	Expires string      `json:"expires,omitempty"` // names a lifecycle rule that will delete objects
	Missed  uint64      `json:"missed,omitempty"`  // log index at which an object was found to be lost, until a backup has dealt with that
	Proof   BucketProof `json:"proof,omitzero"`
	Proven  time.Time   `json:"proven,omitzero"` // when a comparison had last read all objects, and found no fault

	// FormerDisks are the disks on which backups continue when they are mounted again, oldest first. Feature level 21.
	FormerDisks []FormerDisk `json:"former_disks,omitempty"`
}

// A BucketProof is the progress of a comparison that reads all objects.
type BucketProof struct {
	Asked uint64    `json:"asked"`          // log index of the request, or 0 if no such comparison runs
	After Digest    `json:"after,omitzero"` // the objects up to this digest were read
	Found BucketRun `json:"found,omitzero"`
}

// BucketSettings say where the bucket is, and when blobs become cold. They contain no secret.
type BucketSettings struct {
	URL              string `json:"url"`                         // of S3 or Azure, or the path of a backup directory; empty if the cluster has no bucket
	KeepLocalMillis  int64  `json:"keep_local_ms,omitempty"`     // a blob becomes cold this long after its last push; 0 means never
	Versioned        bool   `json:"versioned"`                   // the bucket kept deleted objects when it was last tested
	AllowUnversioned bool   `json:"allow_unversioned,omitempty"` // files may become cold although the bucket has no versioning

	SameDisk         bool   `json:"same_disk,omitempty"`         // the backup directory is on the disk of a node's data, so it is no safe backup
	RemovedDirectory string `json:"removed_directory,omitempty"` // the backup directory that an operator has removed; nodes don't claim it again
}

// IsDirectory reports whether the bucket is a backup directory.
func (s BucketSettings) IsDirectory() bool {
	return s.URL != "" && !strings.HasPrefix(s.URL, "s3://") && !strings.HasPrefix(s.URL, "azure://")
}

// BucketCounts count the referenced blobs that the bucket has, and their packed bytes.
type BucketCounts struct {
	Blobs      int   `json:"blobs"`       // number of blobs in the bucket
	Bytes      int64 `json:"bytes"`       // their compressed size
	ColdBlobs  int   `json:"cold_blobs"`  // those that the nodes no longer keep
	ColdBytes  int64 `json:"cold_bytes"`  // compressed size of the cold blobs
	OnlyCopies int   `json:"only_copies"` // blobs that are cold or have no holder
}

// A BucketRun is the result of one of the leader's tasks for the bucket.
type BucketRun struct {
	Index uint64    `json:"index"`          // of the log when the task began
	At    time.Time `json:"at"`             // when it began
	Lost  int       `json:"lost,omitempty"` // needed blobs that the bucket lacks; a comparison omits those that a member has

	// The uploaded catalog. In a comparison, Key names an unusable object that is not a blob.
	Key   string `json:"key,omitempty"`
	Bytes int64  `json:"bytes,omitempty"` // size of the uploaded catalog

	// In objects:
	Listed   int `json:"listed,omitempty"`   // number of objects that were listed
	Sampled  int `json:"sampled,omitempty"`  // read and verified
	Bad      int `json:"bad,omitempty"`      // missing or damaged
	Archived int `json:"archived,omitempty"` // could not be read because of their storage class
	Deleted  int `json:"deleted,omitempty"`  // of retired blobs
	Unknown  int `json:"unknown,omitempty"`  // the catalog has no row for them, so they stay

	// Feature level 13:
	All        bool          `json:"all,omitempty"`         // the comparison has read every object
	Unsent     int           `json:"unsent,omitempty"`      // of Lost, the blobs that a member has
	UnknownKey string        `json:"unknown_key,omitempty"` // of one unknown object
	Packages   []PackageName `json:"packages,omitempty"`    // up to MaxNamed packages with a blob that is lost, bad or archived
}

// MaxNamed bounds BucketRun.Packages.
const MaxNamed = 20

// A PackageName identifies a package for people.
type PackageName struct {
	ID      PackageID `json:"id"`
	Product string    `json:"product"`
	Version string    `json:"version"`
}

// Faulty reports whether a comparison has found an object that a restore could not read.
func (r BucketRun) Faulty() bool { return r.Lost+r.Bad+r.Archived > 0 }

// Chained reports whether the backups form a chain.
func (b Bucket) Chained() bool { return b.Layout >= ChainLayout }

// AwaitsChain reports whether the chain lacks its first link. Until then the cluster does not know if the bucket has a newer backup.
func (b Bucket) AwaitsChain() bool { return b.Chained() && b.Chain.Newest.Number == 0 }

// Writable reports whether the cluster has a bucket, and may change it as long as OwnerKey names the cluster.
func (b Bucket) Writable() bool { return b.URL != "" && !b.ReadOnly && b.Chain.DisplacedBy == "" }

// BackedUpIndex returns the log index up to which the cluster's changes are in a backup. A restore requests the new cluster's first
// backup, so until the take-over, BackupAsked is the index of the restored backup.
func (b Bucket) BackedUpIndex() uint64 {
	if b.ReadOnly {
		return max(b.BackupAsked, b.Upload.Index)
	}
	return b.Upload.Index
}

// Evicts reports whether more blobs may become cold.
func (b Bucket) Evicts() bool {
	keepsObjects := (b.Versioned || b.AllowUnversioned) && b.Expires == "" && !b.SameDisk
	return b.Writable() && b.KeepLocalMillis > 0 && keepsObjects && b.Chain.Objector == ""
}

// IsOld reports whether a blob with this time of its last push is old enough to be cold.
func (b Bucket) IsOld(added, now ClusterTime) bool {
	return b.KeepLocalMillis > 0 && int64(now-added) >= b.KeepLocalMillis
}

// BackupEvery returns the time between two backups: an hour, and one more for each GiB of the compressed catalog.
func (b Bucket) BackupEvery() time.Duration {
	return time.Duration(min(1+b.Upload.Bytes>>30, 24)) * time.Hour
}

// An ObjectState says what the bucket has of a blob.
type ObjectState string

// States of an object.
const (
	ObjectAbsent  ObjectState = "absent"
	ObjectPresent ObjectState = "present"
	ObjectCold    ObjectState = "cold" // it was read back, and nodes delete their copies
)

// An ObjectMark changes the state of a blob in one bucket. It has no effect if the row has changed since the node read it.
type ObjectMark struct {
	Bucket uint64      `json:"bucket"` // Bucket.Number
	Digest Digest      `json:"digest"`
	Gen    uint64      `json:"gen"`
	Packed Digest      `json:"packed,omitzero"`
	From   ObjectState `json:"from"`
	To     ObjectState `json:"to"`
}

// ObjectState returns what the bucket has of the blob.
func (b Blob) ObjectState() ObjectState {
	switch {
	case b.Cold:
		return ObjectCold
	case b.InBucket:
		return ObjectPresent
	}
	return ObjectAbsent
}

// Mark returns the change from the blob's state in a bucket to another state.
func (b Blob) Mark(bucket uint64, to ObjectState) ObjectMark {
	return ObjectMark{bucket, b.Digest, b.Gen, b.Packed.SHA256, b.ObjectState(), to}
}

// Names of the objects in a bucket.
const (
	OwnerKey      = "owner"  // has the id of the only cluster that may write and delete, and a line end
	PurgedKey     = "purged" // has the ids of the packages that were purged recently, one in each line
	BlobPrefix    = "blobs/"
	CatalogPrefix = "catalog/"

	catalogLayout = CatalogPrefix + "20060102T150405Z.bak.zst"
)

// ObjectFolder returns the start of the keys of all blobs whose digest begins with a byte.
func ObjectFolder(first byte) string { return fmt.Sprintf("%s%02x/", BlobPrefix, first) }

// ObjectPrefix returns the start of the keys of all generations and packed forms of a blob.
func ObjectPrefix(d Digest) string { return ObjectFolder(d[0]) + d.String() + "." }

// ObjectKey returns the key of the packed file. A key always has the same bytes, so a retry is safe, and a late delete cannot hit a
// blob that was pushed again.
func (b Blob) ObjectKey() string {
	return fmt.Sprintf("%s%d.%s", ObjectPrefix(b.Digest), b.Gen, b.Packed.SHA256)
}

// ParseObjectKey returns a blob with the digest, generation and packed hash of a key, or false if ObjectKey makes no such key.
func ParseObjectKey(key string) (b Blob, ok bool) {
	parts := strings.Split(key[strings.LastIndexByte(key, '/')+1:], ".")
	if len(parts) != 3 {
		return b, false
	}
	// After an error, the comparison fails.
	b.Digest, _ = ParseDigest(parts[0])
	b.Gen, _ = strconv.ParseUint(parts[1], 10, 64)
	b.Packed.SHA256, _ = ParseDigest(parts[2])
	return b, b.ObjectKey() == key
}

// CatalogKey returns the key of the catalog of a time. The object is a backup file, compressed with zstd.
func CatalogKey(t time.Time) string { return t.UTC().Format(catalogLayout) }

// ParseCatalogKey returns the time of a key, or false if CatalogKey makes no such key.
func ParseCatalogKey(key string) (time.Time, bool) {
	t, err := time.Parse(catalogLayout, key)
	return t, err == nil && CatalogKey(t) == key
}
