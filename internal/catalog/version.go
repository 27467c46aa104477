package catalog

import "strings"

// VersionKey returns the name shared by all spellings of a version: 1.0 for v1.0 and shop-1.0. The catalog stores records under
// this name, so the result for a given input must not change.
func VersionKey(product, version string) string {
	key := strings.TrimPrefix(version, "refs/tags/")
	n := len(product)
	startsWithProduct := len(key) > n && strings.EqualFold(key[:n], product) && strings.Contains("@-_/", key[n:n+1])
	if startsWithProduct {
		key = key[n+1:]
	}
	key = strings.TrimPrefix(strings.TrimPrefix(key, "v"), "V")
	if key == "" || key[0] < '0' || key[0] > '9' {
		return version
	}
	return key
}
