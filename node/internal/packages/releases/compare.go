package releases

import (
	"cmp"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

func (c *checker) listBaselines(baselines []*release) {
	for _, b := range baselines {
		c.Compared = append(c.Compared, b.name)
		if len(b.good) == 0 {
			c.ComparedDeleted = append(c.ComparedDeleted, b.name)
		}
	}
}

// compare reports the programs and lines that earlier versions have and this version lacks.
func (c *checker) compare(baselines []*release) {
	programs := slices.Concat(c.programs, c.unchanged)
	if len(c.unchanged) > 0 {
		c.comparison = c.compareWith(baselines, programs)
	}
	successors := map[*program]*program{}
	for g, old := range c.before {
		successors[old] = g
	}
	for _, old := range c.expected {
		c.row(cmp.Or(successors[old], old).platform).Expected++ // the platform of old may be vague
	}
	c.beginAssignment(programs)
	for _, g := range programs {
		if old := c.before[g]; old != nil {
			c.compareProgram(old, g)
		}
		c.compareLines(g)
	}
	c.beginAssignment(c.expected)
	c.reportMissing(c.missing)
}

// compareLines reports a collapse. reportMissingLines reports a program without any lines.
func (c *checker) compareLines(g *program) {
	old := c.withMoreLines[g]
	if old == nil || g.isRuntime() {
		return
	}
	was, is := old.debugPart(), c.linesOf(g)
	if is == nil || !coverageCollapsed(was.coverage, is.coverage) {
		return
	}
	x := g.gap(api.GapFewerLines)
	x.pkg, x.after, x.old = is.from.ID, old.main.from.Version, old != c.before[g]
	x.text = fmt.Sprintf("Line information covers %s of the code, down from %s in %s.", is.coverage.Percent(), was.coverage.Percent(), x.after)
	x.next = remedy.Say("Compile all sources and static libraries with -g (MSVC: /Zi) and push again.")
	c.addGap(x, g.main.name)
}

func (c *checker) compareProgram(old, g *program) {
	version := old.main.from.Version
	if was, is := old.main.from, g.main.from; !was.sameVariant(is) {
		c.addNote(gap{kind: api.GapOtherBuild, platform: g.platform, text: "Pushed" + is.with + ", whereas " + version + " was pushed" + was.with + "."}, g.main.name)
	}
	if !slices.ContainsFunc(old.parts, func(p *part) bool { return p.sources }) {
		return
	}
	if debug := c.linesOf(g); debug != nil && !debug.sources {
		c.addNote(gap{kind: api.GapNoSources, platform: g.platform, text: "Pushed without source files, but " + version + " included them."}, g.main.name)
	}
}

func (c *checker) reportMissing(missing []*program) {
	deleted := slices.DeleteFunc(join(c.deleted), func(g *program) bool { return g.replaced || g.needsNoLines() })
	deleted = unpaired(deleted, c.programs)
	inTrash, needed := pairPrograms(missing, deleted), map[*program]bool{}
	for _, old := range missing {
		x, version := old.gap(api.GapNotPushed), old.main.from.Version
		x.after, x.old = version, old.remembered
		switch g := inTrash[old]; {
		case c.isBlocked(old):
			continue
		case g != nil:
			needed[g], x = true, x.deleted(g)
		case c.row(old.platform).Programs == 0:
			x.text = "This platform has no good package, although " + version + " included it."
			x.next = remedy.Say("Push the build for this platform. If you have dropped the platform, accept the gap.")
		default:
			if c.countSameName(old) > 0 {
				version += old.main.from.with
			}
			x.text, x.next = "Present in "+version+", but missing from this version.", remedy.Say("Push the files. If you have removed or renamed one, accept the gap.")
		}
		x.awaited = x.kind == api.GapNotPushed
		if x.awaited && c.version.release.IsPinned() && len(c.version.all) > len(c.version.pushes) {
			x.next = remedy.Say("%s If you ship a file from another commit of this version, check the shipped files to record that.", x.next)
		}
		c.addGap(x, old.main.name)
	}
	c.beginAssignment(deleted)
	for _, g := range deleted {
		x := g.gap(api.GapDeleted).deleted(g)
		switch {
		case needed[g]:
		case c.version.release.IsPinned() && !g.isRuntime() && !c.isSuppliedElsewhere(g):
			c.names[foldPattern(g.main.name)] = true
			c.addGap(x, g.main.name)
		default:
			c.addNote(x, g.main.name)
		}
	}
}

// deleted turns a gap into the one for a program whose package is in the trash.
func (x gap) deleted(g *program) gap {
	x.kind, x.pkg = api.GapDeleted, g.main.from.ID
	x.text, x.next = "The package was deleted.", adviceOnDeleted(x.pkg)
	return x
}

func adviceOnDeleted(id catalog.PackageID) remedy.Remedy {
	return remedy.Say("%s, or push the build again.", remedy.Restore.With(string(id)))
}

// isSuppliedElsewhere reports whether debuggers still get what a deleted program gave them.
func (c *checker) isSuppliedElsewhere(g *program) bool {
	if g.main.key.Valid() != nil || !c.isServed(g.main.key) {
		return false
	}
	return g.debugPart() == nil || c.lookUpLines(g.main.wants) != nil
}

// countSameName counts the programs of the version with the name and platform of g. Texts name labels and jobs only to tell these apart,
// so that the same gap has the same text on all platforms.
func (c *checker) countSameName(g *program) int {
	if c.counts == nil {
		c.counts = new(countNames(c.programs))
	}
	return c.counts.of(g)
}
