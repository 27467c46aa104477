package api

import (
	"context"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A Change is an operation on packages.
type Change string

// Changes of packages.
const (
	ChangeDelete   Change = "delete"
	ChangePurge    Change = "purge"
	ChangeUndelete Change = "undelete"
	ChangePin      Change = "pin"
	ChangeUnpin    Change = "unpin"
	ChangeRetry    Change = "retry"
)

// Deletes reports whether the change deletes packages.
func (c Change) Deletes() bool { return c == ChangeDelete || c == ChangePurge }

// Affects reports whether the change is possible for a package and would change it.
func (c Change) Affects(p catalog.Package) bool {
	decided := p.State.Decided()
	switch c {
	case ChangeDelete:
		return decided
	case ChangePurge:
		return decided || p.State == catalog.StateTrashed
	case ChangeUndelete:
		return p.State == catalog.StateTrashed
	case ChangePin:
		return decided && p.Pin == ""
	case ChangeUnpin:
		return p.Pin != ""
	case ChangeRetry:
		return p.State == catalog.StateFailed || p.State == catalog.StateStuck
	}
	return false
}

// Limits of a plan.
const (
	MaxPlanned    = 100_000 // packages in one plan
	MaxPlannedIDs = 30_000  // ids in a PlanRequest
	PlannedListed = 20      // packages that a plan lists with their data by default
)

// PlanRequest is the body of POST /api/v1/packages/plan. It selects packages by their ids, or by a query if
// it has no ids. A request with both lists the result of a filter that the client has applied.
type PlanRequest struct {
	Change   Change              `json:"change"`
	Query    PackagesQuery       `json:"query,omitzero"` // its limit bounds the packages in the plan; 0 means MaxPlanned
	Packages []catalog.PackageID `json:"packages,omitempty"`
	Listed   int                 `json:"listed,omitempty"` // bounds the lists with details in the plan; 0 means PlannedListed
}

// ByID reports whether the user has chosen each package, so that a deletion does not skip those that were unpinned by their IDs.
func (r PlanRequest) ByID() bool {
	return len(r.Packages) > 0 && r.Query.Product == "" && !r.Query.Narrows()
}

// Validate returns an error if the request is not valid, or if it would select all packages, which is
// probably an accident. Errors wrap catalog.ErrInvalid.
func (r PlanRequest) Validate() error {
	switch r.Change {
	case ChangeDelete, ChangePurge, ChangeUndelete, ChangePin, ChangeUnpin, ChangeRetry:
	default:
		return errmsg.Errorf(catalog.ErrInvalid, "change %.64q: expected delete, purge, undelete, pin, unpin or retry", r.Change)
	}
	switch {
	case len(r.Packages) == 0 && !r.Query.Narrows():
		return errmsg.New(catalog.ErrInvalid, remedy.Say("specify package IDs or a filter, such as a product"), "this would select every package")
	case len(r.Packages) > MaxPlannedIDs:
		return errmsg.Errorf(catalog.ErrInvalid, "too many package IDs (%d); the limit is %d", len(r.Packages), MaxPlannedIDs)
	case r.Listed < 0:
		return errmsg.Errorf(catalog.ErrInvalid, "listed %d: expected a number of packages", r.Listed)
	case r.Query.Limit < 0 || r.Query.Limit > MaxPlanned:
		return errmsg.Errorf(catalog.ErrInvalid, "limit %d: expected at most %d packages", r.Query.Limit, MaxPlanned)
	}
	return nil
}

// A PackagesPlan describes the effect of a change. It only counts packages that would change.
type PackagesPlan struct {
	Packages  []catalog.PackageID `json:"packages"`               // packages that would change, newest first
	Listed    []catalog.Package   `json:"listed"`                 // the first PlanRequest.Listed of them
	More      bool                `json:"more,omitempty"`         // the query's limit was reached, so more packages may match
	Pinned    int                 `json:"pinned"`                 // packages that would not be deleted, because they are protected
	Kept      []catalog.Package   `json:"kept"`                   // the first PlanRequest.Listed of them, with the reason in Pin
	Forbidden int                 `json:"forbidden,omitempty"`    // packages of products that the caller may not change
	Freed     int64               `json:"freed_bytes,omitempty"`  // bytes that a deletion frees on the disk of each node with a copy
	Shared    int64               `json:"shared_bytes,omitempty"` // bytes that are not freed, because other packages have the same files
	Frozen    int64               `json:"frozen_ms,omitempty"`    // never set, because a restore no longer delays a purge; the released API has the field
	Bucket    string              `json:"bucket,omitempty"`       // says when a purge reaches the bucket, and what delays it
	Upstreams string              `json:"upstreams,omitempty"`    // says who can still get purged files from an upstream

	KnowsFilters bool `json:"knows_filters,omitempty"` // as in PackagesPage

	SharedFiles int          `json:"shared_files,omitempty"` // files that a purge does not erase, because other packages contain them
	Remaining   []SharedFile `json:"remaining,omitempty"`    // PlanRequest.Listed of them; those that the fewest packages contain come first

	Harmed int    `json:"harmed,omitempty"` // good packages that stay, and would lose a file that they need
	Losses []Loss `json:"losses,omitempty"` // the first PlanRequest.Listed of them

	Overridden []Protection `json:"overridden,omitempty"` // packages that pinned releases lose, because they were unpinned and named by ID

	// BuiltBefore repeats this filter of the query, because the CLI of the previous release expects that.
	BuiltBefore time.Time `json:"built_before,omitzero"`
}

// A SharedFile is a file of a purged package that other packages also contain.
type SharedFile struct {
	Path     string                `json:"path"`
	Packages []catalog.PackageName `json:"packages"`       // some of the other packages; only those that the caller may read
	More     bool                  `json:"more,omitempty"` // further packages contain the file
}

// A Loss says that a package would lose a file, because only deleted packages have it.
type Loss struct {
	Package catalog.PackageID `json:"package"`
	Product string            `json:"product"`
	Version string            `json:"version"`
	File    string            `json:"file"`              // base name
	Sources bool              `json:"sources,omitempty"` // the source files of this file are lost
	More    bool              `json:"more,omitempty"`    // the package loses other files, too
	From    catalog.PackageID `json:"from"`              // package that has the file
}

// PlanPackages returns the effect of a change.
func (c *Client) PlanPackages(ctx context.Context, r PlanRequest) (PackagesPlan, error) {
	return post[PackagesPlan](ctx, c, "/api/v1/packages/plan", r)
}
