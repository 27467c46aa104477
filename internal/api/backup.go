package api

import (
	"context"
	"io"
	"net/http"
	"path/filepath"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// BlobsRequest is POST /api/v1/blobs: what the cluster knows of blobs.
type BlobsRequest struct {
	Digests []catalog.Digest `json:"digests"` // at most MaxHave
}

// BlobsResponse has one entry per digest asked, in the same order.
type BlobsResponse struct {
	Blobs []BlobState `json:"blobs"`
}

// A BlobState is what the cluster knows of one blob; without one it is zero.
type BlobState struct {
	Packed   catalog.Packed   `json:"packed,omitzero"`
	Holders  []catalog.NodeID `json:"holders,omitempty"`
	InBucket bool             `json:"in_bucket,omitempty"` // the bucket has a copy
	Cold     bool             `json:"cold,omitempty"`      // only the bucket should have it
}

// Backup streams a backup file of the catalog, size bytes. The caller closes the
// body, and verifies it: a connection may end early.
func (c *Client) Backup(ctx context.Context) (body io.ReadCloser, size int64, err error) {
	return c.stream(ctx, "/api/v1/backup")
}

// Blob streams the packed bytes of a referenced blob, size bytes. The caller closes
// the body, and compares the bytes with their hash.
func (c *Client) Blob(ctx context.Context, d catalog.Digest) (body io.ReadCloser, size int64, err error) {
	return c.stream(ctx, "/api/v1/blobs/"+d.String())
}

// RepairBlob uploads the packed file of a blob that the cluster has lost.
func (c *Client) RepairBlob(ctx context.Context, d catalog.Digest, packed io.Reader, size int64) error {
	return c.putBytes(ctx, "/api/v1/blobs/"+d.String(), packed, size)
}

func (c *Client) putBytes(ctx context.Context, path string, body io.Reader, size int64) error {
	req, err := c.request(ctx, "PUT", path, body)
	if err != nil {
		return err
	}
	req.ContentLength = size
	req.Header.Set("Content-Type", "application/octet-stream")
	resp, err := c.do(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

func (c *Client) stream(ctx context.Context, path string) (io.ReadCloser, int64, error) {
	req, err := c.request(ctx, "GET", path, nil)
	if err != nil {
		return nil, 0, err
	}
	resp, err := c.do(req)
	if err != nil {
		return nil, 0, err
	}
	if resp.ContentLength < 0 {
		resp.Body.Close()
		return nil, 0, errmsg.New(catalog.ErrUnavailable, remedy.Say("check whether a proxy removes it"), "%s%s: the response has no Content-Length", c.base, path)
	}
	return resp.Body, resp.ContentLength, nil
}

// BlobStates asks what the cluster knows of blobs, at most MaxHave.
func (c *Client) BlobStates(ctx context.Context, digests []catalog.Digest) ([]BlobState, error) {
	var out BlobsResponse
	if _, err := c.call(ctx, "POST", "/api/v1/blobs", BlobsRequest{digests}, &out); err != nil {
		return nil, err
	}
	if len(out.Blobs) != len(digests) {
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "%s: received %d results for %d digests", c.base, len(out.Blobs), len(digests))
	}
	return out.Blobs, nil
}

// RestorePatience is the usual RestoreRequest.BucketPatience.
const RestorePatience = 10 * time.Minute

// A RestoreRequest says from which backup to create the first node of a new cluster.
type RestoreRequest struct {
	Source  string    // a backup file, a backup directory, or the URL of a bucket
	DataDir string    // of the new node; empty, or from an interrupted restore of the same source
	Blobs   []string  // directories with packed blobs: backups of blobs, or old data directories; for a file, the default is BlobsNextTo
	Before  time.Time // selects the newest backup of a bucket that is older; zero selects the newest of all
	Object  string    // selects the backup of a bucket by its key
	ReadAll bool      // verifies every blob in the bucket instead of a sample
	Alarm   bool      // makes the new node raise an alarm if the restore is incomplete

	BucketCredentialsFile string
	BucketRole            bool
	BucketCAFile          string
	BucketPatience        time.Duration     // how long an outage may last
	BucketTransport       http.RoundTripper // replaces the network in tests

	Progress func(status string) // is called often, but not concurrently; may be nil
}

// BlobsNextTo returns the directory in which the blobs of a backup file are stored by default.
func BlobsNextTo(file string) string { return filepath.Join(filepath.Dir(file), "blobs") }

// RestoreResult is what a restore from a backup came to.
type RestoreResult struct {
	DataDir   string              `json:"data_dir"`
	ClusterID catalog.ClusterID   `json:"cluster_id"` // new
	Node      catalog.NodeID      `json:"node"`       // new
	From      catalog.ClusterID   `json:"from"`       // cluster of the backup
	Index     uint64              `json:"index"`
	Created   time.Time           `json:"created"` // of the backup
	Packages  int                 `json:"packages"`
	Servable  int                 `json:"servable"` // of them, every blob is here
	Lacking   []catalog.PackageID `json:"lacking,omitempty"`
	Expired   int                 `json:"expired"`  // uploads that the backup caught on the way
	Requeued  int                 `json:"requeued"` // packages to be validated again
	Notices   int                 `json:"notices"`  // mails dropped, that may have been sent since
	Blobs     BlobsRestored       `json:"blobs"`

	Incomplete []catalog.PackageName `json:"incomplete,omitempty"` // the packages of Lacking
	Purged     []catalog.PackageName `json:"purged,omitempty"`     // other packages that were purged after the backup, and are back
	Bucket     string                `json:"bucket,omitempty"`     // URL of the bucket that the new cluster reads
	Object     string                `json:"object,omitempty"`     // key of the backup, if it came from the bucket
	Skipped    []string              `json:"skipped,omitempty"`    // newer backups in the bucket, and why they are unusable

	// NewestComplete is the key of the newest older backup in a directory that has all its files. It is set only if this one doesn't.
	NewestComplete string `json:"newest_complete,omitempty"`

	LostPackages    []catalog.PackageName `json:"lost_packages,omitempty"`    // found only in the skipped backups
	UnknownContents []string              `json:"unknown_contents,omitempty"` // keys of backups that may contain further lost packages

	Others   []OtherBackup        `json:"others,omitempty"`   // backups of another history, with packages that the restored one lacks
	Kept     []catalog.KeptBackup `json:"kept,omitempty"`     // such backups that an operator has set aside with a take-over
	Objector string               `json:"objector,omitempty"` // a node of a second cluster with the same identity
	Proven   time.Time            `json:"proven,omitzero"`    // when the old cluster had last read all objects

	PurgesUnknown bool `json:"purges_unknown,omitempty"` // the list of purges cannot be read, so Purged may be incomplete

	Corrupt    string   `json:"corrupt,omitempty"`    // what is wrong with the restored catalog, if there was no intact one to use
	Unreadable []string `json:"unreadable,omitempty"` // keys of bookkeeping objects that the restore had to do without

	Later           LaterChanges `json:"later,omitzero"`
	BucketError     string       `json:"bucket_error,omitempty"`     // why Bucket was not searched for the blobs that a backup file lacks
	RetentionPaused bool         `json:"retention_paused,omitempty"` // see Retention.Paused
}

// LaterChanges are the safety decisions that a restore has found in a newer backup of the same cluster. RestoreResult.Purged has the purges.
type LaterChanges struct {
	Backup     string   `json:"backup,omitempty"`     // path or key of the newest readable backup
	Unreadable []string `json:"unreadable,omitempty"` // still newer backups, and why they cannot be read

	// The restore has applied these.
	RevokedTokens []Credential `json:"revoked_tokens,omitempty"`
	RemovedRules  []Credential `json:"removed_rules,omitempty"`
	TighterAccess bool         `json:"tighter_access,omitempty"`

	Pinned []catalog.PackageName `json:"pinned,omitempty"` // packages that only the newer backup pins
}

// A Credential identifies a token or a trust rule.
type Credential struct {
	ID    string `json:"id"`
	Label string `json:"label,omitempty"`
}

// Lacks reports whether a restore has not brought back the newest state whole.
func (r RestoreResult) Lacks() bool {
	knownLoss := r.Servable < r.Packages || len(r.Skipped)+len(r.Purged)+len(r.Others) > 0
	possibleLoss := len(r.UnknownContents) > 0 || r.PurgesUnknown || r.Corrupt != ""
	return knownLoss || possibleLoss
}

// An OtherBackup is a backup in the bucket with packages that a cluster never had.
type OtherBackup struct {
	Key      string                `json:"key"`
	Count    int                   `json:"count"`
	Packages []catalog.PackageName `json:"packages"` // up to catalog.MaxNamed of them
}

// BlobsRestored counts the blobs of a backup.
type BlobsRestored struct {
	Wanted  int64            `json:"wanted"`
	Bytes   int64            `json:"bytes"` // packed, of those restored
	Linked  int64            `json:"linked"`
	Copied  int64            `json:"copied"`
	There   int64            `json:"there"` // from an earlier, interrupted run
	Damaged int64            `json:"damaged"`
	Missing int64            `json:"missing"`
	Lost    []catalog.Digest `json:"lost,omitempty"` // the first 1000 that are missing or damaged

	InBucket int64 `json:"in_bucket,omitempty"` // found only in the bucket, from which the nodes read them
	Verified int64 `json:"verified,omitempty"`  // objects that the restore has read
	Archived int64 `json:"archived,omitempty"`  // of Missing, the objects in a storage class that cannot be read

	Newer     int64    `json:"newer,omitempty"`      // objects of blobs that the catalog does not know
	NewerKeys []string `json:"newer_keys,omitempty"` // the first 1000 of them
}

// RecoverPlan is what `cluster recover` found in a data directory, and with Done
// what it did.
type RecoverPlan struct {
	DataDir   string            `json:"data_dir"`
	ClusterID catalog.ClusterID `json:"cluster_id"`
	Node      catalog.NodeID    `json:"node"`
	Name      string            `json:"name,omitempty"`
	Applied   uint64            `json:"applied_index"` // of the catalog
	LastIndex uint64            `json:"last_index"`    // of the log
	LastTerm  uint64            `json:"last_term"`
	Snapshot  uint64            `json:"snapshot_index"`
	Pending   uint64            `json:"pending"` // entries behind the applied index: they will count as committed
	Voters    []RecoverServer   `json:"voters"`  // as the log has them now
	GoesOn    uint64            `json:"goes_on,omitempty"`
	Done      bool              `json:"done"`

	Damage []string `json:"damage,omitempty"` // missing and corrupt files
	Lost   string   `json:"lost,omitempty"`   // what a single server loses; empty if the node has other members
	Kept   []string `json:"kept,omitempty"`   // paths to which the corrupt files were moved

	RetentionPaused bool `json:"retention_paused,omitempty"` // only with Done; see Retention.Paused
}

// A RecoverServer is one server of the configuration that is replaced.
type RecoverServer struct {
	ID    catalog.NodeID `json:"id"`
	Name  string         `json:"name,omitempty"` // of the member table
	Addr  string         `json:"addr"`
	Voter bool           `json:"voter"`
	Self  bool           `json:"self"`
}

// FsckReport is what `fsck` found in a data directory.
type FsckReport struct {
	DataDir   string            `json:"data_dir"`
	OK        bool              `json:"ok"` // no problem is left
	Node      catalog.NodeID    `json:"node,omitempty"`
	ClusterID catalog.ClusterID `json:"cluster_id,omitempty"`
	Applied   uint64            `json:"applied_index"`
	Snapshot  uint64            `json:"snapshot_index"`
	LastIndex uint64            `json:"last_index"`
	Blobs     int64             `json:"blobs"` // files that were read
	Bytes     int64             `json:"bytes"`
	Damaged   int               `json:"damaged"`
	Missing   int               `json:"missing"` // the catalog lists them here
	Orphans   int               `json:"orphans"` // the catalog knows nothing of them
	Unindexed int               `json:"unindexed"`
	Problems  []FsckProblem     `json:"problems"`           // the first 1000
	More      int               `json:"more,omitempty"`     // problems beyond those
	Warnings  []string          `json:"warnings,omitempty"` // to read before the node is started
}

// An FsckProblem is one thing that is not as it should be.
type FsckProblem struct {
	Check    string         `json:"check"` // identity, catalog, log, blob, index
	Blob     catalog.Digest `json:"blob,omitzero"`
	Found    string         `json:"found"`
	Do       string         `json:"do"`
	Repaired bool           `json:"repaired,omitempty"`
	Outcome  string         `json:"outcome,omitempty"` // what the repair did
}
