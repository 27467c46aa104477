package retention

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/numbering"
	"symkeep/node/internal/packages/deletion"
)

// A decision says whether the rules delete one good package.
type decision struct {
	delete bool
	rule   int    // number of the rule that decides, from 0; -1 if none does
	why    string // reason that the web interface and the command line show

	lifetime time.Duration // how much longer the package is kept, unless it is used or pinned
}

// A line is a line of development: all packages with the same product and branch that match the same rule. So builds that
// another rule selects by version or label do not count for last=.
type line struct {
	product, branch string
	firstMatch      int // index of the first rule that matches, even if the package is pinned; -1 if none does
}

// A build is all packages of a line with the same version and commit label, such as one package for each platform.
type build struct {
	line
	version, commit string
}

// An entry has the facts about a good package that the rules use, and their decision. It is much smaller than the package.
type entry struct {
	build
	id            catalog.PackageID
	built         time.Time
	imported      bool
	undated       bool   // imported without the date of its build
	uploaded      bool   // by an uploader of another project
	transaction   string // orders imported packages of the same second
	files         int
	bytes         int64
	hasManualPin  bool
	protection    *deletion.Decision
	verdict, used catalog.ClusterTime
	decision

	// Why the planner has overridden the decision of the rules.
	isPinnedFromRule bool // its rule would delete it sooner or later
	isNeeded         bool // its rule would delete it now
}

// An evaluator applies the rules to the good packages of a catalog. It computes all ages in cluster time, so that a wrong clock
// does not make packages older.
type evaluator struct {
	settings  catalog.Settings
	now       catalog.ClusterTime
	usesSince catalog.ClusterTime // the catalog has recorded uses since then
	entries   []*entry
}

func (e *evaluator) add(p catalog.Package, protection *deletion.Decision) {
	firstMatch := slices.IndexFunc(e.settings.Retention, func(r catalog.RetentionRule) bool { return r.Matches(p) })
	e.entries = append(e.entries, &entry{
		build: build{line{p.Product, p.Labels[catalog.LabelBranch], firstMatch}, p.Version, p.Labels[catalog.LabelCommit]},
		id:    p.ID, built: p.Built(), undated: p.Imported() && p.TransactionTime().IsZero(),
		transaction: p.Labels[catalog.LabelTransaction], files: p.Files, protection: protection, verdict: p.Terminal, used: p.Used,
		uploaded: p.Labels[catalog.LabelClient] != "", imported: p.Imported(),
		bytes: p.Bytes, hasManualPin: p.Pin != "",
	})
}

// decideAll sets the decisions of all entries. A build is as new as its newest package.
func (e *evaluator) decideAll() {
	newestFirst := slices.Clone(e.entries)
	slices.SortStableFunc(newestFirst, func(a, b *entry) int {
		order := cmp.Or(b.built.Compare(a.built), cmp.Compare(b.transaction, a.transaction))
		if order == 0 && a.imported && b.imported { // reproducible builds of debs may share the date of one changelog entry
			return numbering.Parse(b.version).Compare(numbering.Parse(a.version))
		}
		return order
	})
	builds, newer := map[line]int{}, map[build]int{}
	for _, p := range newestFirst {
		if _, seen := newer[p.build]; !seen && !p.undated {
			newer[p.build] = builds[p.line]
			builds[p.line]++
		}
		p.decision = e.decide(p, newer[p.build])
	}
}

// decide applies the rules to a package, regardless of its pins. newer is the number of newer builds in its line.
func (e *evaluator) decide(p *entry, newer int) decision {
	if p.firstMatch < 0 {
		return decision{rule: -1, why: "no rule applies", lifetime: forever}
	}
	r := e.settings.Retention[p.firstMatch]
	why, keep := e.keeps(r, p, newer)
	if !keep {
		return decision{delete: true, rule: p.firstMatch, why: why, lifetime: expired}
	}
	return decision{rule: p.firstMatch, why: why, lifetime: e.lifetime(r, p, newer)}
}

// lifetime returns how much longer keeps will report true for a package.
func (e *evaluator) lifetime(r catalog.RetentionRule, p *entry, newer int) time.Duration {
	switch {
	case r.Forever, r.Last > 0 && p.undated, !r.MayDelete(p.product, p.imported):
		return forever
	case newer < r.Last:
		return untilDisplaced
	}
	left := max(days(r.Days)-e.since(p.verdict), days(r.Used)-e.since(max(p.verdict, e.usesSince)))
	if r.Used > 0 && p.used > 0 {
		left = max(left, days(r.Used+1)-e.since(p.used))
	}
	return left
}

// keeps reports whether a condition of the rule keeps the package, and why.
func (e *evaluator) keeps(r catalog.RetentionRule, p *entry, newer int) (why string, keep bool) {
	age, idle := e.since(p.verdict), e.since(p.used)
	switch {
	case r.Forever:
		return "kept forever", true
	case !r.MayDelete(p.product, p.imported):
		return "kept unless its rule says " + p.requiredFilters(), true
	case r.Last > 0 && p.undated:
		return "imported without a build date, so it may be among the newest", true
	case r.Last > 0 && newer == 0:
		return "the newest build", true
	case newer < r.Last:
		return fmt.Sprintf("among the %d newest builds", r.Last), true
	case r.Days > 0 && age < days(r.Days):
		return fmt.Sprintf("%s old, kept for %s", daysText(age), daysText(days(r.Days))), true
	case r.Used > 0 && p.used > 0 && idle < days(r.Used+1): // nodes report a use up to a day late
		return fmt.Sprintf("used %s ago, kept for %s after each use", daysText(idle), daysText(days(r.Used))), true
	case r.Used > 0 && e.since(max(p.verdict, e.usesSince)) < days(r.Used): // neither the package nor the record of uses is old enough
		return "not used yet, kept until it has been unused for " + daysText(days(r.Used)), true
	case p.used > 0:
		return fmt.Sprintf("%s old, %s, last used %s ago", daysText(age), render.Count(newer, "newer build"), daysText(idle)), false
	}
	return fmt.Sprintf("%s old, %s, never used", daysText(age), render.Count(newer, "newer build")), false
}

// requiredFilters returns the filters that a rule needs to delete an import or a system library.
func (p *entry) requiredFilters() string {
	var filters []string
	if p.product == catalog.SystemProduct {
		filters = append(filters, "product="+catalog.SystemProduct)
	}
	if p.imported {
		filters = append(filters, "imported=yes")
	}
	return strings.Join(filters, " ")
}

// daysText formats a duration in whole days, such as "1 day".
func daysText(d time.Duration) string { return render.Count(wholeDays(d), "day") }

func (e *evaluator) since(t catalog.ClusterTime) time.Duration {
	return time.Duration(max(0, e.now-t)) * time.Millisecond
}

func days(n int) time.Duration      { return time.Duration(n) * 24 * time.Hour }
func wholeDays(d time.Duration) int { return int(d / (24 * time.Hour)) }
