package api

import (
	"context"
	"time"
)

// Usage answers GET /api/v1/usage. It describes what uses disk space. The node has counted it in the
// background. If several packages have the same file, the file is stored once, and an equal part of it counts
// for each package.
type Usage struct {
	At       time.Time   `json:"at,omitzero"`      // time of the count, which omits later changes; missing until the first count is complete
	Pushed   int64       `json:"pushed_bytes"`     // size of all files of all packages, as pushed
	Unique   int64       `json:"unique_bytes"`     // the same, but equal files count only once
	Stored   int64       `json:"stored_bytes"`     // packed size of one copy of these files
	Copies   int64       `json:"copies_bytes"`     // packed size of all copies on all nodes
	Deleted  int64       `json:"deleted_bytes"`    // part of stored_bytes that belongs to packages in the trash
	Products []UsagePart `json:"products"`         // most bytes first
	Branches []UsagePart `json:"branches"`         // of all products, most bytes first
	Months   []UsagePart `json:"months"`           // months in which the packages were pushed, latest first
	Disks    []DiskUse   `json:"disks"`            // of all nodes that answered
	Silent   []string    `json:"silent,omitempty"` // names of the nodes that did not answer

	Catalog *CatalogUse `json:"catalog,omitempty"` // missing until the first count is complete
	Saved   bool        `json:"saved,omitempty"`   // the figures are from before the node restarted, and it is counting again
}

// A CatalogUse compares the number of files in the catalog with its limit. Every file of every push counts, even an unchanged one.
type CatalogUse struct {
	Files  int64     `json:"files"`            // number of files in the catalog
	Limit  int64     `json:"limit"`            // nodes do not enforce it
	Days   int       `json:"days"`             // number of last days that were measured
	PerDay int64     `json:"files_per_day"`    // pushed minus removed, without imports; may be negative
	FullAt time.Time `json:"full_at,omitzero"` // missing if the limit is reached, or more than ten years away
}

// A UsagePart has the disk space of the packages of one product, branch or month.
type UsagePart struct {
	Product  string `json:"product,omitempty"`
	Branch   string `json:"branch,omitempty"`
	Month    string `json:"month,omitempty"` // such as 2026-05, in UTC
	Packages int    `json:"packages"`        // number of packages
	Pushed   int64  `json:"pushed_bytes"`    // uncompressed size of their files
	Stored   int64  `json:"stored_bytes"`    // one copy, packed
}

// A DiskUse describes the disk of one node.
type DiskUse struct {
	Node string `json:"node"`
	DiskStatus
}

// A DiskGrowth describes how fast a disk fills.
type DiskGrowth struct {
	Days   int       `json:"days"`             // number of last days that were measured
	PerDay int64     `json:"bytes_per_day"`    // growth by all programs that use the disk; may be negative
	FullAt time.Time `json:"full_at,omitzero"` // expected time from which on the node refuses pushes; missing if it is more than ten years away
}

// Usage returns what uses disk space.
func (c *Client) Usage(ctx context.Context) (Usage, error) {
	return get[Usage](ctx, c, "/api/v1/usage")
}
