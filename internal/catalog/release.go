package catalog

import (
	"cmp"
	"strings"
	"time"
)

// MaxAcceptances bounds the acceptances of one product.
const MaxAcceptances = 10_000

// An Acceptance turns gaps of a product into notes.
type Acceptance struct {
	Pattern string `json:"pattern"` // as for `release check --ignore`; with Kind, it is PLATFORM/[FOLDER/]NAME of one program

	// These fields are set if somebody has accepted a present gap. Other gaps of the program stay.
	Kind    string `json:"kind,omitempty"`
	Version string `json:"version,omitempty"` // that had the gap
	After   string `json:"after,omitempty"`   // the last version without the gap, if there is one

	// Path is the accepted file, from feature level 15 on. It limits the acceptance to that file, in Version and its descendants.
	Path string `json:"path,omitempty"`

	By     string    `json:"by,omitempty"`
	At     time.Time `json:"at,omitzero"`
	Reason string    `json:"reason,omitempty"`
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
	return cmp.Or(CheckText("pattern", a.Pattern, MaxText), CheckText("kind", a.Kind, MaxText), CheckText("version", a.Version, MaxText),
		CheckText("after", a.After, MaxText), CheckText("by", a.By, MaxText), CheckText("reason", a.Reason, MaxText), CheckText("path", a.Path, MaxPath))
}

// A LastingGap describes a program as an earlier version had it. A later version lacks the program, or most of its lines.
type LastingGap struct {
	Version  string   `json:"version"`
	System   string   `json:"system,omitempty"`
	Arch     string   `json:"arch,omitempty"`
	Path     string   `json:"path"`
	Name     string   `json:"name"`
	With     string   `json:"with,omitempty"` // labels and job, as text
	Coverage Coverage `json:"coverage,omitzero"`

	// Count is how many programs with this name and platform close the gap. It is 0 if only lines are missing.
	Count int `json:"count,omitempty"`
}
