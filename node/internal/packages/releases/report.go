package releases

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

// A gap is an api.ReleaseGap without its files.
type gap struct {
	kind            api.GapKind
	platform        platform
	pkg             catalog.PackageID
	text            string
	next            remedy.Remedy
	ignored         bool
	accepted, after string // as in api.ReleaseGap
	old             bool   // the previous version has the gap too, or may have it
	awaited         bool   // as in api.ReleaseGap
	folder          string // of the file, if only its name is reported
	inside          string // as api.ReleaseGap.Folder
	formerSystem    string // as in part
}

// A report collects the gaps of a version, and joins the files with the same gap.
type report struct {
	api.Release
	rows        map[string]*api.ReleasePlatform
	position    map[gap]int // in Gaps or Notes
	patterns    map[string]pattern
	accepted    acceptanceIndex
	names       map[string]bool // of programs, folded like patterns
	present     map[string]bool // PLATFORM/NAME and PLATFORM/PATH of the programs of this version
	unconfirmed []*unconfirmedGap
	blocked     map[string][]*program // in packages that are gaps, by family

	assignment assignment
	assigned   map[gapQuery]*catalog.Acceptance // results of scopedAcceptanceOf
	onGap      func(g gap, file string)         // if set, it is called for every gap, even an ignored one
}

func newReport(q api.ReleaseRequest, a acceptanceIndex) *report {
	r := &report{rows: map[string]*api.ReleasePlatform{}, position: map[gap]int{}, patterns: map[string]pattern{}, accepted: a, names: map[string]bool{}}
	r.assigned = map[gapQuery]*catalog.Acceptance{}
	r.beginAssignment(nil)
	r.present = map[string]bool{}
	r.blocked = map[string][]*program{}
	r.Release = api.Release{Product: q.Product, Version: q.Version, Platforms: []api.ReleasePlatform{}, Gaps: []api.ReleaseGap{}, Notes: []api.ReleaseGap{}}
	r.ignore(q.Ignore)
	return r
}

func (r *report) ignore(patterns []string) {
	for _, text := range patterns {
		if p := newPattern(text); strings.Trim(p.text, "*/") != "" && len(r.patterns) < 2*api.MaxIgnored {
			r.patterns[p.text] = p
		}
	}
}

// applyExemptions returns g, marked as ignored if an acceptance or an ignore pattern covers the file.
func (r *report) applyExemptions(g gap, file string) gap {
	if a := r.acceptanceOf(g, file); a != nil {
		g.ignored, g.accepted = true, render.Acceptance(*a)
	} else if len(r.patterns) > 0 {
		s := newGapFile(g, file)
		for _, p := range r.patterns {
			g.ignored = g.ignored || p.matches(s, r.names)
		}
	}
	return g
}

func (r *report) row(p platform) *api.ReleasePlatform {
	name := p.String()
	if r.rows[name] == nil {
		r.rows[name] = &api.ReleasePlatform{Platform: name, Gaps: []api.GapKind{}}
	}
	return r.rows[name]
}

// addGap reports a gap in a file, or a note if the gap is accepted or ignored. file may be empty.
func (r *report) addGap(g gap, file string) {
	if r.onGap != nil {
		r.onGap(g, file)
	}
	g = r.applyExemptions(g, file)
	if g.ignored {
		r.addNote(g, file)
		return
	}
	if partial := r.acceptedOnlyInBaseline(g, file); partial != nil {
		g.old = false
		g.text += " This gap was accepted for " + partial.Version + ", but that doesn't cover this release."
	} else if ended := r.endedAcceptance(g, file); ended != nil {
		g.text += " The waiver from " + ended.Version + " has ended, because the gap was fixed in " + g.after + "."
	}
	r.Gaps = r.appendFile(r.Gaps, g, file)
	if row := r.row(g.platform); !slices.Contains(row.Gaps, g.kind) {
		row.Gaps = append(row.Gaps, g.kind)
	}
}

