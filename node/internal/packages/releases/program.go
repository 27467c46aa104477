package releases

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/sys/numbering"
)

// A program is one build of a program or library for one platform. Its files may be in several packages.
type program struct {
	platform
	main     *part   // the image, or else a debug file
	parts    []*part // all with its id
	replaced bool    // a later package has another build under the same path

	remembered bool // made from a lasting gap, so it has no ids

	formerSystem  string // as in part
	hasOtherBuild bool   // it would be replaced if a CI system had identified a rerun
}

// join groups the files of packages into programs. The oldest package comes first.
func join(packages []*content) (programs []*program) {
	keyOf := buildKeyFunc(packages...)
	byBuild := map[buildKey][]*part{}
	hasImage := map[buildKey]bool{}
	var all []*part
	for _, c := range packages {
		for i := range c.parts {
			p := &c.parts[i]
			all = append(all, p)
			if p.id != "" {
				build := keyOf(p)
				byBuild[build] = append(byBuild[build], p)
				hasImage[build] = hasImage[build] || p.image
			}
		}
	}
	type programKey struct {
		build      buildKey
		arch, stem string
	}
	seen := map[programKey]bool{}
	for _, p := range slices.Backward(all) {
		key := programKey{build: keyOf(p), arch: p.arch}
		if p.kind == catalog.KindPE { // renamed launchers share their PDB
			key.stem = p.stem
		}
		switch {
		case p.id == "":
			programs = append(programs, newProgram(p, []*part{p}))
		case !seen[key] && p.image == hasImage[key.build]:
			seen[key] = true
			programs = append(programs, newProgram(p, byBuild[key.build]))
		}
	}
	markReplaced(programs)
	slices.Reverse(programs)
	return programs
}

func newProgram(main *part, parts []*part) *program {
	g := &program{platform: main.platform, main: main, parts: parts}
	for _, p := range parts {
		if g.system == "" || p.system != "" && p.system != windows && relatives[p.system] == nil {
			g.system, g.formerSystem = p.system, p.formerSystem
		}
		if p.image == main.image && p.kind != catalog.KindPE && p.arch == main.arch && p.from == main.from && len(p.name) < len(g.main.name) {
			g.main = p // app, and not app.unstripped
		}
	}
	return g
}

// markReplaced finds the builds of a job that ran again. The newest program comes first.
func markReplaced(programs []*program) {
	type place struct {
		platform
		path string
	}
	type repetition struct {
		by  *content
		run string
		place
	}
	later, laterRelatives, used := map[place][]*program{}, map[place][]*program{}, map[repetition]bool{}
	for _, g := range flawedFirst(programs) {
		at, from := place{g.platform, g.main.place()}, g.main.from
		mayRepeat := func(o *program) bool {
			c := o.main.from
			return c.ID > from.ID && c.sameVariant(from) && !c.otherJob(from) && !c.sameRun(from) && !used[repetition{c, from.run, at}]
		}
		replaces := func(o *program) bool {
			hidesGap := g.hasLinesGap() && o.main.digest != g.main.digest && g.needsRerun(o.main.from)
			return mayRepeat(o) && !hidesGap
		}
		candidates := later[at]
		if g.isVague() && len(laterRelatives[at]) > 0 {
			candidates = slices.Concat(candidates, laterRelatives[at])
		}
		i := slices.IndexFunc(candidates, replaces)
		g.replaced = i >= 0
		if g.replaced {
			if from.run != "" { // a push repeats only one job of a matrix
				used[repetition{candidates[i].main.from, from.run, at}] = true
			}
			continue
		}
		g.hasOtherBuild = slices.ContainsFunc(candidates, mayRepeat)
		later[at] = append(later[at], g)
		if g.formerSystem != "" {
			former := place{g.formerPlatform(), at.path}
			laterRelatives[former] = append(laterRelatives[former], g)
		}
	}
}

// hasLinesGap reports whether a program lacks line information that it needs, as far as its own files show.
func (g *program) hasLinesGap() bool {
	return g.debugPart() == nil && !g.main.excused && !g.isRuntime() && !g.needsNoLines()
}

// flawedFirst moves the programs without lines to the front of their run, because their job is the most likely to be repeated.
func flawedFirst(programs []*program) []*program {
	first, order := map[string]int{}, map[*program]int{}
	for i, g := range programs {
		run := g.main.from.run
		if _, ok := first[run]; !ok || run == "" {
			first[run] = i
		}
		if order[g] = 2 * first[run]; g.debugPart() != nil {
			order[g]++
		}
	}
	return slices.SortedStableFunc(slices.Values(programs), func(a, b *program) int { return order[a] - order[b] })
}

