package catalog

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A RetentionRule says how long packages are kept. The first rule that applies to a package decides: the package is deleted
// unless one of the conditions keeps it. A package to which no rule applies is kept.
type RetentionRule struct {
	Product string `json:"product,omitempty"` // as in MatchPattern; empty: all
	Branch  string `json:"branch,omitempty"`  // of the label branch, likewise

	// The extended filters require feature level 15.
	Version  string       `json:"version,omitempty"` // a pattern, like Product
	Labels   LabelFilter  `json:"labels,omitempty"`
	Imported ImportFilter `json:"imported,omitempty"`

	Last    int  `json:"last,omitempty"`      // keep the newest builds of each product and branch, this many
	Days    int  `json:"days,omitempty"`      // keep a package for so long after its verdict
	Used    int  `json:"used_days,omitempty"` // keep a package if a debugger has fetched a file of it within so many days
	Forever bool `json:"forever,omitempty"`
}

// An ImportFilter selects packages by whether they were imported. The empty filter matches both kinds.
type ImportFilter string

// Values of ImportFilter.
const (
	OnlyImported ImportFilter = "yes"
	NotImported  ImportFilter = "no"
)

// Bounds of retention rules.
const (
	MaxRetentionRules = 100
	MaxRetentionDays  = 36_500
	maxRetentionLast  = 1_000_000
)

// DefaultPinTags is Settings.PinTags of a cluster that sets none.
var DefaultPinTags = []string{anyTag}

// Applies reports whether the rule is about packages of a product and branch.
func (r RetentionRule) Applies(product, branch string) bool {
	return fits(r.Product, product) && fits(r.Branch, branch)
}

// Matches reports whether a package passes all filters of the rule.
func (r RetentionRule) Matches(p Package) bool {
	if r.Imported != "" && p.Imported() != (r.Imported == OnlyImported) {
		return false
	}
	return r.filter().Matches(p) && fits(r.Branch, p.Labels[LabelBranch]) // branch=* also matches builds without a branch
}

// MayDelete reports whether the rule can delete a package that it matches. Imports and system libraries have no tags that could pin
// them, so a rule has to name them.
func (r RetentionRule) MayDelete(product string, imported bool) bool {
	if imported && r.Imported != OnlyImported {
		return false
	}
	return product != SystemProduct || r.Product == SystemProduct
}

func (r RetentionRule) filter() Filter {
	return Filter{Product: r.Product, Version: r.Version, Labels: r.Labels.Patterns()}
}

// HasExtendedFilters reports whether the rule filters by version, label or import.
func (r RetentionRule) HasExtendedFilters() bool {
	return r.Version != "" || r.Labels != "" || r.Imported != ""
}

// Hides reports whether r applies to every package that the later rule applies to, so that the later rule never decides.
func (r RetentionRule) Hides(later RetentionRule) bool {
	if r.Imported != "" && r.Imported != later.Imported {
		return false
	}
	// The later rule's patterns are matched as plain text, so only a * of r can match a * in them.
	return r.Applies(cmp.Or(later.Product, "*"), cmp.Or(later.Branch, "*")) &&
		fits(r.Version, cmp.Or(later.Version, "*")) &&
		r.filter().matchesLabels(later.Labels.Patterns())
}

// Validate refuses a rule that would delete every package at once. Errors wrap ErrInvalid.
func (r RetentionRule) Validate() error {
	switch {
	case !r.Forever && r.Last == 0 && r.Days == 0 && r.Used == 0:
		return errmsg.New(ErrInvalid, remedy.AddLimit.With(), "retention rule %q keeps nothing", r)
	case r.Forever && r.Last+r.Days+r.Used > 0:
		return errmsg.Errorf(ErrInvalid, "retention rule %q: forever cannot be combined with a limit", r)
	case r.Last < 0 || r.Last > maxRetentionLast || min(r.Days, r.Used) < 0 || max(r.Days, r.Used) > MaxRetentionDays:
		return errmsg.Errorf(ErrInvalid, "retention rule %q: expected at most %d builds and %d days", r, maxRetentionLast, MaxRetentionDays)
	case r.Imported != "" && r.Imported != OnlyImported && r.Imported != NotImported:
		return errmsg.Errorf(ErrInvalid, "retention rule %q: expected imported=yes or imported=no", r)
	}
	return cmp.Or(
		CheckText("product in a retention rule", r.Product, maxPattern),
		CheckText("branch in a retention rule", r.Branch, maxPattern),
		CheckText("version in a retention rule", r.Version, maxPattern),
		CheckText("labels in a retention rule", string(r.Labels), maxPattern),
	)
}

// checkRetention reports what is wrong with the rules and the tags of pinned packages.
func checkRetention(rules []RetentionRule, tags []string) error {
	if len(rules) > MaxRetentionRules || len(tags) > MaxRetentionRules {
		return errmsg.Errorf(ErrInvalid, "found %d retention rules and %d tags; the limit is %d of each", len(rules), len(tags), MaxRetentionRules)
	}
	for _, r := range rules {
		if err := r.Validate(); err != nil {
			return err
		}
	}
	for _, tag := range tags {
		if err := CheckText("pin tag pattern", tag, maxPattern); err != nil {
			return err
		}
	}
	return nil
}

// RetentionSum returns a checksum of the rules and the tags of pinned packages.
func (s Settings) RetentionSum() string {
	h := sha256.New()
	for _, r := range s.Retention {
		fmt.Fprintf(h, "%q %q %d %d %d %t\n", r.Product, r.Branch, r.Last, r.Days, r.Used, r.Forever)
		if r.HasExtendedFilters() { // older nodes must compute the same sum for the rules that they understand
			fmt.Fprintf(h, "+ %q %q %q\n", r.Version, r.Labels, r.Imported)
		}
	}
	fmt.Fprintf(h, "%q", s.PinTags)
	if len(s.ExcludedTags) > 0 {
		fmt.Fprintf(h, "- %q", s.ExcludedTags)
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:8])
}

// RetentionRounds has the last and the next round in which the leader applies the rules. The times are for display only,
// except that Next marks a pause.
type RetentionRounds struct {
	Last    time.Time `json:"last_round,omitzero"`    // when it began
	Deleted int       `json:"last_deleted,omitempty"` // number of packages
	Stopped string    `json:"last_stopped,omitempty"` // why it ended early
	Next    time.Time `json:"next_round,omitzero"`    // when the rules are applied next
}

// never is the time of the next round while retention is paused. Catalogs of every feature level can store it.
var never = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// IsPaused reports whether retention waits for an operator to save the rules, because the catalog may have lost pins.
func (r RetentionRounds) IsPaused() bool { return r.Next.Equal(never) }

// Pause makes IsPaused true until Next is set again.
func (r *RetentionRounds) Pause() { r.Next = never }
