package releases

import (
	"slices"

	"symkeep/internal/catalog"
)

// A comparison pairs the programs of a version with the programs that earlier versions had.
type comparison struct {
	expected      []*program
	missing       []*program            // expected programs without a counterpart in this version
	before        map[*program]*program // the predecessor of a program
	withMoreLines map[*program]*program // the last build of a program that had far more lines
}

// compareWith pairs programs with the programs that the baselines contained or were already missing, and finds those that have
// disappeared or lost most of their line information. The lasting gaps recorded for r itself count too.
func (r *release) compareWith(baselines []*release, programs []*program) comparison {
	c := comparison{before: map[*program]*program{}, withMoreLines: map[*program]*program{}}
	var withMoreLines []*program
	for _, b := range baselines {
		vanished, withLines := b.lastingPrograms(b.programs)
		c.expected = append(c.expected, unpaired(slices.Concat(b.programs, vanished), c.expected)...)
		withMoreLines = append(withMoreLines, unpaired(withLines, withMoreLines)...)
		for _, f := range b.failures { // a platform whose push failed in the baseline is still expected
			known := platformsOf(c.expected)
			for _, g := range f.missing {
				if g.arch != "" && !slices.Contains(known, g.String()) && !slices.ContainsFunc(c.expected, g.mayBeVagueFormOf) {
					c.expected = append(c.expected, g)
				}
			}
		}
	}
	pairs := pairPrograms(c.expected, programs)
	for _, old := range c.expected {
		if g := pairs[old]; g != nil {
			c.before[g] = old
		} else if !old.isRuntime() {
			c.missing = append(c.missing, old)
		}
	}
	vanished, withLines := r.lastingPrograms(programs) // the baseline that had them may be deleted
	vanished = unpaired(vanished, c.missing)
	c.expected = append(c.expected, vanished...)
	c.missing = append(c.missing, vanished...)
	// Later pairs take precedence. Recorded losses are paired on their own, so that an inherited loss with the same name can't hide one.
	for _, pairs := range []map[*program]*program{pairPrograms(withLines, programs), pairPrograms(withMoreLines, programs), pairs} {
		for old, g := range pairs {
			was, is := old.debugPart(), g.debugPart()
			lostLines := was != nil && (is == nil || coverageCollapsed(was.coverage, is.coverage))
			if lostLines {
				c.withMoreLines[g] = old
			}
		}
	}
	return c
}

// minLostCode is how many bytes of code must lose their line information before that counts as a gap. In a tiny program, the
// startup code would otherwise dominate the percentage.
const minLostCode = 1024

// coverageCollapsed reports whether the fraction of code with line information has dropped by more than half, affecting at least
// minLostCode bytes.
func coverageCollapsed(was, is catalog.Coverage) bool {
	if was.Code == 0 {
		return false
	}
	lostEnoughCode := is.Code-is.Lines >= was.Code-was.Lines+minLostCode
	oldFraction := float64(was.Lines) / float64(was.Code)
	newFraction := float64(is.Lines) / float64(is.Code)
	return lostEnoughCode && 2*newFraction < oldFraction
}

// unpaired returns the programs that have no counterpart among others.
func unpaired(programs, others []*program) []*program {
	pairs := pairPrograms(programs, others)
	return slices.DeleteFunc(slices.Clone(programs), func(g *program) bool { return pairs[g] != nil })
}

// lasting converts the comparison into the gaps that later versions inherit from r: missing programs, and programs that lost their
// line information.
func (c comparison) lasting(r *release) (gaps []catalog.LastingGap) {
	add := func(old *program, count int) {
		gap := catalog.LastingGap{Version: old.main.from.Version, System: old.system, Arch: old.arch, Path: old.main.path, Name: old.main.name,
			With: old.main.from.with, Count: count, KnownSystem: old.knowsSystem()}
		if p := old.debugPart(); p != nil {
			gap.Coverage = p.coverage
		}
		gaps = append(gaps, gap)
	}
	names := countNames(r.programs)
	failing := map[platform]bool{}
	for _, f := range r.failures {
		for _, g := range f.missing {
			failing[g.platform] = true
		}
	}
	for _, old := range c.missing {
		if failing[old.platform] && !old.remembered && old.main.from.State != catalog.StateGood {
			continue // it was never good, and has not vanished, so the gap ends when the failed packages are deleted
		}
		names.add(old)
		add(old, names.of(old))
	}
	for _, g := range r.programs {
		if old := c.withMoreLines[g]; old != nil {
			add(old, 0)
		}
	}
	return gaps
}

// lastingPrograms turns the lasting gaps of r into placeholder programs for a comparison. vanished are the programs that are still
// missing from present. withLines are earlier builds whose line information has since been lost.
func (r *release) lastingPrograms(present []*program) (vanished, withLines []*program) {
	if len(r.lasting) == 0 {
		return nil, nil
	}
	names := countNames(present)
	for _, gap := range r.lasting {
		p := &part{platform: platform{gap.System, gap.Arch}, path: gap.Path, name: gap.Name, stem: catalog.Stem(gap.Name),
			coverage: gap.Coverage, lines: gap.Count == 0 || !gap.Coverage.IsZero(), from: &content{Package: catalog.Package{Version: gap.Version}, with: gap.With}}
		p.knowsSystem = gap.KnownSystem
		p.markCompilerLibrary()
		g := &program{platform: p.platform, main: p, parts: []*part{p}, remembered: true}
		switch {
		case gap.Count == 0:
			withLines = append(withLines, g)
		case names.of(g) < gap.Count:
			vanished = append(vanished, g)
		}
	}
	return vanished, withLines
}

// nameCounts counts the programs that pairPrograms may pair, by platform and either stem or family.
type nameCounts struct{ stems, families map[[2]string]int }

// relativeTo begins the platform under which nameCounts counts a program a second time, for the vague programs that match it.
const relativeTo = "relative to "

// countNames counts programs by platform and name.
func countNames(programs []*program) nameCounts {
	n := nameCounts{map[[2]string]int{}, map[[2]string]int{}}
	for _, g := range programs {
		n.add(g)
	}
	return n
}

func (n nameCounts) add(g *program) {
	n.stems[[2]string{g.String(), g.main.stem}]++
	n.families[[2]string{g.String(), g.family()}]++
	if former := g.formerName(); former != "" {
		n.stems[[2]string{relativeTo + former, g.main.stem}]++
		n.families[[2]string{relativeTo + former, g.family()}]++
	}
}

// of returns how many of the counted programs have the same platform and name as g.
func (n nameCounts) of(g *program) int {
	count := func(counts map[[2]string]int, name string) int {
		return counts[[2]string{g.String(), name}] + counts[[2]string{relativeTo + g.vagueName(), name}]
	}
	return max(count(n.stems, g.main.stem), count(n.families, g.family()))
}
