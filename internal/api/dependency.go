package api

import (
	"context"
	"net/url"

	"symkeep/internal/catalog"
)

// A ReleaseDependency is another build that provides the symbols of files that a version ships.
type ReleaseDependency struct {
	Product  string   `json:"product"`
	Version  string   `json:"version"`
	Files    []string `json:"files"`    // names of the shipped files
	Recorded bool     `json:"recorded"` // retention keeps these symbols as long as it keeps the checked build
}

// ReleaseDependencies is the response to POST /api/v1/releases/dependencies.
type ReleaseDependencies struct {
	Dependencies []ReleaseDependency `json:"dependencies"`
}

// RecordDependencies records which other builds provide the symbols of r.Shipped, in addition to earlier records of the version.
// It requires permission to push the product.
func (c *Client) RecordDependencies(ctx context.Context, r ReleaseRequest) (ReleaseDependencies, error) {
	return post[ReleaseDependencies](ctx, c, "/api/v1/releases/dependencies", r)
}

// A RecordedDependency is a shipped binary whose symbols are kept as long as the version that ships it.
type RecordedDependency struct {
	ID       string `json:"id"`                 // tells apart binaries with the same name
	File     string `json:"file"`               // name of the shipped binary
	Platform string `json:"platform,omitempty"` // such as "Linux arm64"

	// The build that provides the symbols now. Both are empty if there is none that the caller may read.
	Product string `json:"product,omitempty"`
	Version string `json:"version,omitempty"`

	Deleted catalog.PackageID `json:"deleted,omitempty"` // a package in the trash that has the symbols, if no build provides them

	// Inherited means that another build was checked with the file before the version was pinned. Such a record only protects.
	Inherited bool `json:"inherited,omitempty"`
}

// An Inheritance says how much the inherited records of a version keep, apart from its own packages.
type Inheritance struct {
	Files    int   `json:"files"`    // shipped binaries
	Packages int   `json:"packages"` // that are kept for them
	Bytes    int64 `json:"bytes"`    // of those packages, uncompressed
}

// RecordedDependencies is the response to a DependenciesRequest.
type RecordedDependencies struct {
	Dependencies []RecordedDependency `json:"dependencies"`
	Inherited    Inheritance          `json:"inherited,omitzero"`
}

// DependenciesRequest is the query of GET /api/v1/releases/dependencies, and the body of POST .../dependencies/withdraw.
type DependenciesRequest struct {
	Product string   `json:"product"`
	Version string   `json:"version"`
	Files   []string `json:"files,omitempty"` // names or IDs of the dependencies to withdraw

	Inherited bool `json:"inherited,omitempty"` // withdraw all inherited records
}

// Dependencies lists the recorded dependencies of a version.
func (c *Client) Dependencies(ctx context.Context, r DependenciesRequest) (RecordedDependencies, error) {
	query := url.Values{"product": {r.Product}, "version": {r.Version}}
	return get[RecordedDependencies](ctx, c, "/api/v1/releases/dependencies?"+query.Encode())
}

// WithdrawDependencies removes recorded dependencies of a version, and returns them.
func (c *Client) WithdrawDependencies(ctx context.Context, r DependenciesRequest) (RecordedDependencies, error) {
	return post[RecordedDependencies](ctx, c, "/api/v1/releases/dependencies/withdraw", r)
}
