package catalog

import (
	"cmp"
	"strings"
	"time"
)

// MaxAcceptances bounds the acceptances of one product.
const MaxAcceptances = 10_000

// An Acceptance is a waiver for missing symbols. Release checks of the product report the matching gaps as notes instead of failing.
type Acceptance struct {
	Pattern string `json:"pattern"` // as for `release check --ignore`; with Kind, it is PLATFORM/[DIRECTORY/]NAME of one binary

	// These fields are set if a specific reported gap was accepted. The binary's other gaps are still reported.
	Kind    string `json:"kind,omitempty"`
	Version string `json:"version,omitempty"` // the version that had the gap
	After   string `json:"after,omitempty"`   // the last version without the gap, if there is one

	// Path is the accepted file, from feature level 15 on. It limits the acceptance to that file, in Version and its descendants.
	Path string `json:"path,omitempty"`

	By     string    `json:"by,omitempty"`
	At     time.Time `json:"at,omitzero"`      // when the gap was accepted
	Reason string    `json:"reason,omitempty"` // why the gap was accepted

	// KnownSystem says that Linux in the pattern excludes Android, and macOS excludes iOS. Since feature level 21.
	KnownSystem bool `json:"known_system,omitempty"`
}

// Scoped reports whether a applies only to one file, in one version and its descendants.
func (a Acceptance) Scoped() bool { return a.Path != "" }

// Key identifies an acceptance within its product. It is part of a key in the catalog.
func (a Acceptance) Key() string {
	fields := []string{a.Pattern, a.Kind, a.After}
	if a.Scoped() {
		fields = append(fields, a.Version, a.Path)
	}
	return strings.Join(fields, "\x00")
}

// Validate returns an error that wraps ErrInvalid if the catalog cannot store a.
func (a Acceptance) Validate() error {
	return cmp.Or(
		CheckText("pattern", a.Pattern, MaxText),
		CheckText("kind", a.Kind, MaxText),
		CheckText("version", a.Version, MaxText),
		CheckText("after", a.After, MaxText),
		CheckText("by", a.By, MaxText),
		CheckText("reason", a.Reason, MaxText),
		CheckText("path", a.Path, MaxPath),
	)
}

// A LastingGap describes a binary from an earlier version that is missing from a later one, or has lost most of its line information. It
// is reported for subsequent versions until it is fixed or accepted.
type LastingGap struct {
	Version  string   `json:"version"`
	System   string   `json:"system,omitempty"`
	Arch     string   `json:"arch,omitempty"`
	Path     string   `json:"path"`
	Name     string   `json:"name"`
	With     string   `json:"with,omitempty"` // labels and job, as text
	Coverage Coverage `json:"coverage,omitzero"`

	// Count is the number of binaries with this name and platform needed to close the gap. It is 0 if only line information is missing.
	Count int `json:"count,omitempty"`

	// KnownSystem says that Linux as System excludes Android, and macOS excludes iOS. Since feature level 21.
	KnownSystem bool `json:"known_system,omitempty"`
}