// addPackageGap reports a gap for each program of a package, or once without a file if it has no programs.
func (r *report) addPackageGap(g gap, programs []*program) {
	programs = slices.DeleteFunc(slices.Clone(programs), (*program).isSystemFile)
	if len(programs) == 0 {
		r.addGap(g, "")
	}
	for _, p := range programs {
		g.formerSystem = p.formerSystem
		g.platform, g.folder = p.platform, path.Dir(p.main.path)
		r.addGap(g, p.main.name)
		if !r.applyExemptions(g, p.main.name).ignored {
			r.blocked[p.family()] = append(r.blocked[p.family()], p)
		}
	}
}

// isBlocked reports whether a program is in a package that is already a gap, such as a failed push. It must not also be reported as not
// pushed, because a waiver for that gap would outlast the failure.
func (r *report) isBlocked(g *program) bool {
	return slices.ContainsFunc(r.blocked[g.family()], func(b *program) bool { return b.mayBeOn(g) || g.mayBeVagueFormOf(b) })
}

// addNote reports something that does not fail the check. Unlike a gap, a note has no advice.
func (r *report) addNote(g gap, file string) {
	g.next, g.old = remedy.Remedy{}, true
	r.Notes = r.appendFile(r.Notes, g, file)
}

func (r *report) appendFile(list []api.ReleaseGap, g gap, file string) []api.ReleaseGap {
	fullPath := path.Join(g.folder, file)
	awaited := g.awaited && !g.next.IsZero()
	g.folder, g.formerSystem, g.awaited = "", "", false
	at, ok := r.position[g]
	if !ok {
		at, r.position[g] = len(list), len(list)
		list = append(list, api.ReleaseGap{Kind: g.kind, Platform: g.platform.String(), Package: g.pkg, Text: g.text, Next: g.next.Text, Advice: g.next,
			Ignored: g.ignored, New: !g.old && g.kind != api.GapUnchecked, After: g.after, Accepted: g.accepted, Folder: g.inside, Awaited: true})
	}
	list[at].Awaited = list[at].Awaited && awaited
	if file != "" {
		list[at].Files = append(list[at].Files, file)
	}
	if file != "" && !g.next.IsZero() && g.kind.Acceptable() {
		list[at].Paths = append(list[at].Paths, fullPath)
	}
	return list
}

func (r *report) finish() api.Release {
	byName := func(a, b string) int { return cmp.Compare(strings.ToLower(a), strings.ToLower(b)) }
	age := map[bool]int{true: 0, false: 1}
	delete(r.rows, "")
	for _, name := range slices.SortedFunc(maps.Keys(r.rows), byName) {
		r.Platforms = append(r.Platforms, *r.rows[name])
	}
	for _, list := range [][]api.ReleaseGap{r.Gaps, r.Notes} {
		slices.SortStableFunc(list, func(a, b api.ReleaseGap) int { return cmp.Or(age[a.New]-age[b.New], byName(a.Platform, b.Platform)) })
		for i := range list {
			slices.Sort(list[i].Files)
			list[i].Files = slices.Compact(list[i].Files)
			slices.Sort(list[i].Paths)
			list[i].Paths = slices.Compact(list[i].Paths)
		}
	}
	r.addAmbiguousPaths()
	return r.Release
}

// addAmbiguousPaths adds paths to the text of a gap if an accepted file has the same name. The gap would look accepted otherwise.
func (r *report) addAmbiguousPaths() {
	accepted := map[[2]string]bool{}
	for query, a := range r.assigned {
		if a != nil {
			accepted[[2]string{query.platform, path.Base(query.text)}] = true
		}
	}
	for i, g := range r.Gaps {
		var paths []string
		for _, file := range g.Paths {
			if accepted[[2]string{g.Platform, path.Base(file)}] {
				paths = append(paths, file)
			}
		}
		if len(paths) > 0 {
			r.Gaps[i].Text += " This gap is not accepted for " + render.FirstOf(paths, 3) + "."
		}
	}
}
