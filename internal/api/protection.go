package api

import (
	"context"

	"symkeep/internal/catalog"
)

// A Protection says why a package cannot be removed.
type Protection struct {
	Package  catalog.PackageID `json:"package"`
	Reason   string            `json:"reason"`            // such as "kept because game 1.0 ships libengine.so"
	Releases []string          `json:"releases"`          // that need the package, such as "game 1.0"
	OwnPin   bool              `json:"own_pin,omitempty"` // it has a manual pin or a pinning tag
	Held     bool              `json:"held,omitempty"`    // the trash keeps it for as long as a release needs it

	Removable bool `json:"removable,omitempty"` // it was unpinned by its ID, so it can be deleted or purged by its ID
}

// PackageDetails returns the state of a package with its platforms, its protection and its failure state, for which the server reads its files.
func (c *Client) PackageDetails(ctx context.Context, id catalog.PackageID) (PackageStatus, error) {
	return get[PackageStatus](ctx, c, packagePath(id, "?platforms=true&protection=true&failure=true"))
}

// IsSalvageable reports whether a package has failed, but is pinned and still has its files. Callers who may push its product can
// download the intact ones.
func (s PackageStatus) IsSalvageable() bool {
	return s.State == catalog.StateFailed && s.Pin != "" && !s.FilesExpired
}

// PinReleaseRequest is the body of POST /api/v1/releases/pin.
type PinReleaseRequest struct {
	Product string `json:"product"`
	Version string `json:"version"`
	By      string `json:"by,omitempty"`
	Reason  string `json:"reason,omitempty"` // recorded with the pin
}

// PinReleaseResponse is the response to a PinReleaseRequest.
type PinReleaseResponse struct {
	Warnings []string `json:"warnings,omitempty"` // where the pin may not protect what the caller expects
}

// PinRelease pins a version, including its failed and future pushes.
func (c *Client) PinRelease(ctx context.Context, r PinReleaseRequest) (PinReleaseResponse, error) {
	return post[PinReleaseResponse](ctx, c, "/api/v1/releases/pin", r)
}

// PinCommitRequest is the body of POST /api/v1/releases/commits.
type PinCommitRequest struct {
	Product string `json:"product"`
	Version string `json:"version"`
	Commit  string `json:"commit"` // may be abbreviated
}

// PinCommitResponse is the response to a PinCommitRequest.
type PinCommitResponse struct {
	Packages []catalog.PackageID `json:"packages"` // from that commit
}

// PinCommit makes a pinned release keep and count the builds of another commit.
func (c *Client) PinCommit(ctx context.Context, r PinCommitRequest) (PinCommitResponse, error) {
	return post[PinCommitResponse](ctx, c, "/api/v1/releases/commits", r)
}

// PackagesOfVersion lists the packages of a version, newest first. Like the release check, it treats 1.0 and v1.0 as the same version.
func (c *Client) PackagesOfVersion(ctx context.Context, product, version string) (found []catalog.Package, err error) {
	key := catalog.VersionKey(product, version)
	q := PackagesQuery{Product: product, Version: "*" + key, Limit: 200}
	for {
		page, err := c.Packages(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, p := range page.Packages {
			if p.Product == product && catalog.VersionKey(product, p.Version) == key {
				found = append(found, p)
			}
		}
		if page.Next == "" {
			return found, nil
		}
		q.Before = catalog.PackageID(page.Next)
	}
}
