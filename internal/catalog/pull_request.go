package catalog

import "slices"

// A PushedFile is a file's package and the debug information that the file contains.
type PushedFile struct {
	Package Package
	Kind    FileKind
	Quality []Quality
}

// ReplacesPullRequest reports whether f is served instead of other, a different file with the same ID that would otherwise come first.
// That is the case if other is from a pull request of the same product, and f is from a regular build with the same version or at
// least as much debug information.
func (f PushedFile) ReplacesPullRequest(other PushedFile) bool {
	regular, proposed := f.Package, other.Package
	if regular.IsPullRequest() || !proposed.IsPullRequest() || regular.Product != proposed.Product {
		return false
	}
	if VersionKey(regular.Product, regular.Version) == VersionKey(proposed.Product, proposed.Version) {
		return true
	}
	return !slices.ContainsFunc(Qualities, func(q Quality) bool { return other.provides(q) && !f.provides(q) })
}

// provides reports whether a debugger needs this very file for q.
func (f PushedFile) provides(q Quality) bool {
	sourcesHaveOwnKeys := f.Kind != KindPDB && f.Kind != KindPortablePDB
	if q == QualityUnwind || q == QualitySources && sourcesHaveOwnKeys {
		return false
	}
	return slices.Contains(f.Quality, q)
}
