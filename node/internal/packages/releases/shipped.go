package releases

import (
	"path"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/validate"
)

// checkShipped reports the shipped programs that are not the pushed builds.
func (c *checker) checkShipped(q api.ReleaseRequest) {
	if len(q.Shipped) == 0 {
		return
	}
	c.rejected = map[buildKey]bool{}
	var readable []catalog.File
	c.beginAssignment(unreadablePrograms(q))
	for _, f := range q.Shipped {
		if i := slices.IndexFunc(f.Findings, isDamage); i >= 0 {
			c.addGap(uncheckedGap(f.Findings[i]), f.Path)
		} else {
			readable = append(readable, f)
		}
	}
	pushed := join(c.good)
	shipped := shippedPrograms(q.Version, readable)
	pushedBuilds, shippedBuilds := newBuildIndex(pushed), newBuildIndex(shipped)
	notShipped := map[string][]*program{} // by family
	for _, g := range pushed {
		same := shippedBuilds.find(g.main)
		if same == nil || !same.main.image {
			notShipped[g.family()] = append(notShipped[g.family()], g)
		}
	}
	c.markPresent(shipped)
	c.beginAssignment(shipped)
	for _, g := range shipped {
		c.names[foldPattern(g.main.name)] = true
	}
	for _, g := range shipped {
		if g.needsNoLines() {
			continue
		}
		c.Shipped++
		if same := pushedBuilds.find(g.main); same != nil {
			c.checkPushed(g, same)
		} else {
			c.checkNotPushed(g, notShipped[g.family()])
		}
	}
	if c.Shipped == 0 && len(c.Gaps) == 0 && len(readable) == len(q.Shipped) { // an accepted installer has programs
		c.addGap(gap{kind: api.GapUnchecked, text: "The given paths contain no binaries with executable code.", next: remedy.Say("Specify the files that you will ship.")}, "")
	}
}

func isDamage(f catalog.Finding) bool {
	return f.Code == "GEN-EMPTY" || // in a folder, that is only a warning
		isError(f) && validate.HasTrait(f.Code, validate.Unchecked)
}

// checkPushed checks a shipped program that has the id of a pushed one.
func (c *checker) checkPushed(g, pushed *program) {
	if pushed.replaced && !pushed.needsNoLines() && c.linesOf(pushed) == nil { // checkPrograms has excused it
		c.reportMissingLines(pushed)
	}
	c.checkHidden(g)
	if !g.main.image || g.main.key.Valid() != nil || g.main.kind == catalog.KindWasm || c.isServed(g.main.key) {
		return
	}
	x := gap{kind: api.GapNoImage, platform: pushed.platform, formerSystem: pushed.formerSystem, text: "The symbols were pushed, but not the shipped file itself."}
	if !pushed.main.image && !pushed.replaced && pushed.needsImage() && !pushed.hasBreakpad() && !c.isServed(pushed.main.imageKeys()...) {
		return // checkImage has reported it
	}
	if pushed.system != windows || pushed.hasBreakpad() || pushed.isRuntime() {
		c.addNote(x, g.main.path)
		return
	}
	x.next = remedy.Say("Push it too. Debuggers need it to read minidumps.")
	c.addGap(x, g.main.path)
}

// checkUnchangedImage reports a shipped program of which another version has only the debug file.
func (c *checker) checkUnchangedImage(g *program, debug *part) {
	if g.main.image && !debug.image && g.main.key.Valid() == nil && !c.isServed(g.main.key) {
		c.checkImage(&program{platform: g.platform, main: debug, parts: []*part{debug}})
	}
}

// mayBeCopyOf reports whether a shipped and a pushed program have the same name and platform, and no build IDs to compare.
func (g *program) mayBeCopyOf(pushed *program) bool {
	return g.main.id == "" && pushed.main.id == "" && !pushed.replaced && g.platform == pushed.platform && g.main.name == pushed.main.name
}

