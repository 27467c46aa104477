package catalog

import (
	"slices"
	"time"
)

// ChainLayout is the version of the layout of a bucket whose backups form a chain. internal/store/bucket/repo/FORMAT.md specifies it.
const ChainLayout = 2

const (
	// PurgeBackupDelay is the time from a purge to the backup that it causes. The leader retires the blobs meanwhile.
	PurgeBackupDelay = 30 * time.Second
	// ObjectionTime is how long a cluster waits after a backup before it deletes the objects that this backup no longer needs.
	ObjectionTime = 5 * time.Minute
)

// A Chain is the place of a cluster in the history of its bucket. Feature level 13.
type Chain struct {
	Newest   ChainLink    `json:"newest,omitzero"`   // is committed before the bucket gets it
	Restored Digest       `json:"restored,omitzero"` // ChainLink.State of the backup from which the cluster was restored
	Kept     []KeptBackup `json:"kept,omitempty"`
	DueAt    ClusterTime  `json:"due_at,omitempty"` // a purge asks for a backup at this time

	// Both last until a take-over.
	DisplacedBy string `json:"displaced_by,omitempty"` // key of a backup from which this cluster does not descend
	Objector    string `json:"objector,omitempty"`     // names a node of a cluster that this cluster has displaced
}

// Keeps reports whether the catalog with a key has to stay.
func (c Chain) Keeps(key string) bool {
	return slices.ContainsFunc(c.Kept, func(k KeptBackup) bool { return k.Key == key })
}

// A ChainLink records a backup, or a take-over. The link of a take-over repeats the backup of its predecessor.
type ChainLink struct {
	Layout   int          `json:"layout"`
	Number   uint64       `json:"number"` // from 1
	Key      string       `json:"key"`
	State    Digest       `json:"state"` // the rolling hash of the catalog that was saved, or that took over
	At       time.Time    `json:"at"`
	Previous string       `json:"previous,omitempty"`  // key of the backup before
	Lacks    int          `json:"lacks,omitempty"`     // needed blobs that the bucket did not have, so the backup is incomplete
	TakeOver uint64       `json:"take_over,omitempty"` // Number of the last take-over, which ends all objections to earlier links
	Kept     []KeptBackup `json:"kept,omitempty"`
}

// Is reports whether two links are the same.
func (l ChainLink) Is(other ChainLink) bool {
	return l.Number == other.Number && l.State == other.State
}

// Displaces reports whether a cluster whose newest link is own cannot descend from l.
func (l ChainLink) Displaces(own ChainLink) bool { return l.Number >= own.Number && !l.Is(own) }

// A KeptBackup has packages that a cluster never had when it took the bucket over. The backup and its blobs stay.
type KeptBackup struct {
	Key      string `json:"key"`
	Packages int    `json:"packages"` // 0 if the backup was kept because it could not be read
}

// A BackupEntry describes one backup in a bucket.
type BackupEntry struct {
	Key          string    `json:"key"`
	Saved        time.Time `json:"saved"`
	Bytes        int64     `json:"bytes"`                   // of the compressed catalog
	MissingBlobs int       `json:"missing_blobs,omitempty"` // known to be missing when it was saved
	Archived     bool      `json:"archived,omitempty"`
	Kept         bool      `json:"kept,omitempty"` // see KeptBackup
}
