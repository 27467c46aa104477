package catalog

import (
	"slices"
	"time"
)

// ChainLayout is the bucket layout version in which each backup links to its predecessor. internal/store/bucket/repo/FORMAT.md specifies it.
const ChainLayout = 2

const (
	// PurgeBackupDelay is the delay between a purge and the backup that it triggers. It gives the leader time to retire the purged blobs.
	PurgeBackupDelay = 30 * time.Second
	// SafetyBackupDelay is the longest delay between a revocation, a pin or tighter access and the backup that it triggers. All such
	// changes within that time share the backup.
	SafetyBackupDelay = 30 * time.Second
	// ObjectionTime is how long a cluster waits after a backup before it deletes objects that the backup no longer needs. During this time,
	// another cluster that uses the same bucket can report the conflict.
	ObjectionTime = 5 * time.Minute
)

// A Chain records a cluster's position in its bucket's backup history, so that it can detect another cluster writing to the same bucket.
// It requires feature level 13.
type Chain struct {
	Newest   ChainLink    `json:"newest,omitzero"`   // committed to the catalog before it is uploaded
	Restored Digest       `json:"restored,omitzero"` // ChainLink.State of the backup from which the cluster was restored
	Kept     []KeptBackup `json:"kept,omitempty"`
	DueAt    ClusterTime  `json:"due_at,omitempty"` // when the backup triggered by a purge or another safety decision is due

	// These fields record a conflict with another cluster. A takeover clears them.
	DisplacedBy string `json:"displaced_by,omitempty"` // key of a backup from which this cluster does not descend
	Objector    string `json:"objector,omitempty"`     // a node of the other cluster, which reported the conflict
}

// Keeps reports whether the backup with the given object key is protected from deletion.
func (c Chain) Keeps(key string) bool {
	return slices.ContainsFunc(c.Kept, func(k KeptBackup) bool { return k.Key == key })
}

// A ChainLink is one entry in the backup history: a backup or a takeover. A takeover refers to the same backup as the previous link.
type ChainLink struct {
	Layout   int          `json:"layout"`              // version of the bucket's layout
	Number   uint64       `json:"number"`              // starts at 1
	Key      string       `json:"key"`                 // object key of the backup
	State    Digest       `json:"state"`               // the rolling hash of the catalog that was saved, or that took over
	At       time.Time    `json:"at"`                  // when the backup or the takeover was made
	Previous string       `json:"previous,omitempty"`  // key of the previous backup
	Lacks    int          `json:"lacks,omitempty"`     // needed blobs that the bucket did not have, so the backup is incomplete
	TakeOver uint64       `json:"take_over,omitempty"` // Number of the last takeover, which resolves conflicts over earlier links
	Kept     []KeptBackup `json:"kept,omitempty"`
}

// Is reports whether two links are the same.
func (l ChainLink) Is(other ChainLink) bool {
	return l.Number == other.Number && l.State == other.State
}

// Displaces reports whether another cluster has continued the backup history: l differs from own, this cluster's newest link, and has the
// same or a higher number.
func (l ChainLink) Displaces(own ChainLink) bool { return l.Number >= own.Number && !l.Is(own) }

// A FormerDisk identifies the last link that a cluster wrote to a backup directory before it continued on another disk. If a directory
// still ends with that link, no clone has used it since.
type FormerDisk struct {
	Number uint64 `json:"number"` // as in ChainLink
	State  Digest `json:"state"`
	Key    string `json:"key"` // object key of the backup
}

// MaxFormerDisks bounds Bucket.FormerDisks.
const MaxFormerDisks = 32

// Link returns the link for comparisons with ChainLink.Is.
func (d FormerDisk) Link() ChainLink { return ChainLink{Number: d.Number, State: d.State, Key: d.Key} }

// A KeptBackup is a backup with packages that the cluster did not have when it took over the bucket. The backup and its blobs are
// protected from deletion.
type KeptBackup struct {
	Key      string `json:"key"`      // object key of the backup
	Packages int    `json:"packages"` // 0 if the backup was kept because it could not be read
}

// A BackupEntry describes one backup in a bucket or a directory.
type BackupEntry struct {
	Key          string    `json:"key"`                     // object key or file name of the backup
	Saved        time.Time `json:"saved"`                   // when it was saved
	Bytes        int64     `json:"bytes"`                   // of the compressed catalog
	MissingBlobs int       `json:"missing_blobs,omitempty"` // known to be missing when it was saved
	Archived     bool      `json:"archived,omitempty"`      // its storage class does not allow reading it
	Kept         bool      `json:"kept,omitempty"`          // see KeptBackup

	Feature   int       `json:"feature_level,omitempty"` // missing if the backup cannot be read
	ClusterID ClusterID `json:"cluster_id,omitempty"`    // only for backups in a directory
}
