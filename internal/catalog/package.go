package catalog

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

// Errors that callers branch on, wherever they arise.
var (
	ErrNotFound    = errors.New("not found")
	ErrInvalid     = errors.New("invalid")             // the request can never succeed as it is
	ErrConflict    = errors.New("conflicting state")   // the state forbids it now
	ErrUnavailable = errors.New("unavailable for now") // worth a retry
	ErrStaleToken  = errors.New("stale claim token")   // another validator holds the package
	ErrFull        = errors.New("disk space reserve reached")
)

// A PackageID identifies a package. It has 26 characters of Crockford base 32 in
// upper case, and sorts by the time it was made.
type PackageID string

// PackageIDChars are the digits of Crockford's base 32, by value.
const PackageIDChars = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

// NewPackageID returns an id of 48 bits of time in milliseconds and 80 random bits.
func NewPackageID(now time.Time) PackageID {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], uint64(now.UnixMilli())<<16)
	rand.Read(b[6:])
	hi, lo := binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint64(b[8:])
	var sb strings.Builder
	for shift := 125; shift >= 0; shift -= 5 {
		v := lo >> shift
		switch {
		case shift >= 64:
			v = hi >> (shift - 64)
		case shift > 59:
			v |= hi << (64 - shift)
		}
		sb.WriteByte(PackageIDChars[v&31])
	}
	return PackageID(sb.String())
}

// ParsePackageID reads a package id in either case. The error wraps ErrInvalid and
// quotes the input, clipped.
func ParsePackageID(s string) (PackageID, error) {
	id := strings.ToUpper(s)
	if len(id) != 26 || strings.Trim(id, PackageIDChars) != "" {
		return "", errmsg.Errorf(ErrInvalid, "package ID %.64q: expected 26 letters and digits (Crockford base 32)", s)
	}
	return PackageID(id), nil
}

// Time returns when the id was made, by the clock of the node that made it.
func (id PackageID) Time() time.Time {
	var ms int64
	for _, c := range id[:min(len(id), 10)] {
		ms = ms<<5 | int64(strings.IndexRune(PackageIDChars, c))
	}
	return time.UnixMilli(ms)
}

// ClusterTime counts milliseconds since the cluster was created, and stands still while there is no leader. It is not a Unix time.
type ClusterTime int64

// A State is a step in a package's life.
type State string

// States of a package. Good, failed and expired are terminal; stuck waits for a
// person; trashed hides a good or failed one until it is purged.
const (
	StateOpen      State = "open"
	StateCommitted State = "committed"
	StateGood      State = "good"
	StateFailed    State = "failed"
	StateStuck     State = "stuck"
	StateTrashed   State = "trashed"
	StatePurged    State = "purged"
	StateExpired   State = "expired"
)

// States lists all states of a package.
var States = []State{StateOpen, StateCommitted, StateGood, StateFailed, StateStuck, StateTrashed, StatePurged, StateExpired}

// Decided reports whether the validation of a package has ended and nobody has deleted it: it is good, failed or stuck.
func (s State) Decided() bool { return s == StateGood || s == StateFailed || s == StateStuck }

// ParseState reads the name of a state. The error wraps ErrInvalid and quotes the
// input, clipped.
func ParseState(s string) (State, error) {
	if s == "deleted" { // as the web interface calls it
		return StateTrashed, nil
	}
	if slices.Contains(States, State(s)) {
		return State(s), nil
	}
	return "", errmsg.Errorf(ErrInvalid, "unknown package state %.64q: expected open, committed, good, failed, stuck, trashed (deleted), purged or expired", s)
}

// PackageLease is how long an open package lives, in cluster time, after the last request of its agent.
const PackageLease = 30 * time.Minute

// UseInterval is how long nodes wait before they record another use of a package. Its last use may be that much later than Package.Used.
const UseInterval = 12 * time.Hour

// Bounds of one package.
const (
	MaxFiles      = 1_000_000
	MaxLabels     = 64
	MaxText       = 1024     // bytes of product, version, label key or value
	MaxComment    = 16 << 10 // bytes
	MaxPath       = 1024     // bytes of a file's path
	MaxFileBytes  = int64(1) << 42
	MaxFileKeys   = 256       // under which one file is served, and id triples of it
	MaxChunkBytes = 256 << 10 // bytes of one replicated command
)

// Bounds on the source files of one package.
const (
	MaxSourceFile  = 32 << 20 // bytes of one
	MaxSourceFiles = 200_000
	MaxSourceBytes = 8 << 30 // of all
)

