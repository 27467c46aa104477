package schema

import (
	"crypto/sha256"
	"fmt"

	"symkeep/internal/catalog"
)

// Key prefixes in BucketReleases, from feature level 15 on.
const (
	ReleaseDependency      = "d"
	ReleaseDependencyIndex = "D" // log index of the latest new dependency, of the cluster and of each version
)

// Key prefixes in BucketReleases, from feature level 19 on.
const (
	ReleaseCheck           = "c"
	ReleaseCheckDependency = "e"
)

// DependencyKey returns the key of a dependency in BucketReleases. version is a catalog.VersionKey.
func DependencyKey(product, version string, d catalog.Dependency) []byte {
	sum := sha256.Sum256(MustJSON(catalog.Dependency{Keys: d.Keys, Required: d.Required}))
	if d.Check != "" {
		return ReleaseKey(ReleaseCheckDependency, product, version, d.Check, fmt.Sprintf("%x", sum[:16]))
	}
	return ReleaseKey(ReleaseDependency, product, version, fmt.Sprintf("%x", sum[:16]))
}

// DecodeDependency reads the row of a dependency. A malformed row panics.
func DecodeDependency(v []byte) catalog.Dependency {
	return decodeRow[catalog.Dependency]("dependency", v)
}

// DecodeCheck reads the row of a check. A malformed row panics.
func DecodeCheck(v []byte) catalog.ReleaseCheck { return decodeRow[catalog.ReleaseCheck]("check", v) }
