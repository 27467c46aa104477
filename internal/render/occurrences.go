package render

import (
	"slices"
	"strings"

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

// Releases describes the releases with a file, such as "shop 1.2, shop 1.1" or "none".
func Releases(in *api.Occurrences) string { return releases(in, api.MaxListedReleases) }

// FirstReleases is Releases for a cell of a table.
func FirstReleases(in *api.Occurrences) string { return releases(in, 3) }

func releases(in *api.Occurrences, limit int) string {
	var names []string
	for _, p := range DistinctVersions(in.Releases) {
		names = append(names, p.Product+" "+p.Version)
	}
	switch {
	case in.MoreReleases && len(names) == 0:
		return "none among the newest builds"
	case in.MoreReleases:
		return strings.Join(names[:min(len(names), limit)], ", ") + " and older ones"
	case len(names) == 0:
		return "none"
	}
	return FirstOf(names, limit)
}

// OtherBuilds counts the builds with a file that are not listed as releases.
func OtherBuilds(in *api.Occurrences) string {
	if len(in.Releases) == 0 {
		return Count(in.OtherBuilds, "build")
	}
	return Count(in.OtherBuilds, "other build")
}

// ListContaining returns the command that lists all good packages with a file.
func ListContaining(in *api.Occurrences) string {
	return "symkeep package list " + CommandLine("--contains", in.Contains, "--state", "good", "--limit", "0")
}

// HasComparison reports whether an answer says something useful about the code of a local binary. It doesn't if the build is unknown.
func HasComparison(a *api.FindResponse) bool {
	return a.Code != nil && (a.Code.Match != api.CodeUnknown || !a.IsUnknownBuild())
}

// IsCopyOfServed reports whether a good package has the same bytes as the served file.
func IsCopyOfServed(a api.FindResponse, f api.FoundFile) bool {
	isServed := func(other api.FoundFile) bool { return other.Served && other.Digest == f.Digest }
	return !f.Served && f.Candidate.State == catalog.StateGood && slices.ContainsFunc(a.Found, isServed)
}

// SameOccurrences reports whether two keys are in the same releases and in equally many builds, as the keys of one file usually are.
func SameOccurrences(a, b *api.Occurrences) bool {
	return a != nil && b != nil && a.OtherBuilds == b.OtherBuilds && slices.Equal(a.Releases, b.Releases)
}
