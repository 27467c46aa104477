package api

import (
	"context"
	"net/url"
	"strconv"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

// NoPrevious is the value of ReleaseRequest.Previous that turns the comparison off.
const NoPrevious = "none"

// Bounds of a ReleaseRequest.
const (
	MaxShippedFiles   = 20_000
	MaxReleaseRequest = 16 << 20 // bytes
	MaxIgnored        = 500      // patterns
)

// A ReleaseRequest is POST /api/v1/releases/check, which changes nothing.
type ReleaseRequest struct {
	Product  string         `json:"product"`
	Version  string         `json:"version"`
	Previous string         `json:"previous,omitempty"` // version to compare with, or NoPrevious; if it is empty, the node chooses
	Ignore   []string       `json:"ignore,omitempty"`   // patterns for a platform, a file name, a folder, PLATFORM/NAME or a package id
	Shipped  []catalog.File `json:"shipped,omitempty"`  // files that will be shipped, as the client has validated them

	// Commit is what the caller has checked out. If it is a commit of the pinned release, the shipped files must be the release's own.
	Commit string `json:"commit,omitempty"`

	AllPackages bool `json:"all_packages,omitempty"` // list all in Release.Packages

	NoFetch bool `json:"no_fetch,omitempty"` // count only those files of upstreams that the cluster has cached
}

// A Release says whether debuggers get the symbols of all programs of a version.
type Release struct {
	Product   string            `json:"product"`
	Version   string            `json:"version"`
	Complete  bool              `json:"complete"`           // there is no gap, and Behind is empty
	Compared  []string          `json:"compared,omitempty"` // versions whose programs are expected, the previous version first
	Platforms []ReleasePlatform `json:"platforms"`
	Gaps      []ReleaseGap      `json:"gaps"`
	Notes     []ReleaseGap      `json:"notes"`             // ignored gaps, and facts that do not make the version incomplete
	Shipped   int               `json:"shipped,omitempty"` // programs in the shipped files
	Behind    string            `json:"behind,omitempty"`  // why the node may not know the latest packages, or the files of upstreams
	Commits   []string          `json:"commits,omitempty"` // set if the programs are from several commits of one repository

	ComparedDeleted []string `json:"compared_deleted,omitempty"` // the versions in Compared that no longer have a good package

	// All good packages of the version, by whether they are protected from deletion.
	Pinned   []catalog.PackageID `json:"pinned,omitempty"`
	Unpinned []catalog.PackageID `json:"unpinned,omitempty"`

	PinnedRelease bool `json:"pinned_release,omitempty"` // the version is pinned as a whole, so only its own builds count

	// OtherBuild is set if the shipped files are from this package, which does not count for the pinned release. The result is then about the
	// version as if it had no pin.
	OtherBuild catalog.PackageID `json:"other_build,omitempty"`

	Attention // only for a request without Previous, Ignore and Shipped

	Dependencies []ReleaseDependency `json:"dependencies,omitempty"` // other builds that provide symbols of the shipped files
	Inherited    Inheritance         `json:"inherited,omitzero"`     // from the checks before the pin

	Packages      []catalog.Package `json:"packages,omitempty"`       // the 50 newest, with their platforms
	MorePackages  bool              `json:"more_packages,omitempty"`  // there are older ones, which all_packages includes
	TotalPackages int               `json:"total_packages,omitempty"` // including those
}

// Attention says whether somebody has to act on the gaps of a version. Neither field is set for a pull request, a topic branch, or a
// build that a later one has superseded, once their jobs have ended.
type Attention struct {
	NeedsAction bool `json:"needs_action"`          // it is shown in red
	InProgress  bool `json:"in_progress,omitempty"` // its other jobs may still close the gaps
}

// ReleasePins says how much of a version is protected from deletion.
type ReleasePins struct {
	Good   int `json:"good"`   // packages with the verdict good
	Pinned int `json:"pinned"` // good packages that are pinned, manually or by their tag

	Release bool `json:"release,omitempty"` // as Release.PinnedRelease
}

// CountPins counts the good packages of a version.
func CountPins(pinned, unpinned []catalog.PackageID) ReleasePins {
	return ReleasePins{Good: len(pinned) + len(unpinned), Pinned: len(pinned)}
}

// A ReleasePlatform counts the programs and libraries of a version for one system and architecture.
type ReleasePlatform struct {
	Platform string    `json:"platform"` // such as "Linux arm64"
	Programs int       `json:"programs"` // number of executables and libraries
	Lines    int       `json:"lines"`    // programs with line information
	Sources  int       `json:"sources"`  // programs with source files, or links to them
	Expected int       `json:"expected"` // programs of the compared versions
	Gaps     []GapKind `json:"gaps"`
}

// A ReleaseGap is one thing that a version lacks.
type ReleaseGap struct {
	Kind     GapKind           `json:"kind"`
	Platform string            `json:"platform,omitempty"` // empty if it is not known
	Files    []string          `json:"files,omitempty"`    // names of the files with the gap
	Package  catalog.PackageID `json:"package,omitempty"`
	Text     string            `json:"text"`              // the gap as a sentence
	Next     string            `json:"next,omitempty"`    // what to do; commands are between backticks
	Ignored  bool              `json:"ignored,omitempty"` // a pattern has turned the gap into a note

	Advice remedy.Remedy `json:"advice,omitzero"` // Next, for a terminal and for a page

	New      bool   `json:"new,omitempty"`      // the previous version does not have the gap
	After    string `json:"after,omitempty"`    // the last version that had the program or its lines
	Accepted string `json:"accepted,omitempty"` // who has accepted the gap, when and why; Ignored is set too
	Folder   string `json:"folder,omitempty"`   // of Files inside their archive; set if programs with the same names have no gap

	Awaited bool `json:"awaited,omitempty"` // another job of the build may still close the gap

	Paths []string `json:"paths,omitempty"` // full paths of Files, if the gap can be accepted; several may share a file name
}

// A GapKind classifies a ReleaseGap.
type GapKind string

// Kinds of gaps and notes.
const (
	GapFailed     GapKind = "push-failed"
	GapUnfinished GapKind = "push-unfinished"
	GapNotPushed  GapKind = "not-pushed"
	GapDeleted    GapKind = "deleted"
	GapLost       GapKind = "lost"
	GapNoLines    GapKind = "no-lines"
	GapFewerLines GapKind = "fewer-lines"
	GapSpelling   GapKind = "spelling"
	GapNoID       GapKind = "no-id"
	GapSameID     GapKind = "same-id"
	GapNoImage    GapKind = "no-executable"
	GapNoSources  GapKind = "no-sources"
	GapOtherBuild GapKind = "other-build"
	GapUnchecked  GapKind = "not-checked"
	GapUnrecorded GapKind = "not-recorded" // only a note
)

// A ReleasesQuery is GET /api/v1/releases.
type ReleasesQuery struct {
	Product string // whose versions are listed, the highest first; if it is empty, the latest version of each product
	Search  string // part of the version, or of the product if Product is empty; in any case
	Offset  int
}

// A ReleasesPage answers a ReleasesQuery.
type ReleasesPage struct {
	Releases []ReleaseSummary `json:"releases"`
	Total    int              `json:"total"`          // on all pages
	Next     int              `json:"next,omitempty"` // offset of the next page

	Behind string `json:"behind,omitempty"` // why the node may not know the latest packages
}

// A ReleaseSummary is a version in a list.
type ReleaseSummary struct {
	Product   string            `json:"product"`
	Version   string            `json:"version"`
	Versions  int               `json:"versions"`           // of the product
	Packages  int               `json:"packages"`           // of the version
	PushedAt  time.Time         `json:"pushed_at"`          // of its newest package
	Deleted   bool              `json:"deleted"`            // all its packages are deleted
	Checked   bool              `json:"checked"`            // the following fields are set; a list skips checks that take too long
	Gaps      int               `json:"gaps"`               // number of gaps
	NewGaps   int               `json:"new_gaps,omitempty"` // without the pushes that still run
	Platforms []ReleasePlatform `json:"platforms,omitempty"`

	Pins *ReleasePins `json:"pins,omitempty"`

	Branch      string `json:"branch,omitempty"`       // of its newest package
	PullRequest string `json:"pull_request,omitempty"` // of its newest package

	// Package is set if the row is not about the pinned release, but about a later build of main with its version.
	Package catalog.PackageID `json:"package,omitempty"`

	Attention
}

// SetResult fills in the result of the version's check.
func (s *ReleaseSummary) SetResult(r Release) {
	s.Checked, s.Gaps, s.Platforms, s.Attention = true, len(r.Gaps), r.Platforms, r.Attention
	for _, g := range r.Gaps {
		if g.New && g.Kind != GapUnfinished {
			s.NewGaps++
		}
	}
}

// UnfixedFailures answers GET /api/v1/releases/failures. It has the failed and stuck packages that no later push has fixed, the newest
// first: all those of pinned releases, and the recent ones of other builds.
type UnfixedFailures struct {
	Packages []Failed `json:"packages"`       // at most 20, with their platforms
	More     bool     `json:"more,omitempty"` // there are older ones, which GET /api/v1/packages?state=failed lists
	Total    int      `json:"total"`          // of the packages

	Releases []ReleaseSummary `json:"releases,omitempty"` // pinned releases and the newest builds, if they have gaps
}

// A Failed package is an entry of UnfixedFailures.
type Failed struct {
	catalog.Package
	NeedsAction bool   `json:"needs_action"`          // as in Attention
	FirstError  string `json:"first_error,omitempty"` // such as "PDB-TRUNC in pay.pdb"; empty for a stuck package
}

// CheckRelease checks a version.
func (c *Client) CheckRelease(ctx context.Context, r ReleaseRequest) (Release, error) {
	return post[Release](ctx, c, "/api/v1/releases/check", r)
}

// Releases returns a page of products or versions.
func (c *Client) Releases(ctx context.Context, q ReleasesQuery) (ReleasesPage, error) {
	v := url.Values{"product": {q.Product}, "search": {q.Search}, "offset": {strconv.Itoa(q.Offset)}}
	return get[ReleasesPage](ctx, c, "/api/v1/releases?"+v.Encode())
}

// UnfixedFailures returns the failures that still need attention.
func (c *Client) UnfixedFailures(ctx context.Context) (UnfixedFailures, error) {
	return get[UnfixedFailures](ctx, c, "/api/v1/releases/failures")
}

// ReleaseAlerts is the response to GET /api/v1/releases/alerts, and the body of a POST to it.
type ReleaseAlerts struct {
	Product        string `json:"product"`
	IgnoreMainGaps bool   `json:"ignore_main_gaps"` // gaps in builds of the main branch are never red

	Warning string `json:"warning,omitempty"` // in the response to a change, if the product has no packages yet
}

// ReleaseAlerts returns which builds of a product can turn red.
func (c *Client) ReleaseAlerts(ctx context.Context, product string) (ReleaseAlerts, error) {
	return get[ReleaseAlerts](ctx, c, "/api/v1/releases/alerts?"+url.Values{"product": {product}}.Encode())
}

// SetReleaseAlerts changes that.
func (c *Client) SetReleaseAlerts(ctx context.Context, r ReleaseAlerts) (ReleaseAlerts, error) {
	return post[ReleaseAlerts](ctx, c, "/api/v1/releases/alerts", r)
}
