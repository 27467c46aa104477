package api

import (
	"context"
	"fmt"
	"time"

	"symkeep/internal/catalog"
)

// BucketStatus answers GET /api/v1/bucket, and the requests that change the bucket. Without a bucket, its URL is empty.
type BucketStatus struct {
	catalog.Bucket
	BackupAgeSeconds int64    `json:"backup_age_seconds"`        // before the first backup, the time since the bucket was set
	BackupOld        bool     `json:"backup_old"`                // the newest backup is overdue
	Waiting          int      `json:"waiting"`                   // referenced blobs that the bucket does not have yet
	WaitingSeconds   int64    `json:"waiting_seconds,omitempty"` // since the oldest of them was pushed
	Problems         []string `json:"problems,omitempty"`        // of the cluster, and of single nodes
	Unchecked        bool     `json:"unchecked,omitempty"`       // since its start, this node could not check that the newest backup is its own
	Directory        string   `json:"directory,omitempty"`       // the --backup-dir setting of the node that has answered, even if the cluster doesn't use it

	// Unreachable is set if the node that has answered cannot use the backup location.
	Unreachable bool `json:"unreachable,omitempty"`

	// Advisories have the parts of the problem of the node that has answered, which is also the text of its alarm.
	Advisories Advisories `json:"advisories,omitempty"`

	// Space is set for a backup directory that the cluster writes to, unless its file system reports no size.
	Space *BackupSpace `json:"space,omitempty"`

	// NotBackingUp is set while the cluster saves no backups.
	NotBackingUp *NotBackingUp `json:"not_backing_up,omitempty"`

	// Revived is only in the answer to a take-over. This cluster serves these packages, although the former owner has purged them.
	Revived []catalog.PackageName `json:"revived,omitempty"`
}

// BackupSpace describes the file system of a backup directory, as measured within the last minute.
type BackupSpace struct {
	SizeBytes    int64 `json:"size_bytes"`    // used by anyone, plus FreeBytes
	FreeBytes    int64 `json:"free_bytes"`    // available to the nodes, including ReserveBytes
	ReserveBytes int64 `json:"reserve_bytes"` // kept free for catalogs, or on a node's data disk for pushes
	Low          bool  `json:"low"`           // the free space is close to the reserve, which raises the backup-disk-low alarm
}

// NotBackingUp explains why a cluster with a bucket saves no backups, and what to do about it.
type NotBackingUp struct {
	Reason        string `json:"reason"`         // why no backups are saved
	Before        string `json:"before"`         // what to check or do before running Command
	Command       string `json:"command"`        // the command that resumes them
	UnsavedPushes bool   `json:"unsaved_pushes"` // the cluster has accepted a push since its last backup
}

// NotBackingUpPrefix begins every description of that state.
const NotBackingUpPrefix = catalog.NotBackingUpPrefix

// NeedsTakeOver returns the state with its default advice. A plain take-over is always safe to recommend, because it changes
// nothing if it would leave packages behind.
func NeedsTakeOver(reason string) *NotBackingUp {
	return &NotBackingUp{Reason: reason, Before: "unless this is a recovery drill, stop any other cluster that uses the backup location", Command: "symkeep bucket take-over --yes"}
}

// Problem describes the state without the advice.
func (n NotBackingUp) Problem() string {
	if n.UnsavedPushes {
		return NotBackingUpPrefix + n.Reason + ", and the latest pushes are not in any backup"
	}
	return NotBackingUpPrefix + n.Reason
}

// Advice says what to do.
func (n NotBackingUp) Advice() string { return n.Before + ", then run `" + n.Command + "`" }

// String returns the problem and the advice.
func (n NotBackingUp) String() string { return n.Problem() + "; " + n.Advice() }

// BackupText returns the age of the backup for people.
func (s BucketStatus) BackupText() string {
	age := time.Duration(s.BackupAgeSeconds) * time.Second
	switch {
	case s.NotBackingUp != nil:
		return s.NotBackingUp.String()
	case s.Backup.At.IsZero():
		return "none yet"
	case age < 2*time.Minute:
		return fmt.Sprintf("%ds old", age/time.Second)
	case age < 2*time.Hour:
		return fmt.Sprintf("%dm old", age/time.Minute)
	}
	return fmt.Sprintf("%dh old", age/time.Hour)
}

