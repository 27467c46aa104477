package api

import "context"

// A ReleaseDependency is another build that provides the symbols of files that a version ships.
type ReleaseDependency struct {
	Product  string   `json:"product"`
	Version  string   `json:"version"`
	Files    []string `json:"files"`    // names of the shipped files
	Recorded bool     `json:"recorded"` // retention keeps these symbols as long as it keeps the checked version
}

// ReleaseDependencies is the response to POST /api/v1/releases/dependencies.
type ReleaseDependencies struct {
	Dependencies []ReleaseDependency `json:"dependencies"`
}

// RecordDependencies records which other builds provide the symbols of r.Shipped, in addition to earlier records of the version.
// It requires permission to push the product. Below feature level 15, the error wraps catalog.ErrConflict.
func (c *Client) RecordDependencies(ctx context.Context, r ReleaseRequest) (ReleaseDependencies, error) {
	return post[ReleaseDependencies](ctx, c, "/api/v1/releases/dependencies", r)
}
