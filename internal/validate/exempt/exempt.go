// Package exempt decides whether a binary needs debug information. Validation, the release check, notifications and crash reports each
// collect the facts that they have about a binary and call Of, so that they cannot disagree.
package exempt

import (
	"symkeep/internal/catalog"
	"symkeep/internal/validate/runtimes"
)

// A Binary holds the facts about an executable or library. Callers leave out what they don't know.
type Binary struct {
	Product  string
	System   bool // see catalog.IsSystemFile
	Runtime  runtimes.Kind
	HasLines bool // it was pushed with line information, so it is the user's own unless only a compiler uses its name
	Waived   bool // see Waivers
}

// Of returns the reason why b does not need debug information, if there is one.
func Of(b Binary) catalog.Exemption {
	switch {
	case b.Runtime == runtimes.Compiler, b.Runtime != runtimes.None && !b.HasLines:
		return catalog.ExemptRuntime
	case b.Waived:
		return catalog.ExemptWaiver
	case b.System, b.Product == catalog.SystemProduct:
		return catalog.ExemptSystem
	}
	return catalog.NotExempt
}

// Waivers returns the paths of those files in a package whose missing line information its product has accepted. The package does not
// have to exist yet.
type Waivers func(p catalog.Package, files []catalog.File) (paths map[string]bool, err error)
