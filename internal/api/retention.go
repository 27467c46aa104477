package api

import (
	"context"

	"symkeep/internal/catalog"
)

// Retention answers GET /api/v1/cluster/retention. It has the rules that decide how long packages are stored.
type Retention struct {
	Rules   []string `json:"rules"`    // such as "version=*nightly* days=30"; the first rule that applies decides
	PinTags []string `json:"pin_tags"` // patterns of Git tags whose packages are never deleted; those that start with ! exclude tags

	Warnings   []string   `json:"warnings,omitempty"`   // about rules that probably do not do what their author means
	Advisories Advisories `json:"advisories,omitempty"` // the parts of warnings that end with a remedy
	catalog.RetentionRounds

	// Paused means that nothing is deleted. A restore or a recovery causes that until the rules are saved again, and so do InvalidPinTags.
	Paused          bool     `json:"paused,omitempty"`
	InvalidPinTags  []string `json:"invalid_pin_tags,omitempty"`  // stored patterns that no Git tag can match
	InactivePinTags []string `json:"inactive_pin_tags,omitempty"` // exclusions that an older version has stored; they do nothing until they are saved again

	Unpinned *TaggedPackages `json:"unpinned,omitempty"` // by RetentionRequest.UnpinOtherTags

	// Only the responses to a preview and to a change include these.
	Forecast  *RetentionForecast  `json:"forecast,omitempty"`
	ByProduct []RetentionForecast `json:"by_product,omitempty"` // the products that lose packages, now or later
}

// TaggedPackages counts the packages that some tags pin.
type TaggedPackages struct {
	Packages int      `json:"packages"`            // number of packages
	Bytes    int64    `json:"bytes"`               // uncompressed
	Tags     []string `json:"tags"`                // the newest first; at most MaxListedTags
	MoreTags int      `json:"more_tags,omitempty"` // number of tags that the list omits

	Versions []UnpinnedVersion `json:"versions,omitempty"` // only for RetentionRequest.UnpinOtherTags; the newest first
}

// An UnpinnedVersion is a version whose packages lose the pins of their tags.
type UnpinnedVersion struct {
	Product  string   `json:"product"`
	Version  string   `json:"version"`
	Packages int      `json:"packages"` // number of packages
	Tags     []string `json:"tags"`     // the first few tags that pin them

	// MayHaveOtherTag means that a push did not record all the tags of its commit, so an unknown one may mark a release.
	MayHaveOtherTag bool `json:"may_have_other_tag,omitempty"`
}

// RetentionTags answers GET /api/v1/cluster/retention/tags.
type RetentionTags struct {
	Kept  *KeptPackages   `json:"kept,omitempty"`  // set if 20 packages or 10 GiB are kept from the rules
	Other *TaggedPackages `json:"other,omitempty"` // set if tags alone keep that much
}

// KeptPackages counts what the rules would delete, if it were not kept by tags that may not mark releases, or by other packages.
type KeptPackages struct {
	Packages int         `json:"packages"` // number of packages
	Bytes    int64       `json:"bytes"`    // uncompressed
	Causes   []KeptCause `json:"causes"`   // the most important ones, the largest first
}

// A KeptCause is what keeps some of the KeptPackages. One command frees them.
type KeptCause struct {
	Kind     KeptKind `json:"kind"`
	Packages int      `json:"packages"` // number of packages
	Bytes    int64    `json:"bytes"`    // uncompressed

	Product string   `json:"product,omitempty"`  // of the version that keeps the packages, or of the builds that are pinned by mistake
	Version string   `json:"version,omitempty"`  // that version, or a pattern for those builds
	Files   []string `json:"files,omitempty"`    // the first few files that the version needs
	Tag     string   `json:"tag,omitempty"`      // the newest tag that pins them
	PinTags []string `json:"pin_tags,omitempty"` // what --pin-tags has to contain; empty if it can stay as it is
}

// A KeptKind is the type of a KeptCause.
type KeptKind string

// Values of KeptKind.
const (
	KeptByNightlyTags     KeptKind = "nightly-tags"     // tags of development builds, or tags that no longer pin new pushes
	KeptByOtherTags       KeptKind = "other-tags"       // tags that pin only because every tag does by default
	KeptByUnrelatedTags   KeptKind = "unrelated-tags"   // development builds of a commit with a release's tag
	KeptByInheritedChecks KeptKind = "inherited-checks" // the release checks from before a version's pin
	KeptByShippedFiles    KeptKind = "shipped-files"    // the recorded dependencies of a version
	KeptByMissingFiles    KeptKind = "missing-files"    // a version whose binaries and debug files were not pushed together
)