// reportChangedCopy reports a shipped program without a build ID that differs from the pushed one. It gives the shipped path, because
// the pushed file has its own gap or note under the same name.
func (c *checker) reportChangedCopy(g *program) {
	x := g.linesGap()
	file := path.Join(x.folder, g.main.name)
	x.folder, x.old = "", true
	x.text = "The shipped file differs from the pushed file with the same name, and has no build ID to match them by."
	x.next = remedy.Say(adviceOnBuildID + " For third-party files, push the exact copy that you ship, or accept the gap by file name.")
	c.addGap(x, file)
}

// adviceOnBuildID warns about firmware, which a misplaced build ID makes unbootable.
const adviceOnBuildID = "Link with a build ID and push again. For firmware, read `symkeep findings ELF-NOID` first."

const adviceOnUnpushed = "Push its symbols. If it is a third-party file without symbols, push the file itself, because stack traces " +
	"need its unwind information, and then accept the gap."

// checkNotPushed checks a shipped program whose id no package of the version has. sameName are the pushed programs of its family that
// are not shipped themselves.
func (c *checker) checkNotPushed(g *program, sameName []*program) {
	at := slices.IndexFunc(sameName, func(o *program) bool {
		return o.platform == g.platform || o.main.kind == g.main.kind && o.arch == g.arch && o.main.name == g.main.name
	})
	x := gap{kind: api.GapOtherBuild, platform: g.platform, formerSystem: g.formerSystem}
	if at >= 0 {
		x.platform, x.formerSystem = sameName[at].platform, sameName[at].formerSystem
	}
	switch debug := c.linesOf(g); {
	case g.main.id == "" && slices.ContainsFunc(sameName, func(o *program) bool { return o.main.digest == g.main.digest && !o.replaced }):
		return // checkPrograms has reported it
	case g.exemption(c.Product) == catalog.NotExempt && slices.ContainsFunc(sameName, g.mayBeCopyOf):
		c.reportChangedCopy(g)
		return
	case g.isRuntime() && (at < 0 || sameName[at].isRuntime()), g.main.id == "" && (at < 0 || slices.ContainsFunc(sameName, func(o *program) bool { return o.main.id == "" })):
		if debug == nil {
			c.reportMissingLines(g)
		}
		return
	case debug == nil && at < 0 && c.isSystemLibrary(g):
		c.addNote(gap{kind: api.GapNoLines, platform: g.platform, text: "The shipped file is from the product " + catalog.SystemProduct + "."}, g.main.path)
		return
	case debug != nil:
		x.text = "The shipped file is from " + debug.from.Product + " " + debug.from.Version + "."
		row := c.rows[g.String()]
		isComponent := at < 0 && (debug.from.Product != c.Product || row != nil && row.Programs > 0)
		if c.version.leavesOut(debug.from.ID) {
			x.text = "The shipped file is from " + describeBuild(debug.from) + ", which does not count for the pinned release."
			isComponent = !c.shipment.replacesOwn[g.build()]
		}
		if isComponent {
			c.unchanged = append(c.unchanged, g)
			c.checkHidden(g)
			c.checkUnchangedImage(g, debug)
			c.addNote(x, g.main.path)
			return
		}
		x.next = remedy.Say("Ship the file that was built for this version, or push this file as part of the version.")
	case at >= 0:
		x.text, x.next = "The shipped file does not match the build that was pushed.", remedy.Say("Push the symbols for this build, or ship the build that was pushed.")
	case c.isBlocked(g):
		return
	default:
		x.kind, x.text, x.next = api.GapNotPushed, "No good package contains symbols for the shipped file.", remedy.Say(adviceOnUnpushed)
		x.old = true
		c.addGapUnlessUpstream(x, g.main.path, g.main.debugKeys())
		return
	}
	c.addGap(x, g.main.path)
	if !c.applyExemptions(x, g.main.path).ignored {
		c.rejected[g.build()] = true
	}
}
