package raftfsm

import (
	"time"

	"symkeep/internal/catalog"
)

// MaxIdempotencyKey bounds an idempotency key, in bytes.
const MaxIdempotencyKey = 128

// OpenPackage makes a package in state open with a lease. A known idempotency key
// returns the package that has it, whatever its state. The value is the
// catalog.Package.
type OpenPackage struct {
	ID             catalog.PackageID `json:"id"`
	IdempotencyKey string            `json:"idempotency_key"`
	Product        string            `json:"product"`
	Version        string            `json:"version"`
	Labels         map[string]string `json:"labels,omitempty"`
	Comment        string            `json:"comment,omitempty"`
	LeaseMillis    int64             `json:"lease_millis"` // of cluster time, 1 to MaxLease
	At             time.Time         `json:"at"`
	Policy         *catalog.Policy   `json:"policy,omitempty"` // asked for by the push
	Origin         *catalog.Origin   `json:"origin,omitempty"` // who pushes

	Sources  catalog.SourceReport `json:"source_report,omitzero"` // level 20
	Incoming bool                 `json:"incoming,omitempty"`     // as in catalog.Package; level 20

	catalog.CommitTags // level 21
}

func (c OpenPackage) needsRaise() bool { return len(c.OtherTags) > 0 || c.TagsComplete }

// AddFiles lists files First, First+1 and so on of an open package and takes a
// reference on each blob. Rows that are listed already must be the same, else
// ErrConflict; new ones follow the last one without a gap. The value is an
// AddFilesValue.
type AddFiles struct {
	Package catalog.PackageID `json:"package"`
	First   int               `json:"first"`
	Files   []FileEntry       `json:"files"`

	LimitedTo catalog.Limit `json:"limited_to,omitempty"` // of the token that sent the request

	NoBinary bool `json:"no_binary,omitempty"` // none of Files can be a binary or a debug file; level 20
}

// A FileEntry is what the agent says of one file.
type FileEntry struct {
	Path   string         `json:"path"`
	Size   int64          `json:"size"`
	SHA256 catalog.Digest `json:"sha256"`
	Source string         `json:"source,omitempty"` // of a source file: its path in debug information, of symid.CleanSource
}

// AddFilesValue answers AddFiles.
type AddFilesValue struct {
	Files   int              `json:"files"`   // listed so far
	Lacking []catalog.Digest `json:"lacking"` // of this chunk: no member holds a copy; each once, in the order listed
}

// RenewLease sets the lease of an open package to LeaseMillis from now.
type RenewLease struct {
	Package     catalog.PackageID `json:"package"`
	LeaseMillis int64             `json:"lease_millis"`
}

// MarkIncoming sets catalog.Package.Incoming of an open package.
type MarkIncoming struct {
	Package  catalog.PackageID `json:"package"`
	Incoming bool              `json:"incoming"`
}

// DiscardPackage makes an open package expire now, and marks it as discarded. It also marks one that has expired already. In other
// states it is refused with ErrConflict.
type DiscardPackage struct {
	Package catalog.PackageID `json:"package"`
	By      string            `json:"by,omitempty"`
	Reason  string            `json:"reason,omitempty"`
}

// CommitPackage ends the upload. It is refused with ErrConflict if the lease ran
// out or another number of files is listed, and with ErrUnavailable if a blob has
// fewer than W distinct holders out of the member table; the value is a CommitValue
// then too. A package that is past it already is success.
type CommitPackage struct {
	Package catalog.PackageID `json:"package"`
	Files   int               `json:"files"`
	At      time.Time         `json:"at"`
}

// CommitValue answers CommitPackage.
type CommitValue struct {
	Package catalog.PackageID `json:"package"`
	State   catalog.State     `json:"state"`
	Quorum  int               `json:"quorum"`          // W
	Short   []catalog.Digest  `json:"short,omitempty"` // blobs with fewer holders, at most MaxShort
}

// MaxShort bounds CommitValue.Short.
const MaxShort = 1000

// DeletePackage trashes a good, failed or stuck package: nothing of it is served
// from this index on. A trashed or purged one is success.
type DeletePackage struct {
	Package catalog.PackageID `json:"package"`
	By      string            `json:"by,omitempty"`
	Reason  string            `json:"reason,omitempty"`
	At      time.Time         `json:"at"`

	// Rules is the Settings.RetentionSum of the rules that delete the package. If they have changed, the command is
	// refused with ErrConflict.
	Rules string `json:"rules,omitempty"`

	// Planned is the log index up to which the deletion planner has considered the catalog. The command is rejected with ErrConflict
	// if a dependency was recorded later, or after any later Event.AffectsProtection.
	Planned uint64 `json:"planned,omitempty"`
}

// PutRounds records the last and the next round of retention.
type PutRounds struct {
	Rounds catalog.RetentionRounds `json:"rounds"`
}

// PinPackage keeps a package from being deleted until somebody takes the pin away. That also lifts the pin of a Git tag, and takes
// the package out of its release. From level 20 on, a new pin returns it there.
type PinPackage struct {
	Package catalog.PackageID `json:"package"`
	Pinned  bool              `json:"pinned"`
	By      string            `json:"by,omitempty"`
	Reason  string            `json:"reason,omitempty"`

	Removable bool `json:"removable,omitempty"` // an unpin sets catalog.Package.RemovableIndex, which is otherwise cleared; level 21
}

func (c PinPackage) needsRaise() bool { return c.Removable }

// PurgePackage ends a package that DeletePackage would trash, or has: it cannot be undeleted. The Sweep commands that
// follow take back its references.
type PurgePackage struct {
	Package catalog.PackageID `json:"package"`
	By      string            `json:"by,omitempty"`
	Reason  string            `json:"reason,omitempty"`

	// LimitedTo lists the products of a scoped token. Upstream copies of the files are then blocked only for readers who are
	// limited to these products.
	LimitedTo catalog.Limit `json:"limited_to,omitempty"`

	// As in DeletePackage.
	At      time.Time `json:"at,omitzero"`
	Planned uint64    `json:"planned,omitempty"`
}

// MarkPackagesUsed records that debuggers fetch files of packages now. Packages that do not exist are left out.
type MarkPackagesUsed struct {
	Packages []catalog.PackageID `json:"packages"` // at most MaxUsedPackages
}

// MaxUsedPackages bounds MarkPackagesUsed.
const MaxUsedPackages = 1000

// UndeletePackage gives a trashed package the state it had. One that is not
// trashed but could be is success; a purged one is ErrConflict. So is
// one that was good if a package that is good now serves other bytes under one of its
// keys, at an equal rank, or if it would hide a file of a product that LimitedTo excludes.
type UndeletePackage struct {
	Package catalog.PackageID `json:"package"`
	By      string            `json:"by,omitempty"`

	LimitedTo catalog.Limit `json:"limited_to,omitempty"` // of the token that sent the request
}

// RetryPackage sends a stuck package, or a failed one whose blobs are kept, to
// validation again. A committed one is success.
type RetryPackage struct {
	Package catalog.PackageID `json:"package"`
	By      string            `json:"by,omitempty"`

	LimitedTo catalog.Limit `json:"limited_to,omitempty"` // of the token that sent the request
}
