package validate

import (
	"slices"

	"symkeep/internal/catalog"
)

// A Trait is a property of a finding code. Several traits form a set. The Codes table declares the traits of each code.
type Trait uint32

// The traits.
const (
	// No policy may allow an error with one of these traits, because no debugger could use the file. whyFixed explains them.
	noSymbols Trait = 1 << iota
	neverRequested
	badName
	keyConflict
	corrupt
	noKey

	// Unserved means that no debugger can request the file, because it has no ID or no content. People can't relink a third-party
	// binary, so the file is stored but not served, and the rest of the package is good.
	Unserved
	// MissingLines means that debuggers get no line information. Exemptions and waivers excuse these findings.
	MissingLines
	// ExplainsNoLines marks a cause that GEN-NOLINES absorbs into its own message.
	ExplainsNoLines
	// OwnDebugInfoMissing tells the release check not to pair a binary with a debug file only because of its name.
	OwnDebugInfoMissing
	// UselessLines means that debuggers don't get the lines of the application, even if the file has some.
	UselessLines
	// Unchecked means that an error with this code keeps the release check from identifying a shipped file.
	Unchecked
	// Truncation means that an incomplete download causes this error.
	Truncation
	// ExplainsRank means that the finding says which of two files with the same key is served.
	ExplainsRank
	// NoProgram means that the file is neither a binary nor its debug file.
	NoProgram

	// A code has at most one of the following traits. Package causes uses them to find the findings that explain others.

	Lost        // the content of the file, or a part of it, is not there
	Unreadable  // the IDs or lines of the file cannot be read
	Blemished   // another part of the file is corrupt
	Mismatched  // a binary and its debug file are from different builds
	NoDebugFile // the debug file of a binary is missing or changed
	Orphan      // the binary of a debug file is missing
	NoLines     // the file has no lines
	Unmet       // a policy requires lines, and the files have none
	Known       // another file has the same key

	fixed = noSymbols | neverRequested | badName | keyConflict | corrupt | noKey
)

// TraitsOf returns the traits of a code. A code from another version may be unknown, and then has none.
func TraitsOf(code string) Trait {
	if c := codeByID[code]; c != nil {
		return c.Traits
	}
	return 0
}

// HasTrait reports whether a code has one of the traits.
func HasTrait(code string, traits Trait) bool { return TraitsOf(code)&traits != 0 }

// AnyHasTrait reports whether the code of one of the findings has one of the traits.
func AnyHasTrait(findings []catalog.Finding, traits Trait) bool {
	return slices.ContainsFunc(findings, func(f catalog.Finding) bool { return HasTrait(f.Code, traits) })
}

func codesWith(traits Trait) (codes []string) {
	for _, c := range Codes {
		if c.Traits&traits != 0 {
			codes = append(codes, c.ID)
		}
	}
	return codes
}

// IsCorrupt reports whether a file's findings say that it cannot be read. A file that only violates a policy is intact.
func IsCorrupt(findings []catalog.Finding) bool {
	return slices.ContainsFunc(findings, func(f catalog.Finding) bool {
		return f.Severity == catalog.Error && HasTrait(f.Code, noSymbols|corrupt)
	})
}

// whyFixed returns why no policy may allow a code, or "" if one may.
func whyFixed(code string) string {
	switch TraitsOf(code) & fixed {
	case noSymbols:
		return "the file does not contain a binary or debug symbols"
	case neverRequested:
		return "debuggers never request files of this kind"
	case badName:
		return "a file with this name cannot be stored or requested"
	case keyConflict:
		return "a key cannot refer to two different files"
	case corrupt:
		return "the file is too corrupt to read"
	case noKey:
		return "debuggers cannot request a file that has no ID"
	}
	return ""
}
