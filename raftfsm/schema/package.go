package schema

import (
	"bytes"
	"encoding/binary"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// Periods of cluster time, in milliseconds.
const (
	ClaimTime   = 60_000                       // one validation claim
	MaxLease    = 7 * 24 * 3_600_000           // longest lease of an open package
	KeepFailed  = 14 * 24 * 3_600_000          // blobs of a failed package
	KeepTrashed = 14 * 24 * 3_600_000          // a trashed package
	KeepKey     = 7 * 24 * 3_600_000           // an idempotency key, after a terminal state
	KeepNotice  = 30 * 24 * 3_600_000          // a notice that was sent or dropped
	MaxAttempts = 3                            // failed attempts to validate a package until it is stuck
	PackageLen  = 26                           // bytes of a package id
	farFuture   = catalog.ClusterTime(1 << 62) // no cluster time reaches it
)

// A PackageRow is a package with fields that only the catalog needs. Its findings have rows of their own.
type PackageRow struct {
	catalog.Package
	Token          uint64              `json:"token,omitempty"`           // claim under which the verdict was recorded
	Conflicts      int                 `json:"conflicts,omitempty"`       // files that a good package contradicted at the verdict
	Reported       int                 `json:"reported,omitempty"`        // files reported under the present claim or the verdict's
	TrashedAt      catalog.ClusterTime `json:"trashed_at,omitempty"`      // while trashed or purged
	Swept          int                 `json:"swept,omitempty"`           // number of the next file that Sweep releases
	PreviousReason string              `json:"previous_reason,omitempty"` // of a trashed package: what undelete restores
	Released       bool                `json:"released,omitempty"`        // its references to blobs were removed
	AtOnce         bool                `json:"at_once,omitempty"`         // of a purged or expired package: its blobs are retired without a grace period; level 7
	PurgedFor      catalog.Limit       `json:"purged_for,omitempty"`      // products of the scoped token that purged the package; level 15
	FailedIndex    uint64              `json:"failed_index,omitempty"`    // log index of the last failed verdict that was retried; level 19
}

// ActiveToken returns the token of the verdict, or else of the current claim, or else 0. Only keys and
// findings with this token count.
func (r *PackageRow) ActiveToken() uint64 {
	if r.Token == 0 && r.Claim != nil {
		return r.Claim.Token
	}
	return r.Token
}

// ResetReport resets the counters for the next validator. The rows of an earlier one have another token, so
// they do not count any more.
func (r *PackageRow) ResetReport() {
	r.Reported, r.Conflicts, r.Errors, r.Warnings, r.Infos = 0, 0, 0, 0, 0
}

// Shown converts a row to a catalog.File. It omits the report of a validator that lost its claim.
func (r *PackageRow) Shown(f *FileRow, no int) catalog.File {
	if f.Token != r.ActiveToken() {
		f.Report = nil
	}
	return f.file(no)
}

// Kinds of due work in the sweep bucket. The numbers are stored.
const (
	SweepRelease byte = 1 // remove the references of an expired, failed or purged package
	SweepPurge   byte = 2 // make a trashed package a purged one
	SweepKey     byte = 3 // delete an idempotency key
	SweepRecord  byte = 4 // delete the row of an expired package
	SweepNotice  byte = 5 // delete a notice
)

// An IndexEntry is a row in another bucket that depends on a package row.
type IndexEntry struct{ Bucket, Key, Value []byte }

// IndexEntries returns all index entries of a package. They depend only on its row, so no command can forget
// to update one.
func (r *PackageRow) IndexEntries() []IndexEntry {
	id := []byte(r.ID)
	e := []IndexEntry{{BucketProducts, ProductKey(r.Product, r.ID), nil}}
	add := func(bucket, key, value []byte) { e = append(e, IndexEntry{bucket, key, value}) }
	sweep := func(due catalog.ClusterTime, kind byte) { add(BucketSweep, SweepKeyOf(due, kind, id), nil) }
	if r.IdempotencyKey != "" {
		add(BucketIdempotent, []byte(r.IdempotencyKey), id)
	}
	if r.Claim != nil {
		add(BucketClaims, TimeKey(r.Claim.Deadline, id), nil)
	}
	switch r.State {
	case catalog.StateOpen:
		add(BucketLeases, TimeKey(r.Lease, id), nil)
	case catalog.StateCommitted:
		if r.Claim == nil {
			add(BucketQueue, append(binary.BigEndian.AppendUint64(nil, r.CommittedIndex), id...), nil)
		}
	case catalog.StateGood:
		v := binary.BigEndian.AppendUint64(nil, r.Token)
		add(BucketVisible, id, append(binary.BigEndian.AppendUint64(v, r.VerdictIndex), strings.Join(r.LimitedTo, "\x00")...))
	case catalog.StateTrashed:
		if !r.Overdue {
			sweep(r.TrashedAt+KeepTrashed, SweepPurge)
		}
	}
	if due := r.ReleaseDue(); due < farFuture && !r.Released {
		sweep(due, SweepRelease)
	}
	if r.Terminal > 0 {
		switch {
		case r.IdempotencyKey != "":
			sweep(r.Terminal+KeepKey, SweepKey)
		case r.State == catalog.StateExpired && r.Released:
			sweep(r.Terminal+KeepKey, SweepRecord)
		}
	}
	return e
}

// ReleaseDue returns the cluster time from which on Sweep removes the references of the package.
func (r *PackageRow) ReleaseDue() catalog.ClusterTime {
	switch r.State {
	case catalog.StateExpired, catalog.StatePurged:
		return r.Terminal
	case catalog.StateFailed:
		if !r.Overdue { // an overdue package waits for ExpirePackage
			return r.Terminal + KeepFailed
		}
	}
	return farFuture
}

// PackageByID reads a package. The error is ErrNotFound.
func PackageByID(tx *bolt.Tx, id catalog.PackageID) (*PackageRow, error) {
	v := tx.Bucket(BucketPackages).Get([]byte(id))
	if v == nil {
		return nil, NoPackage(id)
	}
	return DecodePackage(v), nil
}

// NoPackage returns the error for a package that does not exist.
func NoPackage(id catalog.PackageID) error {
	return errmsg.Errorf(catalog.ErrNotFound, "package %.64q does not exist", id)
}

// DecodePackage reads a package row. A malformed row panics.
func DecodePackage(v []byte) *PackageRow {
	r := decodeRow[PackageRow]("package", v)
	return &r
}

// SameKey reports whether two entries have the same bucket and key.
func (e IndexEntry) SameKey(o IndexEntry) bool {
	return bytes.Equal(e.Bucket, o.Bucket) && bytes.Equal(e.Key, o.Key)
}

// ProductKey returns the key of a package in the index of products. The product ends with NUL, which no text
// contains.
func ProductKey(product string, id catalog.PackageID) []byte {
	return append(append([]byte(product), 0), id...)
}

// TimeKey returns a key that sorts ids by a cluster time.
func TimeKey(t catalog.ClusterTime, id []byte) []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(t)), id...)
}

// KeyTime returns the cluster time with which a TimeKey begins.
func KeyTime(k []byte) catalog.ClusterTime { return catalog.ClusterTime(binary.BigEndian.Uint64(k)) }

// SweepKeyOf returns the key of work for Sweep that is due at a cluster time.
func SweepKeyOf(due catalog.ClusterTime, kind byte, id []byte) []byte {
	return append(append(binary.BigEndian.AppendUint64(nil, uint64(due)), kind), id...)
}
