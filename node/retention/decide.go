package retention

import (
	"fmt"
	"time"

	"symkeep/internal/catalog"
)

// A Decision says whether the rules delete one good package.
type Decision struct {
	Delete bool
	Rule   int    // number of the rule that decides, from 0; -1 if none does
	Why    string // reason that the web interface and the command line show
}

// A line is a line of development: all packages with the same product and branch.
type line struct{ product, branch string }

// An Evaluator applies the rules to the good packages of a catalog. Call Decide for the newest package first.
type Evaluator struct {
	settings  catalog.Settings
	now       catalog.ClusterTime
	usesSince catalog.ClusterTime // the catalog has recorded uses since then
	newer     map[line]int        // number of newer good packages in each line
}

// NewEvaluator returns an Evaluator for the rules in the settings. It computes all ages in cluster time, so that a wrong clock does
// not make packages older. usesSince is when the catalog began to record uses.
func NewEvaluator(s catalog.Settings, now, usesSince catalog.ClusterTime) *Evaluator {
	return &Evaluator{settings: s, now: now, usesSince: usesSince, newer: map[line]int{}}
}

// Decide applies the rules to the next package.
func (e *Evaluator) Decide(p catalog.Package) Decision {
	l := line{p.Product, p.Labels[catalog.LabelBranch]}
	newer := e.newer[l]
	e.newer[l]++
	if pin := e.settings.PinOf(p); pin != "" {
		return Decision{Rule: -1, Why: pin}
	}
	for i, r := range e.settings.Retention {
		if !r.Applies(l.product, l.branch) {
			continue
		}
		why, keep := e.keeps(r, p, newer)
		return Decision{Delete: !keep, Rule: i, Why: why}
	}
	return Decision{Rule: -1, Why: "no rule applies"}
}

// keeps reports whether a condition of the rule keeps the package, and why. newer is the number of newer packages in its
// line.
func (e *Evaluator) keeps(r catalog.RetentionRule, p catalog.Package, newer int) (why string, keep bool) {
	age, idle := e.since(p.Terminal), e.since(p.Used)
	switch {
	case r.Forever:
		return "kept forever", true
	case newer < r.Last:
		return fmt.Sprintf("number %d of the %d newest", newer+1, r.Last), true
	case r.Days > 0 && age < days(r.Days):
		return fmt.Sprintf("%d days old, kept for %d days", wholeDays(age), r.Days), true
	case r.Used > 0 && p.Used > 0 && idle < days(r.Used+1): // nodes report a use up to a day late
		return fmt.Sprintf("used %d days ago, kept for %d days after each use", wholeDays(idle), r.Used), true
	case r.Used > 0 && e.since(max(p.Terminal, e.usesSince)) < days(r.Used): // neither the package nor the record of uses is old enough
		return fmt.Sprintf("not used yet, kept for %d days without a use", r.Used), true
	case p.Used > 0:
		return fmt.Sprintf("%d days old, %d newer packages, last used %d days ago", wholeDays(age), newer, wholeDays(idle)), false
	}
	return fmt.Sprintf("%d days old, %d newer packages, never used", wholeDays(age), newer), false
}

func (e *Evaluator) since(t catalog.ClusterTime) time.Duration {
	return time.Duration(max(0, e.now-t)) * time.Millisecond
}

func days(n int) time.Duration      { return time.Duration(n) * 24 * time.Hour }
func wholeDays(d time.Duration) int { return int(d / (24 * time.Hour)) }
