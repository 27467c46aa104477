package api

import "symkeep/internal/catalog"

// MaxListedReleases bounds Occurrences.Releases.
const MaxListedReleases = 50

// Occurrences says which good packages contain a file.
type Occurrences struct {
	Releases     []PackageName `json:"releases"`                // pinned packages, newest first
	MoreReleases bool          `json:"more_releases,omitempty"` // some of the other builds may be pinned too
	OtherBuilds  int           `json:"other_builds"`            // number of packages that are not in Releases

	// Contains is the value of that filter of GET /api/v1/packages which lists them all.
	Contains string `json:"contains"`
}

// Builds returns the number of all good packages with the file.
func (o Occurrences) Builds() int { return len(o.Releases) + o.OtherBuilds }

// A LocalFile describes the content of a binary.
type LocalFile struct {
	SHA256      catalog.Digest `json:"sha256"`                // of the whole file
	Fingerprint string         `json:"fingerprint,omitempty"` // hashes of its code, as `symkeep find` computes them
}

// A CodeMatch says whether a local binary has the code that was pushed under its ID.
type CodeMatch string

// Results of a comparison.
const (
	CodeIdentical CodeMatch = "identical" // a pushed file has the same bytes
	CodeSame      CodeMatch = "same"      // only symbols, debug information or signatures differ
	CodeDifferent CodeMatch = "different" // no pushed file has this code and data
	CodeUnknown   CodeMatch = "unknown"
)

// A CodeComparison compares a local binary with the pushed files that have its key.
type CodeComparison struct {
	Match  CodeMatch      `json:"match"`                  // whether the code is the same
	Text   string         `json:"text"`                   // the result as a sentence
	Pushed catalog.Digest `json:"pushed_sha256,omitzero"` // of the file that matches
	Local  LocalFile      `json:"local"`                  // as in the query
}
