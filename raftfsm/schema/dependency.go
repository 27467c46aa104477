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

// DependencyKey returns the key of a dependency in BucketReleases. version is a catalog.VersionKey.
func DependencyKey(product, version string, d catalog.Dependency) []byte {
	sum := sha256.Sum256(MustJSON(catalog.Dependency{Keys: d.Keys, Required: d.Required}))
	return ReleaseKey(ReleaseDependency, product, version, fmt.Sprintf("%x", sum[:16]))
}

// DecodeDependency reads the row of a dependency. A malformed row panics.
func DecodeDependency(v []byte) catalog.Dependency {
	return decodeRow[catalog.Dependency]("dependency", v)
}