// A Package is one submission: the unit of validation and of deletion.
type Package struct {
	ID             PackageID         `json:"id"`
	IdempotencyKey string            `json:"idempotency_key,omitempty"`
	Product        string            `json:"product"`
	Version        string            `json:"version"`
	Labels         map[string]string `json:"labels,omitempty"`
	CommitTags                       // in front of State, where searches look for words
	Comment        string            `json:"comment,omitempty"`
	State          State             `json:"state"`
	Previous       State             `json:"previous,omitempty"` // of a trashed package: what undelete restores
	Files          int               `json:"files"`              // number of files
	Bytes          int64             `json:"bytes"`              // raw, all files

	// Log indexes of the transitions; zero until they happen.
	OpenedIndex    uint64 `json:"opened_index"`
	CommittedIndex uint64 `json:"committed_index,omitempty"` // log index at which the push finished
	VerdictIndex   uint64 `json:"verdict_index,omitempty"`

	// Wall-clock stamps of the node that proposed the transition; for display only.
	OpenedAt    time.Time `json:"opened_at"`
	CommittedAt time.Time `json:"committed_at,omitzero"` // when the push finished
	VerdictAt   time.Time `json:"verdict_at,omitzero"`

	Lease    ClusterTime `json:"lease,omitempty"`    // while open: when it expires
	Terminal ClusterTime `json:"terminal,omitempty"` // when a terminal state was reached
	Claim    *Claim      `json:"claim,omitempty"`    // who validates it now
	Attempts int         `json:"attempts,omitempty"` // validators in a row that died on it
	Reason   string      `json:"reason,omitempty"`   // why it is stuck or was deleted

	Sources SourceReport `json:"source_report,omitzero"` // since feature level 20

	Errors   int       `json:"errors"`             // findings by severity, package-level ones included
	Warnings int       `json:"warnings"`           // number of warnings
	Infos    int       `json:"infos"`              // number of informational findings
	Findings []Finding `json:"findings,omitempty"` // package-level only

	// BuiltAt is the TransactionTime of an imported package. Only answers of the API have it.
	BuiltAt time.Time `json:"built_at,omitzero"`
	// UsedAt is Used as a time. Only answers of the API have it.
	UsedAt time.Time `json:"used_at,omitzero"`
	// Platforms of the files, such as "Linux arm64". Only lists of the API have them, on request.
	Platforms []string `json:"platforms,omitempty"`
	// PinKind says what Pin describes. Only answers of the API have it: read it with KindOfPin.
	PinKind PinKind `json:"pin_kind,omitempty"`
	// LeftOut says why the package is not part of its version's pinned release, if there is one. Only answers of the API have it.
	LeftOut Exclusion `json:"left_out,omitempty"`

	// Failure says what has become of a failed or stuck package. Only API responses have it, on request.
	Failure FailureState `json:"failure,omitzero"`

	Pin      string      `json:"pin,omitempty"`      // who pinned the package, and why; since feature level 7. API responses also include the pin of its tag or release
	Unpinned bool        `json:"unpinned,omitempty"` // a user lifted the pin of its tag or release; since feature level 8
	Used     ClusterTime `json:"used,omitempty"`     // about when a debugger last fetched a file; since feature level 7

	// Since feature level 17.
	DeletedAt      time.Time `json:"deleted_at,omitzero"`        // for display and filters only
	StaysInRelease bool      `json:"stays_in_release,omitempty"` // of a trashed package: the deletion did not take it out of its release
	Overdue        bool      `json:"overdue,omitempty"`          // of a failed or trashed package: its 14 days are over, but its files are still stored

	PinIndex uint64 `json:"pin_index,omitempty"` // log index of a manual pin; since feature level 20

	// RemovableIndex is the log index at which a user unpinned the package by its ID. It may then be deleted or purged by its ID, although
	// the releases of that time need it. Since feature level 21.
	RemovableIndex uint64 `json:"removable_index,omitempty"`

	// These describe an open or expired package, since feature level 20. See IsBlank.
	NoBinary  bool `json:"no_binary,omitempty"` // none of the listed files can be a binary or a debug file
	Incoming  bool `json:"incoming,omitempty"`  // an upload has begun whose files are not listed yet, such as an archive
	Discarded bool `json:"discarded,omitempty"` // a user has ended the push

	Origin *Origin `json:"origin,omitempty"` // who pushed it; since feature level 6

	LimitedTo Limit `json:"limited_to,omitempty"` // of the tokens that pushed it; since feature level 8

	// Policies; nil where there is none.
	Policy *Policy `json:"policy,omitempty"` // asked for by the push
	Judged *Policy `json:"judged,omitempty"` // what held for the verdict: that of the push under that of the cluster
}