// needsNoLines reports whether the validation found no code in a program, as in a DLL with translations.
func (g *program) needsNoLines() bool {
	m := g.main
	switch {
	case m.noCode:
		return true
	case slices.ContainsFunc(g.parts, func(p *part) bool { return p.warned || p.lines }):
		return false
	case !m.image: // the common file of dwz has only declarations or strings
		return m.kind == catalog.KindELF && m.id != "" && (m.types || !m.names)
	case m.kind == catalog.KindELF:
		return !slices.ContainsFunc(g.parts, func(p *part) bool { return p.names || !p.image })
	case m.id == "" || strings.HasPrefix(m.id, withoutPDB): // with code, it would have the warning PE-NODEBUG-LINK or a symbol table
		return g.system == dotNET || g.system == windows && (!m.names || strings.HasSuffix(m.stem, ".resources"))
	}
	// The validation removes the warnings from the PDB of an image without code.
	return slices.ContainsFunc(g.parts, func(p *part) bool { return p.kind == catalog.KindPDB || p.kind == catalog.KindPortablePDB })
}

// debugPart returns the file of a program that has the most lines, or nil. Unlike checker.linesOf, it searches no other version.
func (g *program) debugPart() (best *part) {
	for _, p := range g.parts {
		if p.lines && (p.id != "" || g.remembered) && (best == nil || p.coverage.Lines > best.coverage.Lines) {
			best = p
		}
	}
	return best
}

func (g *program) hasBreakpad() bool {
	return slices.ContainsFunc(g.parts, func(p *part) bool { return p.kind == catalog.KindBreakpad })
}

// gap returns a gap of the program, for its name.
func (g *program) gap(kind api.GapKind) gap {
	return gap{kind: kind, platform: g.platform, formerSystem: g.formerSystem, folder: path.Dir(g.main.path)}
}

var numberInName = regexp.MustCompile(`(^|[-_.])[0-9a-f]{7,}\b|[-_.]?v?\d+([._]\d+)+|[-_.](v|cp|py|abi)?\d+\b`)

// family returns the name of a program without the parts that change between versions.
func (g *program) family() string { return family(g.main.stem, g.main.from.Version) }

func family(name, version string) string {
	version = strings.TrimPrefix(symid.Fold(version[strings.LastIndexAny(version, "@:/")+1:]), "v")
	if len(version) > 2 {
		name = strings.ReplaceAll(name, version, "0.0")
	}
	if n := numbering.Words(version); len(n) > 1 { // python312 of 3.12.1
		name = strings.TrimSuffix(strings.TrimSuffix(name, strings.Join(n, "")), n[0]+n[1])
	}
	return strings.TrimRight(numberInName.ReplaceAllString(name, ""), "-_.")
}

// pairPrograms pairs the programs of an older version with those of a newer one, each at most once. The most similar come first, so
// that the right one is left over if several have one name.
func pairPrograms(older, newer []*program) map[*program]*program {
	x := pairing{older, newer, map[*program]*program{}, map[*program]bool{}}
	exact := func(g *program) string { return "on " + g.String() } // not empty for an unknown platform
	for _, name := range []func(*program) string{
		func(g *program) string { return g.main.path + g.main.from.with },
		func(g *program) string { return g.main.path },
		func(g *program) string { // the name of an archive or folder may have the version
			_, inside := catalog.SplitArchive(g.main.path)
			return strings.ReplaceAll(inside, g.main.from.Version, "") + g.main.from.with
		},
		func(g *program) string { // lib/python3.12/
			_, inside := catalog.SplitArchive(g.main.path)
			return numberInName.ReplaceAllString(path.Dir(inside), "") + "/" + g.main.name
		},
		func(g *program) string { return g.main.name },
		func(g *program) string { return g.main.stem },
		func(g *program) string { return g.family() + path.Ext(g.main.name) }, // python313.dll, and not python.exe
		func(g *program) string { return g.family() },
	} {
		x.pairBy(name, exact, exact)
		x.pairBy(name, (*program).vagueName, (*program).formerName)
		x.pairBy(name, (*program).formerName, (*program).vagueName)
	}
	return x.pairs
}

// A pairing is the state of pairPrograms.
type pairing struct {
	older, newer []*program
	pairs        map[*program]*program
	taken        map[*program]bool // of newer
}

// pairBy pairs the remaining programs that have the same name and platform. It skips those for whose platform it gets "".
func (x pairing) pairBy(name, olderPlatform, newerPlatform func(*program) string) {
	isCandidate := func(g *program) bool { return x.pairs[g] == nil && olderPlatform(g) != "" }
	if len(x.pairs) == len(x.newer) || !slices.ContainsFunc(x.older, isCandidate) {
		return
	}
	free := map[[2]string][]*program{}
	for _, g := range x.newer {
		if on := newerPlatform(g); on != "" && !x.taken[g] {
			key := [2]string{on, name(g)}
			free[key] = append(free[key], g)
		}
	}
	for _, g := range x.older {
		if len(free) == 0 || !isCandidate(g) {
			continue
		}
		if key := [2]string{olderPlatform(g), name(g)}; len(free[key]) > 0 {
			x.pairs[g], x.taken[free[key][0]], free[key] = free[key][0], true, free[key][1:]
		}
	}
}
