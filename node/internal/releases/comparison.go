package releases

import (
	"slices"

	"symkeep/internal/catalog"
)

// A comparison pairs the programs of a version with the programs that earlier versions had.
type comparison struct {
	expected []*program
	missing  []*program            // expected programs without a successor
	before   map[*program]*program // the predecessor of a program
	richer   map[*program]*program // the last build of a program that had far more lines
}

func (r *release) compareWith(baselines []*release, programs []*program) comparison {
	c := comparison{before: map[*program]*program{}, richer: map[*program]*program{}}
	var richer []*program
	for _, b := range baselines {
		vanished, withLines := b.remembered(b.programs)
		c.expected = append(c.expected, without(slices.Concat(b.programs, vanished), c.expected)...)
		richer = append(richer, without(withLines, richer)...)
		for _, f := range b.failures { // a failure does not drop a platform
			known := platformsOf(c.expected)
			c.expected = append(c.expected, slices.DeleteFunc(slices.Clone(f.missing), func(g *program) bool { return g.arch == "" || slices.Contains(known, g.String()) })...)
		}
	}
	pairs := successors(c.expected, programs)
	for _, old := range c.expected {
		if g := pairs[old]; g != nil {
			c.before[g] = old
		} else if !old.isRuntime() {
			c.missing = append(c.missing, old)
		}
	}
	vanished, withLines := r.remembered(programs) // the baseline that had them may be deleted
	vanished = without(vanished, c.missing)
	c.expected, c.missing = append(c.expected, vanished...), append(c.missing, vanished...)
	// Later pairs take precedence. Recorded losses are paired on their own, so that an inherited loss with the same name can't hide one.
	for _, pairs := range []map[*program]*program{successors(withLines, programs), successors(richer, programs), pairs} {
		for old, g := range pairs {
			if was, is := old.debugPart(), g.debugPart(); was != nil && (is == nil || collapsed(was.coverage, is.coverage)) {
				c.richer[g] = old
			}
		}
	}
	return c
}

// minLostCode is how many more bytes have to lack lines in a collapse. In a tiny program, the startup code decides the share.
const minLostCode = 1024

// collapsed reports whether the share of code with lines has fallen to less than half.
func collapsed(was, is catalog.Coverage) bool {
	return was.Code > 0 && is.Code-is.Lines >= was.Code-was.Lines+minLostCode && 2*float64(is.Lines)/float64(is.Code) < float64(was.Lines)/float64(was.Code)
}

// without returns the programs that have no counterpart among others.
func without(programs, others []*program) []*program {
	pairs := successors(programs, others)
	return slices.DeleteFunc(slices.Clone(programs), func(g *program) bool { return pairs[g] != nil })
}

// lasting returns the gaps that later versions inherit from r.
func (c comparison) lasting(r *release) (gaps []catalog.LastingGap) {
	add := func(old *program, count int) {
		gap := catalog.LastingGap{Version: old.main.from.Version, System: old.system, Arch: old.arch, Path: old.main.path, Name: old.main.name,
			With: old.main.from.with, Count: count}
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
		if old := c.richer[g]; old != nil {
			add(old, 0)
		}
	}
	return gaps
}

// remembered returns the programs of the lasting gaps: those that are not among present, and those that had more lines.
func (r *release) remembered(present []*program) (vanished, withLines []*program) {
	if len(r.lasting) == 0 {
		return nil, nil
	}
	names := countNames(present)
	for _, gap := range r.lasting {
		p := &part{platform: platform{gap.System, gap.Arch}, path: gap.Path, name: gap.Name, stem: catalog.Stem(gap.Name),
			coverage: gap.Coverage, lines: gap.Count == 0 || !gap.Coverage.IsZero(), from: &content{Package: catalog.Package{Version: gap.Version}, with: gap.With}}
		switch g := (&program{platform: p.platform, main: p, parts: []*part{p}, remembered: true}); {
		case gap.Count == 0:
			withLines = append(withLines, g)
		case names.of(g) < gap.Count:
			vanished = append(vanished, g)
		}
	}
	return vanished, withLines
}

// nameCounts counts the programs that successors may pair, by platform and either stem or family.
type nameCounts struct{ stems, families map[[2]string]int }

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
}

func (n nameCounts) of(g *program) int {
	return max(n.stems[[2]string{g.String(), g.main.stem}], n.families[[2]string{g.String(), g.family()}])
}
