package render

import (
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// DistinctVersions keeps the first package of each version.
func DistinctVersions(packages []api.PackageName) (first []api.PackageName) {
	for _, p := range packages {
		if !slices.ContainsFunc(first, func(o api.PackageName) bool { return o.Product == p.Product && o.Version == p.Version }) {
			first = append(first, p)
		}
	}
	return first
}

// Contents says whether a file is a binary or its debug file, because both have the same name and ID.
func Contents(f catalog.File) string {
	hasExecutableKey := slices.ContainsFunc(f.Keys, func(k symid.Key) bool { return k.Artifact == symid.Executable })
	hasLines := slices.Contains(f.Quality, catalog.QualityLines)
	switch f.Kind {
	case catalog.KindBreakpad:
		return "Breakpad symbols"
	case catalog.KindPDB, catalog.KindPortablePDB, catalog.KindDBG, catalog.KindPerfMap:
		return "debug file"
	case catalog.KindELF, catalog.KindMachO:
		if !hasExecutableKey {
			return "debug file"
		}
	case catalog.KindPE, catalog.KindWasm:
	default:
		return ""
	}
	if hasLines {
		return "binary with debug info"
	}
	return "binary"
}
