package catalog

// Baselines lists the versions that a release check compares a version with. All names are normalized, such as 1.0 for v1.0.
type Baselines struct {
	Version  string   `json:"version"`
	Compared []string `json:"compared,omitempty"` // the previous version first

	// Deleted is the previous version if all candidates were deleted. Its lasting gaps and acceptances are still inherited.
	Deleted string `json:"deleted,omitempty"`
}

// An InventoryEntry describes a binary in a version that retention has deleted, so that a hotfix can still be compared with it.
type InventoryEntry struct {
	System   string   `json:"system,omitempty"`
	Arch     string   `json:"arch,omitempty"`
	Path     string   `json:"path"`
	Name     string   `json:"name"`
	With     string   `json:"with,omitempty"`  // labels and job, as text
	Image    bool     `json:"image,omitempty"` // the executable was pushed, not only its debug file
	Lines    bool     `json:"lines,omitempty"`
	Coverage Coverage `json:"coverage,omitzero"`

	KnownSystem bool `json:"known_system,omitempty"` // as in LastingGap
}
