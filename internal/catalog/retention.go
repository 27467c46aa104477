package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A RetentionRule says how long packages are kept. The first rule that applies to a package decides: the package is deleted
// unless one of the conditions keeps it. A package to which no rule applies is kept.
type RetentionRule struct {
	Product string `json:"product,omitempty"` // as in MatchPattern; empty: all
	Branch  string `json:"branch,omitempty"`  // of the label branch, likewise

	Last    int  `json:"last,omitempty"`      // keep the newest packages of each product and branch, this many
	Days    int  `json:"days,omitempty"`      // keep a package for so long after its verdict
	Used    int  `json:"used_days,omitempty"` // keep a package if a debugger has fetched a file of it within so many days
	Forever bool `json:"forever,omitempty"`
}

// Bounds of retention rules.
const (
	MaxRetentionRules = 100
	MaxRetentionDays  = 36_500
	maxRetentionLast  = 1_000_000
)

// DefaultPinTags is Settings.PinTags of a cluster that sets none.
var DefaultPinTags = []string{"v*"}

// Applies reports whether the rule is about packages of a product and branch.
func (r RetentionRule) Applies(product, branch string) bool {
	return fits(r.Product, product) && fits(r.Branch, branch)
}

// ParseRetentionRule reads what String writes: fields of the form NAME=VALUE, and forever.
func ParseRetentionRule(text string) (RetentionRule, error) {
	var r RetentionRule
	seen := map[string]bool{}
	for _, field := range strings.Fields(text) {
		name, value, _ := strings.Cut(field, "=")
		if seen[name] {
			return r, fmt.Errorf("retention rule %.80q: %s is there twice: %w", text, name, ErrInvalid)
		}
		seen[name] = true
		var number *int
		switch {
		case name == "product" && value != "":
			r.Product = value
			continue
		case name == "branch" && value != "":
			r.Branch = value
			continue
		case field == "forever":
			r.Forever = true
			continue
		case name == "last":
			number = &r.Last
		case name == "days":
			number = &r.Days
		case name == "used":
			number = &r.Used
		default:
			return r, fmt.Errorf("retention rule %.80q: %.40q is unknown, wanted product=, branch=, last=, days=, used= or forever: %w", text, field, ErrInvalid)
		}
		n, err := strconv.Atoi(value)
		if err != nil || n < 1 {
			return r, fmt.Errorf("retention rule %.80q: %s=%.20q, wanted a number from 1: %w", text, name, value, ErrInvalid)
		}
		*number = n
	}
	return r, r.Validate()
}

// String returns the rule as people write it.
func (r RetentionRule) String() string {
	var fields []string
	for _, f := range []struct {
		name, text string
		number     int
	}{{"product", r.Product, 0}, {"branch", r.Branch, 0}, {"last", "", r.Last}, {"days", "", r.Days}, {"used", "", r.Used}} {
		if f.number > 0 {
			f.text = strconv.Itoa(f.number)
		}
		if f.text != "" {
			fields = append(fields, f.name+"="+f.text)
		}
	}
	if r.Forever {
		fields = append(fields, "forever")
	}
	return strings.Join(fields, " ")
}

// Validate refuses a rule that would delete every package at once. Errors wrap ErrInvalid.
func (r RetentionRule) Validate() error {
	switch {
	case !r.Forever && r.Last == 0 && r.Days == 0 && r.Used == 0:
		return fmt.Errorf("retention rule %q: it keeps nothing, wanted last=N, days=N, used=N or forever: %w", r, ErrInvalid)
	case r.Forever && r.Last+r.Days+r.Used > 0:
		return fmt.Errorf("retention rule %q: forever and a limit exclude each other: %w", r, ErrInvalid)
	case r.Last < 0 || r.Last > maxRetentionLast || min(r.Days, r.Used) < 0 || max(r.Days, r.Used) > MaxRetentionDays:
		return fmt.Errorf("retention rule %q: wanted up to %d packages and %d days: %w", r, maxRetentionLast, MaxRetentionDays, ErrInvalid)
	}
	return cmp.Or(CheckText("product of a retention rule", r.Product, maxPattern), CheckText("branch of a retention rule", r.Branch, maxPattern))
}

// checkRetention reports what is wrong with the rules and the tags of pinned packages.
func checkRetention(rules []RetentionRule, tags []string) error {
	if len(rules) > MaxRetentionRules || len(tags) > MaxRetentionRules {
		return fmt.Errorf("%d retention rules and %d tags, at most %d of each are accepted: %w", len(rules), len(tags), MaxRetentionRules, ErrInvalid)
	}
	for _, r := range rules {
		if err := r.Validate(); err != nil {
			return err
		}
	}
	for _, tag := range tags {
		if err := CheckText("tag of pinned packages", tag, maxPattern); err != nil {
			return err
		}
	}
	return nil
}

// PinOf says who pinned a package, or which tag it was built from that pins it. It is empty if the package may be deleted.
func (s Settings) PinOf(p Package) string {
	if tag := p.Labels[LabelTag]; p.Pin == "" && s.PinsTag(tag) {
		return "pinned by its tag " + tag
	}
	return p.Pin
}

// PinsTag reports whether packages that were built from a tag are pinned.
func (s Settings) PinsTag(tag string) bool {
	tags := s.PinTags
	if tags == nil {
		tags = DefaultPinTags
	}
	return tag != "" && slices.ContainsFunc(tags, func(pattern string) bool { return pattern != "" && MatchPattern(pattern, tag) })
}
