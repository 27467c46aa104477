package releases

import (
	"slices"

	"symkeep/internal/validate"
)

// dropBuildSystemFiles removes build scripts, test fixtures and similar files from a pushed package, because they are not part of the
// release. It keeps those that belong to a binary of the product, such as the dSYM in Cargo's deps directory.
func (c *content) dropBuildSystemFiles() {
	if c.ID == "" { // the files that will be shipped
		return
	}
	productIDs := map[string]bool{}
	for _, p := range c.parts {
		if !validate.IsBuildSystemPath(p.path) {
			productIDs[p.id] = true
		}
	}
	if len(productIDs) == 0 {
		return
	}
	delete(productIDs, "")
	c.parts = slices.DeleteFunc(c.parts, func(p part) bool { return !productIDs[p.id] && validate.IsBuildSystemPath(p.path) })
}