// SetBucketRequest is the body of POST /api/v1/bucket/set. A missing field keeps its value.
type SetBucketRequest struct {
	URL              string `json:"url,omitempty"`               // such as s3://BUCKET/PREFIX; omit it to keep the current bucket
	KeepLocalMillis  *int64 `json:"keep_local_ms,omitempty"`     // 0 keeps all files on the nodes
	AllowUnversioned bool   `json:"allow_unversioned,omitempty"` // lasts as long as this bucket has cold files
}

// ParseKeepLocal reads how long files stay on the nodes. It returns 0 for "all".
func ParseKeepLocal(text string) (time.Duration, error) {
	if text == "all" {
		return 0, nil
	}
	keep, err := ParseLifetime(text)
	if err != nil || keep == 0 {
		return 0, fmt.Errorf("%.32q: expected a duration such as 30d or 12h, or all", text)
	}
	return keep, nil
}

// RemoveBucketRequest is the body of POST /api/v1/bucket/remove.
type RemoveBucketRequest struct {
	LoseFiles bool `json:"lose_files,omitempty"` // accepts that the blobs which only the bucket has are lost
}

// Bucket returns the state of the bucket and of the backup.
func (c *Client) Bucket(ctx context.Context) (BucketStatus, error) {
	return get[BucketStatus](ctx, c, "/api/v1/bucket")
}

// BackupList is the response to GET /api/v1/bucket/backups.
type BackupList struct {
	Backups []catalog.BackupEntry `json:"backups"` // oldest first
}

// BucketBackups lists the backups in the cluster's bucket.
func (c *Client) BucketBackups(ctx context.Context) (BackupList, error) {
	return get[BackupList](ctx, c, "/api/v1/bucket/backups")
}

// SetBucket tests a bucket from every node, and makes it the bucket of the cluster.
func (c *Client) SetBucket(ctx context.Context, r SetBucketRequest) (BucketStatus, error) {
	return post[BucketStatus](ctx, c, "/api/v1/bucket/set", r)
}

// RemoveBucket makes the cluster stop using its bucket. The objects stay.
func (c *Client) RemoveBucket(ctx context.Context, r RemoveBucketRequest) (BucketStatus, error) {
	return post[BucketStatus](ctx, c, "/api/v1/bucket/remove", r)
}

// TakeOverBucket makes the cluster the only one that writes to its bucket.
func (c *Client) TakeOverBucket(ctx context.Context) (BucketStatus, error) {
	return post[BucketStatus](ctx, c, "/api/v1/bucket/take-over", nil)
}

// StartBucketBackup starts a backup. It has ended when Upload.Index reaches BackupAsked of the answer.
func (c *Client) StartBucketBackup(ctx context.Context) (BucketStatus, error) {
	return post[BucketStatus](ctx, c, "/api/v1/bucket/backup", nil)
}

// StartBucketCompare starts a comparison. It has ended when Compare.Index reaches CompareAsked of the answer.
func (c *Client) StartBucketCompare(ctx context.Context) (BucketStatus, error) {
	return post[BucketStatus](ctx, c, "/api/v1/bucket/compare", nil)
}

// StartBucketProof is StartBucketCompare for a comparison that reads every object. Proof has its progress.
func (c *Client) StartBucketProof(ctx context.Context) (BucketStatus, error) {
	return post[BucketStatus](ctx, c, "/api/v1/bucket/compare/all", nil)
}

// TakeOverDespiteNewer is TakeOverBucket also if a newer backup has packages that the cluster never had. That backup stays.
func (c *Client) TakeOverDespiteNewer(ctx context.Context) (BucketStatus, error) {
	return post[BucketStatus](ctx, c, "/api/v1/bucket/take-over/despite-newer", nil)
}

// DiscardBackupRequest is the body of POST /api/v1/bucket/discard.
type DiscardBackupRequest struct {
	Key string `json:"key"` // object key of the backup
}

// DiscardBackup deletes a backup that a take-over has kept, and later the blobs that only it needs.
func (c *Client) DiscardBackup(ctx context.Context, r DiscardBackupRequest) (BucketStatus, error) {
	return post[BucketStatus](ctx, c, "/api/v1/bucket/discard", r)
}
