package releases

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// checkShipped reports the shipped programs that are not the pushed builds.
func (c *checker) checkShipped(q api.ReleaseRequest) {
	if len(q.Shipped) == 0 {
		return
	}
	var readable []catalog.File
	for _, f := range q.Shipped {
		if i := slices.IndexFunc(f.Findings, isDamage); i >= 0 {
			c.gap(uncheckedGap(f.Findings[i]), f.Path)
		} else {
			readable = append(readable, f)
		}
	}
	byID, byFamily := map[string][]*program{}, map[string][]*program{}
	for _, g := range join(c.good) {
		byID[g.main.id], byFamily[g.family()] = append(byID[g.main.id], g), append(byFamily[g.family()], g)
	}
	delete(byID, "")
	for _, g := range newContent(catalog.Package{Version: q.Version}, readable).programs() {
		if g.needsNoLines() {
			continue
		}
		c.Shipped++
		if same := byID[g.main.id]; len(same) > 0 {
			c.checkPushed(g, same[0])
		} else {
			c.checkNotPushed(g, byFamily[g.family()])
		}
	}
	if c.Shipped == 0 && len(c.Gaps) == 0 {
		c.gap(gap{kind: api.GapUnchecked, text: "The paths have no program with code.", next: "Name the files that you will ship."}, "")
	}
}

var damageCodes = []string{"GEN-ZEROS", "GEN-LFS", "GEN-HTML", "GEN-UNKNOWN", "GEN-COMPRESSED", "GEN-CONTAINER", "MO-FAT"}

func isDamage(f catalog.Finding) bool {
	return f.Code == "GEN-EMPTY" || // in a folder, that is only a warning
		isError(f) && (slices.Contains(damageCodes, f.Code) || strings.HasSuffix(f.Code, "-TRUNC") || strings.HasSuffix(f.Code, "-HDR"))
}

// checkPushed checks a shipped program that has the id of a pushed one.
func (c *checker) checkPushed(g, pushed *program) {
	if pushed.replaced && !pushed.needsNoLines() && c.linesOf(pushed) == nil { // checkPrograms has excused it
		c.lacksLines(pushed)
	}
	c.checkHidden(g)
	if !g.main.image || g.main.key.Valid() != nil || g.main.kind == catalog.KindWasm || c.isServed(g.main.key) {
		return
	}
	x := gap{kind: api.GapNoImage, platform: pushed.platform, text: "The symbols were pushed, but not the shipped file itself."}
	if pushed.system != windows {
		c.note(x, g.main.path)
		return
	}
	x.next = "Push it, because debuggers need it to read a minidump."
	c.gap(x, g.main.path)
}

// checkNotPushed checks a shipped program whose id no package of the version has. namesakes are the pushed programs of its family.
func (c *checker) checkNotPushed(g *program, namesakes []*program) {
	at := slices.IndexFunc(namesakes, func(o *program) bool {
		return o.platform == g.platform || o.main.kind == g.main.kind && o.arch == g.arch && o.main.name == g.main.name
	})
	x := gap{kind: api.GapOtherBuild, platform: g.platform}
	if at >= 0 {
		x.platform = namesakes[at].platform
	}
	switch debug := c.linesOf(g); {
	case debug == nil && (g.main.id == "" || g.isRuntime()):
		c.lacksLines(g)
		return
	case debug != nil:
		x.text = "The shipped file is from " + debug.from.Product + " " + debug.from.Version + "."
		if row := c.rows[g.String()]; at < 0 && (debug.from.Product != c.Product || row != nil && row.Programs > 0) {
			c.unchanged = append(c.unchanged, g)
			c.checkHidden(g)
			c.note(x, g.main.path)
			return
		}
		x.next = "Ship the build of this version, or push this file with it."
	case at >= 0:
		x.text, x.next = "The shipped file is another build than the pushed one.", "Push the symbols of this build, or ship the pushed build."
	default:
		x.kind, x.text, x.next = api.GapNotPushed, "No good package has the symbols of the shipped file.", "Push them."+adviceOnVendors
	}
	c.gap(x, g.main.path)
}
