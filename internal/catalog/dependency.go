package catalog

import "symkeep/internal/symid"

// A Dependency is a binary that a version ships, but whose symbols were pushed with another product or version. It refers to
// keys instead of a package, so any package that serves the same files satisfies it.
type Dependency struct {
	Name   string      `json:"name"` // base name of the shipped file
	System string      `json:"system,omitempty"`
	Arch   string      `json:"arch,omitempty"`
	Keys   []symid.Key `json:"keys"`

	// Required means that the version is incomplete without line information for these keys. It is false for runtimes and
	// system libraries, and for binaries that never had any.
	Required bool `json:"required,omitempty"`

	// Check is the ID of the ReleaseCheck that the record belongs to, or empty if it belongs to the whole version. Since feature level 19.
	Check string `json:"check,omitempty"`
}

// OnlyForRetention returns a record that protects the same files, but cannot change the status of a version: without a platform it
// matches no expected binary, and nothing requires it.
func (d Dependency) OnlyForRetention() Dependency {
	return Dependency{Name: d.Name, Keys: d.Keys, Check: d.Check}
}
