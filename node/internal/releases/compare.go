package releases

import (
	"fmt"
	"slices"

	"symkeep/internal/api"
)

// compare reports the programs that the baselines have and this version lacks.
func (c *checker) compare(baselines []*release) {
	var expected []*program
	for _, b := range baselines {
		c.Compared = append(c.Compared, b.name)
		expected = append(expected, without(b.programs, expected)...)
		for _, f := range b.failures { // a failure does not drop a platform
			known := platformsOf(expected)
			expected = append(expected, slices.DeleteFunc(f.missing, func(g *program) bool { return g.arch == "" || slices.Contains(known, g.String()) })...)
		}
	}
	pairs := successors(expected, slices.Concat(c.programs, c.unchanged))
	var missing []*program
	for _, old := range expected {
		c.row(old.platform).Expected++
		if g := pairs[old]; g != nil {
			c.compareProgram(old, g)
		} else if !old.isRuntime() {
			missing = append(missing, old)
		}
	}
	c.reportMissing(missing)
}

// without returns the programs that have no counterpart among others.
func without(programs, others []*program) []*program {
	pairs := successors(programs, others)
	return slices.DeleteFunc(slices.Clone(programs), func(g *program) bool { return pairs[g] != nil })
}

func (c *checker) compareProgram(old, g *program) {
	version := old.main.from.Version
	if was, is := old.main.from, g.main.from; !was.sameVariant(is) {
		c.note(gap{kind: api.GapOtherBuild, platform: g.platform, text: "Pushed" + is.with + ", but in " + version + was.with + "."}, g.main.name)
	}
	if old.main.image && !g.main.image && (old.main.id != g.main.id || !c.isServed(old.main.key)) {
		c.gap(gap{kind: api.GapNoImage, platform: g.platform, text: "Only the debug file was pushed, but " + version + " has the program too.",
			next: "Push the program, because debuggers need it to unwind stacks."}, old.main.name)
	}
	if !slices.ContainsFunc(old.parts, func(p *part) bool { return p.sources }) {
		return
	}
	if debug := c.linesOf(g); debug != nil && !debug.sources {
		c.note(gap{kind: api.GapNoSources, platform: g.platform, text: "Pushed without source files, but " + version + " has them."}, g.main.name)
	}
}

func (c *checker) reportMissing(missing []*program) {
	reported := map[string][]*program{} // in packages that are gaps already, by family
	for _, g := range c.blocked {
		reported[g.family()] = append(reported[g.family()], g)
	}
	deleted := slices.DeleteFunc(join(c.deleted), func(g *program) bool { return g.replaced || g.needsNoLines() })
	deleted = without(deleted, c.programs)
	inTrash, needed := successors(missing, deleted), map[*program]bool{}
	for _, old := range missing {
		x, version := gap{kind: api.GapNotPushed, platform: old.platform}, old.main.from.Version
		switch g := inTrash[old]; {
		case slices.ContainsFunc(reported[old.family()], func(g *program) bool { return g.platform == old.platform }):
			continue
		case g != nil:
			needed[g], x.kind, x.pkg = true, api.GapDeleted, g.main.from.ID
			x.text, x.next = "The package was deleted.", fmt.Sprintf("Run `symkeep package undelete %s`, or push the build again.", x.pkg)
		case c.row(old.platform).Programs == 0:
			x.text = "No good package has this platform, but " + version + " has it."
			x.next = fmt.Sprintf("Push its build. If you have dropped the platform, use `--ignore \"%s\"`.", old.platform)
		default:
			x.text, x.next = "In "+version+old.main.from.with+", but not in this version.", "Push the files. If you have removed or renamed one, use `--ignore NAME`."
		}
		c.gap(x, old.main.name)
	}
	for _, g := range deleted {
		if !needed[g] {
			c.note(gap{kind: api.GapDeleted, platform: g.platform, pkg: g.main.from.ID, text: "The package was deleted."}, g.main.name)
		}
	}
}