// MaxListedTags bounds TaggedPackages.Tags.
const MaxListedTags = 1000

// A RetentionForecast counts the good packages that rules delete now and later. It assumes that nobody pins or uses them meanwhile.
type RetentionForecast struct {
	Product   string `json:"product,omitempty"`    // empty for the whole cluster
	Packages  int    `json:"packages"`             // number of good packages
	Pinned    int    `json:"pinned"`               // those that are pinned
	Delete    int    `json:"delete"`               // in the next round
	Expire    int    `json:"expire"`               // later, because of their age
	Displace  int    `json:"displace"`             // later, once newer builds are pushed
	FirstDays int    `json:"first_days,omitempty"` // until the first of Expire expires
	LastDays  int    `json:"last_days,omitempty"`  // until the last one does

	// Estimate means that Expire and Displace may include packages that will stay longer, because other packages need them.
	Estimate bool `json:"estimate,omitempty"`
}

// RetentionRequest is the body of POST /api/v1/cluster/retention, which replaces the settings that are not
// nil. It is also the body of POST .../retention/preview, which changes nothing.
type RetentionRequest struct {
	Rules   *[]string `json:"rules,omitempty"`    // replaces all rules, each written as "version=*nightly* last=10 days=30"
	PinTags *[]string `json:"pin_tags,omitempty"` // replaces the patterns of the Git tags that pin a release; exclusions start with !, and need feature level 21
	Limit   int       `json:"limit,omitempty"`    // for preview: number of packages to list, at most MaxRetentionPreview; 0 means 1000

	// UnpinOtherTags unpins the stored packages whose tags are excluded, or match neither v* nor the patterns.
	UnpinOtherTags bool `json:"unpin_other_tags,omitempty"`
}

// MaxRetentionPreview bounds the packages in one RetentionPreview.
const MaxRetentionPreview = 10_000_000

// A RetentionPreview has the effect that rules would have now.
type RetentionPreview struct {
	Retention
	Packages int                 `json:"packages"`     // number of good packages
	Delete   int                 `json:"delete"`       // those that the next run would delete
	Freed    int64               `json:"freed_bytes"`  // on the disk of each node with a copy
	Shared   int64               `json:"shared_bytes"` // that stay, because other packages have the same files
	ByRule   []RetentionCount    `json:"by_rule"`
	Listed   []RetentionDecision `json:"listed"` // first the packages to delete, then those to keep; newest first
}

// A RetentionCount has the number of packages to which one rule applies.
type RetentionCount struct {
	Rule   string `json:"rule"`   // empty for pinned packages, and for packages to which no rule applies
	Keep   int    `json:"keep"`   // number of packages that stay
	Delete int    `json:"delete"` // number of packages that the next run deletes
}

// A RetentionDecision is the decision about one package.
type RetentionDecision struct {
	Package catalog.PackageID `json:"package"`
	Product string            `json:"product"`
	Version string            `json:"version"`
	Branch  string            `json:"branch,omitempty"`
	Delete  bool              `json:"delete"`         // the next run deletes the package
	Rule    string            `json:"rule,omitempty"` // the rule that decides, if any
	Why     string            `json:"why"`            // the reason for the decision

	ExpiresDays int  `json:"expires_days,omitempty"` // the package is kept for this many more days
	Displace    bool `json:"displace,omitempty"`     // the package is kept until newer builds are pushed
}

// Retention returns the rules that decide how long packages are stored.
func (c *Client) Retention(ctx context.Context) (Retention, error) {
	return get[Retention](ctx, c, "/api/v1/cluster/retention")
}

// RetentionTags reports whether tags or dependencies keep much from the rules.
func (c *Client) RetentionTags(ctx context.Context) (RetentionTags, error) {
	return get[RetentionTags](ctx, c, "/api/v1/cluster/retention/tags")
}

// SetRetention changes the rules that decide how long packages are stored.
func (c *Client) SetRetention(ctx context.Context, r RetentionRequest) (Retention, error) {
	return post[Retention](ctx, c, "/api/v1/cluster/retention", r)
}

// PreviewRetention returns which packages rules would delete now.
func (c *Client) PreviewRetention(ctx context.Context, r RetentionRequest) (RetentionPreview, error) {
	return post[RetentionPreview](ctx, c, "/api/v1/cluster/retention/preview", r)
}
