package upstream

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A Rating says how useful a file from an upstream is. It comes from the same validation that pushed files get.
type Rating struct {
	Rank  int         `json:"rank"`            // under the requested key, as in catalog.RankedKey
	Lines bool        `json:"lines,omitempty"` // the file has catalog.QualityLines
	Codes []string    `json:"codes,omitempty"` // distinct finding codes
	DWZ   []symid.Key `json:"dwz,omitempty"`   // keys of the dwz file that its DWARF depends on
}

// RatingOf summarizes the validation report of the file for a key.
func RatingOf(k symid.Key, report catalog.FileReport) Rating {
	r := Rating{Lines: slices.Contains(report.Quality, catalog.QualityLines)}
	for _, have := range report.Keys {
		if Satisfies(have.Key, k) {
			r.Rank = max(r.Rank, have.Rank)
		}
	}
	for _, f := range report.Findings {
		if !slices.Contains(r.Codes, f.Code) {
			r.Codes = append(r.Codes, f.Code)
		}
		if f.Code == catalog.CodeAltLink {
			r.DWZ = f.NeededKeys()
		}
	}
	return r
}

// Satisfies reports whether a file with the key have can be served for the key want. It ignores file names, and accepts equivalent forms
// of the same ID.
func Satisfies(have, want symid.Key) bool {
	forms := append(want.OwnKeys(), want)
	if want.Kind == symid.KindBuildID {
		forms = want.Aliases()
	}
	return slices.ContainsFunc(forms, func(k symid.Key) bool {
		return k.Kind == have.Kind && k.ID == have.ID && k.Artifact == have.Artifact
	})
}
