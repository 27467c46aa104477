package webui

import (
	"cmp"
	"math"
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// A releaseView is the content of the page of a version.
type releaseView struct {
	api.Release
	Previous, Ignore        string // fields of the form
	Command                 string // that does the same check
	Problems, Minor         []gapView
	MoreProblems, MoreMinor int    // entries that are not shown
	Count, Mixed            string // of gaps and of commits

	TakenOut []catalog.PackageID // of the pinned release, by unpinning them

	MayPush     bool
	MayAccept   bool        // the visitor may accept gaps and withdraw acceptances
	AcceptAll   *acceptForm // nil if it would only repeat the form of one gap
	Acceptances []acceptanceView

	checksums     []string   // of all accept forms
	refusedAccept url.Values // the input of the one that was refused
}

// WithLines returns a text such as "2 of 5" if some programs lack lines, or else "".
func (v releaseView) WithLines() string {
	lines, all := 0, 0
	for _, p := range v.Platforms {
		lines, all = lines+p.Lines, all+p.Programs
	}
	if lines == all {
		return ""
	}
	return render.OutOf(lines, all)
}

// GapMark returns the color for the gaps of the version.
func (v releaseView) GapMark() string { return gapMark(v.Attention) }

// NoteCount describes the notes, such as "2 accepted gaps and 1 note".
func (v releaseView) NoteCount() string {
	accepted := 0
	for _, note := range v.Notes {
		if note.Accepted != "" {
			accepted++
		}
	}
	var parts []string
	if accepted > 0 {
		parts = append(parts, render.Count(accepted, "accepted gap"))
	}
	if others := len(v.Notes) - accepted; others > 0 {
		parts = append(parts, render.Count(others, "note"))
	}
	return strings.Join(parts, " and ")
}

// IsDeleted reports whether a compared version is deleted, so that it may have no page.
func (v releaseView) IsDeleted(version string) bool {
	return slices.Contains(v.ComparedDeleted, version)
}

// A gapView is a gap with the first of its files.
type gapView struct {
	render.GapEntry
	Accept *acceptForm // if it is nil, the action of the gap is to open its package
	Name   string      // of its kind
	More   int         // files that are not listed
	Mark   string      // its color; empty for a note
}

// IsFailure reports whether the gap is a failed push.
func (g gapView) IsFailure() bool { return g.Kind == api.GapFailed }

// Bounds of the page of a version.
const maxGapCards, maxGapFiles = 100, 30

// releaseRequest reads the check that a page shows. A page never waits for a download from an upstream.
func releaseRequest(r request) api.ReleaseRequest {
	q := api.ReleaseRequest{Product: r.FormValue("product"), Version: r.FormValue("version"), Previous: r.param("previous"), NoFetch: true}
	for pattern := range strings.SplitSeq(r.param("ignore"), ",") {
		if pattern = strings.TrimSpace(pattern); pattern != "" {
			q.Ignore = append(q.Ignore, pattern)
		}
	}
	return q
}

func (u *UI) release(r request) (*Page, error) {
	q := releaseRequest(r)
	v := &releaseView{Previous: q.Previous, Ignore: r.param("ignore"), MayPush: r.mayChange(q.Product)}
	v.refusedAccept = refusedAcceptForm(r)
	v.MayAccept = r.who.Grant().MayDestroy(q.Product)
	v.Product, v.Version = q.Product, q.Version
	p := &Page{Title: q.Product + " " + q.Version, Template: "release", Content: v}
	q.AllPackages = r.rowsNeeded("packages", pageRows, math.MaxInt) > pageRows
	checked, err := u.api.CheckRelease(r.Context(), q)
	if err != nil {
		return p, err
	}
	stored, err := u.api.Acceptances(r.Context(), q.Product)
	if err != nil {
		return p, err
	}
	v.Release, v.Command, v.Count, v.Mixed = checked, checkCommand(q), render.GapCount(checked), render.Commits(checked)
	v.TakenOut = u.takenOut(r, checked)
	v.Problems, v.MoreProblems = v.gapViews(checked.Gaps)
	v.Minor, v.MoreMinor = v.gapViews(checked.Notes)
	v.Acceptances = acceptanceViews(stored.Acceptances, checked.Gaps)
	if v.needsAcceptAll() {
		v.AcceptAll = v.acceptForm(checked.Gaps)
	}
	packages, err := versionPackages(r, checked)
	p.Tables = []*Table{platformTable(checked), packages, gapTable(r, checked)}
	return p, err
}

// versionPackages lists packages without the product and the version. The platform links to the package.
func versionPackages(r request, checked api.Release) (*Table, error) {
	t := newPackageTable("packages", "Packages")
	packages, err := pageOf(r, t, checked.Packages, pageRows, max(checked.TotalPackages, len(checked.Packages)))
	t.addPackages(packages)
	if r.exporting() {
		return t, err
	}
	t.ExportOnly = []string{"Product", "Version", "Files", "Errors", "Package", "Pin"} // there is room for the commit and the pusher here
	for _, row := range t.Rows {
		row[2] = text(cmp.Or(row[2].Text, "unknown")).withLink(row[0].Link)
	}
	return t, err
}

// gapTable lists each gap and note for an export, because the page only has cards for the first ones.
func gapTable(r request, checked api.Release) *Table {
	t := &Table{ID: "gaps", Caption: "Gaps and notes", Columns: []string{"Type", "Kind", "Platform", "Files", "Text", "What to do", "Package"}}
	t.HasExportRows = len(checked.Gaps)+len(checked.Notes) > 0
	if !r.exports(t.ID) {
		return t
	}
	for i, g := range slices.Concat(checked.Gaps, checked.Notes) {
		kind := "gap"
		if i >= len(checked.Gaps) {
			kind = "note"
		}
		t.Rows = append(t.Rows, []Cell{text(kind), text(string(g.Kind)), text(g.Platform), text(strings.Join(g.Files, ", ")), text(g.Text), text(g.Next), text(string(g.Package))})
	}
	return t
}

// gapViews returns the first entries, and the number of the others.
func (v *releaseView) gapViews(gaps []api.ReleaseGap) (views []gapView, more int) {
	entries := render.GapEntries(gaps)
	for _, e := range entries[:min(len(entries), maxGapCards)] {
		g := gapView{GapEntry: e, Name: render.GapName(e.Kind), More: max(0, len(e.Files)-maxGapFiles)}
		if e.Next != "" {
			g.Mark = v.GapMark()
		}
		isRestorable := e.Kind == api.GapDeleted && e.Package != ""
		if e.Next != "" && !isRestorable {
			g.Accept = v.acceptForm(e.Gaps)
		}
		g.Files, g.New = e.Files[:len(e.Files)-g.More], e.New && len(v.Compared) > 0
		views = append(views, g)
	}
	return views, len(entries) - len(views)
}

// needsAcceptAll reports whether there are several gaps to accept, or one whose card has another action.
func (v *releaseView) needsAcceptAll() bool {
	acceptable := slices.DeleteFunc(slices.Clone(v.Problems), func(g gapView) bool { return !g.Acceptable() })
	return v.MoreProblems > 0 || len(acceptable) > 1 || len(acceptable) == 1 && acceptable[0].Accept == nil
}

func platformTable(r api.Release) *Table {
	t := &Table{ID: "platforms", Caption: "Platforms", Untitled: true, Empty: "The platform could not be determined from any of the files.",
		Columns: []string{"Platform", "State", "Programs", "Before", "Lines", "Sources"}}
	for _, p := range r.Platforms {
		state := Cell{Text: render.PlatformState(p), Mark: "quiet"}
		var before, lines, sources Cell
		if p.Programs > 0 {
			state.Mark, lines, sources = "good", number(p.Lines), number(p.Sources)
			lines.Text, sources.Text = render.OutOf(p.Lines, p.Programs), render.OutOf(p.Sources, p.Programs)
		}
		if len(p.Gaps) > 0 {
			state.Mark = gapMark(r.Attention)
		}
		if len(r.Compared) > 0 {
			before = number(p.Expected)
		}
		t.Rows = append(t.Rows, []Cell{text(p.Platform), state, number(p.Programs), before, lines, sources})
	}
	return t
}

func checkCommand(q api.ReleaseRequest) string {
	args := []string{q.Product, q.Version}
	if q.Previous != "" {
		args = append(args, "--previous", q.Previous)
	}
	for _, pattern := range q.Ignore {
		args = append(args, "--ignore", pattern)
	}
	return "symkeep release check " + render.CommandLine(args...)
}