// IsBlank reports whether a package is an unfinished push that promises no binary, so that its version lacks nothing without it.
func (p Package) IsBlank() bool {
	isUnfinished := p.State == StateOpen || p.State == StateExpired
	listsNoBinary := p.Files == 0 || p.NoBinary
	return p.Discarded || isUnfinished && listsNoBinary && !p.Incoming
}

// A Claim is one node's right to validate a package until cluster time Deadline.
type Claim struct {
	Node     NodeID      `json:"node"`
	Token    uint64      `json:"token"`    // log index of the claim: the fencing token
	Deadline ClusterTime `json:"deadline"` // when the claim ends unless it is renewed
}

// A File is one member of a package.
type File struct {
	No       int         `json:"no"`               // position in the package, from 0
	Path     string      `json:"path"`             // slash-separated, relative, checked by CheckPath
	Source   string      `json:"source,omitempty"` // of a source file: its absolute path in the debug information, as symid.CleanSource writes it
	Size     int64       `json:"size"`
	SHA256   Digest      `json:"sha256"` // names the blob
	Kind     FileKind    `json:"kind,omitempty"`
	Arch     string      `json:"arch,omitempty"`
	IDs      []IDs       `json:"ids,omitempty"`
	Keys     []symid.Key `json:"keys,omitempty"`
	Findings []Finding   `json:"findings,omitempty"`
	Quality  []Quality   `json:"quality,omitempty"` // what a debugger gets from it, in the order of the constants
	Coverage Coverage    `json:"coverage,omitzero"`
}

// IDs are the identities of one architecture slice, as text.
type IDs struct {
	Arch    string `json:"arch,omitempty"`
	BuildID string `json:"build_id,omitempty"` // lower-case hex
	DebugID string `json:"debug_id,omitempty"` // Breakpad form, upper case
	CodeID  string `json:"code_id,omitempty"`  // PE: timestamp and size; ELF: build id; Mach-O: UUID

	// System is what an ELF or Mach-O file was built for, such as Android or iOS, unless that is Linux or macOS. Since feature level 21.
	System string `json:"system,omitempty"`
}

// A FileKind is what the content of a file is.
type FileKind string

// Kinds of file.
const (
	KindPE          FileKind = "pe"
	KindPDB         FileKind = "pdb"
	KindPortablePDB FileKind = "portable-pdb"
	KindELF         FileKind = "elf"
	KindMachO       FileKind = "macho"
	KindBreakpad    FileKind = "breakpad"
	KindWasm        FileKind = "wasm"
	KindDBG         FileKind = "dbg"
	KindPerfMap     FileKind = "perf-map"
	KindSource      FileKind = "source"
	KindContainer   FileKind = "container"
	KindUnknown     FileKind = "unknown"
)

// CheckPath refuses a file path that could leave a directory or that some system
// cannot store: absolute, a dot segment, a backslash, a drive, a control
// character, over MaxPath bytes. Errors wrap symid.ErrBadName.
func CheckPath(path string) error {
	if path == "" || len(path) > MaxPath {
		return fmt.Errorf("path %.80q: %d bytes, expected 1 to %d: %w", path, len(path), MaxPath, symid.ErrBadName)
	}
	for seg := range strings.SplitSeq(path, "/") {
		if err := symid.CheckName(seg); err != nil {
			return fmt.Errorf("path %.80q: %w", path, err)
		}
	}
	return nil
}

// CheckText refuses text of a package's description that is longer than limit
// bytes, not UTF-8, or holds control characters other than line ends and tabs.
func CheckText(what, s string, limit int) error {
	bad := func(r rune) bool { return (r < 0x20 && r != '\n' && r != '\t') || r == 0x7f }
	switch {
	case len(s) > limit:
		return errmsg.Errorf(ErrInvalid, "%s: too long (%d bytes); the limit is %d", what, len(s), limit)
	case !utf8.ValidString(s) || strings.ContainsFunc(s, bad):
		return errmsg.Errorf(ErrInvalid, "%s %.80q: not plain UTF-8 text", what, s)
	}
	return nil
}

// A FailureState is zero if a failure is not fixed but needs no action, as for a pull request, or if it is too old to compare.
type FailureState struct {
	NeedsAction bool      `json:"needs_action,omitempty"` // it is shown in red
	FixedBy     PackageID `json:"fixed_by,omitempty"`     // the good package that has replaced it
}
