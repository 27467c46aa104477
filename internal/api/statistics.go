package api

import (
	"context"
	"time"

	"symkeep/internal/catalog"
)

// Statistics answers GET /api/v1/statistics. It has sums over all packages, which the node has counted in the
// background.
type Statistics struct {
	At       time.Time             `json:"at,omitzero"` // time of the count, which omits later changes; missing until the first count is complete
	Packages map[catalog.State]int `json:"packages"`    // number of packages by state, up to date
	Days     []DayVerdicts         `json:"days"`        // the last 30 days in UTC, oldest first
	Products []ProductUse          `json:"products"`    // the 50 products with the most bytes, in this order
	Others   ProductUse            `json:"others"`      // sums of all other products
}

// DayVerdicts has the number of packages that got their verdict or became stuck on one day.
type DayVerdicts struct {
	Day    string `json:"day"`    // such as 2026-05-17
	Good   int    `json:"good"`   // number of good packages
	Failed int    `json:"failed"` // number of failed packages
	Stuck  int    `json:"stuck"`  // number of packages that could not be validated
}

// A ProductUse has the storage of the packages of one product.
type ProductUse struct {
	Product  string            `json:"product,omitempty"`
	Packages int               `json:"packages"`         // packages whose files are stored
	Bytes    int64             `json:"bytes"`            // size of their files as pushed: not packed, and equal files count in each package
	Latest   catalog.PackageID `json:"latest,omitempty"` // newest package that is not purged
	Version  string            `json:"version,omitempty"`
	At       time.Time         `json:"at,omitzero"` // when the newest package was opened
}

// Statistics returns sums over all packages.
func (c *Client) Statistics(ctx context.Context) (Statistics, error) {
	return get[Statistics](ctx, c, "/api/v1/statistics")
}
