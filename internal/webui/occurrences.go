package webui

import (
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// cellReleases is the number of releases that one cell of a table links to.
const cellReleases = 10

// containingPath returns the address of the list of all good packages with a file.
func containingPath(in *api.Occurrences) string {
	return packagesWith(url.Values{"contains": {in.Contains}, "state": {string(catalog.StateGood)}})
}

// releaseLinks returns links to the first releases with a file, and then one to all of them if there are more.
func releaseLinks(in *api.Occurrences, limit int) (links []Link) {
	releases := render.DistinctVersions(in.Releases)
	for _, p := range releases[:min(len(releases), limit)] {
		links = append(links, Link{p.Product + " " + p.Version, packagePath(p.Package)})
	}
	if len(releases) > limit || in.MoreReleases {
		links = append(links, Link{"all releases", containingPath(in) + "&pinned=true"})
	}
	return links
}

// occurrenceCells returns the releases with the file of a build, and the other packages with it. The page counts those, and an export
// names them all.
func (u *UI) occurrenceCells(r request, b api.ModuleBuild) (releases, others Cell, err error) {
	switch {
	case b.In == nil:
		return releases, others, nil
	case r.exporting():
		return u.exportOccurrences(r, b)
	}
	releases.Links = releaseLinks(b.In, cellReleases)
	if count := b.In.Builds() - 1; count > 0 {
		others = text(render.Count(count, "other package")).withLink(containingPath(b.In))
	}
	return releases, others, nil
}

func (u *UI) exportOccurrences(r request, b api.ModuleBuild) (releases, others Cell, err error) {
	packages, err := u.packagesContaining(r, b.In)
	var pinned, rest []string
	for _, p := range slices.Backward(packages) {
		name := p.Product + " " + p.Version
		if p.Pin != "" {
			pinned = append(pinned, name)
		}
		if p.ID != b.Package {
			rest = append(rest, name)
		}
	}
	return text(strings.Join(slices.Compact(pinned), ", ")), text(strings.Join(rest, ", ")), err
}

// packagesContaining returns all good packages with a file, newest first.
func (u *UI) packagesContaining(r request, in *api.Occurrences) (all []catalog.Package, err error) {
	q := api.PackagesQuery{Contains: in.Contains, State: catalog.StateGood, Limit: exportRows}
	for {
		page, err := u.api.Packages(r.Context(), q)
		all, q.Before = append(all, page.Packages...), catalog.PackageID(page.Next)
		if err != nil || page.Next == "" {
			return all, err
		}
	}
}

// An occurrencesView says which releases contain the file that the visitor has looked up.
type occurrencesView struct {
	Releases    []Link
	OtherBuilds string // empty if there are none
	All         string // address of the list of all packages with the file

	contains string // as in api.Occurrences
}

func newOccurrencesView(in *api.Occurrences) *occurrencesView {
	if in == nil {
		return nil
	}
	v := &occurrencesView{Releases: releaseLinks(in, api.MaxListedReleases), All: containingPath(in), contains: in.Contains}
	if in.OtherBuilds > 0 {
		v.OtherBuilds = render.OtherBuilds(in)
	}
	return v
}

// unlistedPackages counts the packages with a key that are not good. An answer has the files of only some of them.
type unlistedPackages struct {
	Listed, Total int
	All           string // address of the list of all packages with the key
}

// findUnlisted returns nil if an answer has all packages that are not good. Another table lists the good ones.
func (u *UI) findUnlisted(r request, a api.FindResponse) *unlistedPackages {
	if len(a.Found) < 2 {
		return nil
	}
	page, err := u.api.Packages(r.Context(), api.PackagesQuery{Contains: a.Query, Limit: 1, Count: true})
	if err != nil || page.Total == nil { // packages cannot be listed by the key of a source file
		return nil
	}
	listed := map[catalog.PackageID]bool{}
	for _, f := range a.Found {
		if f.Candidate.State != catalog.StateGood {
			listed[f.Candidate.Package] = true
		}
	}
	total := *page.Total
	if a.In != nil {
		total -= a.In.Builds()
	}
	if total <= len(listed) {
		return nil
	}
	return &unlistedPackages{Listed: len(listed), Total: total, All: packagesWith(url.Values{"contains": {a.Query}})}
}

// describeFile adds the releases and the comparison of the code if a report is about one file.
func (r *findResult) describeFile(rep api.FileReport) {
	for _, k := range rep.Keys {
		if !render.HasComparison(k.FindResponse) {
			continue
		}
		if r.Code == nil || r.CodeMark() == "good" || k.Code.Match == api.CodeDifferent { // the worst part of a universal binary counts
			r.Code, r.In = k.Code, newOccurrencesView(k.In)
		}
	}
	isElsewhere := func(k api.KeyAnswer) bool { return !render.SameOccurrences(k.In, rep.Keys[0].In) }
	if r.In == nil && len(rep.Keys) > 0 && !slices.ContainsFunc(rep.Keys, isElsewhere) {
		r.In = newOccurrencesView(rep.Keys[0].In)
	}
	if r.Code != nil && r.Code.Match == api.CodeDifferent && r.Mark == "good" {
		r.Mark, r.What, r.Next = "warn", "This server has symbols for this ID.", "They may not describe the changed code."
	}
}

var codeMarks = map[api.CodeMatch]string{api.CodeIdentical: "good", api.CodeSame: "good", api.CodeUnknown: "warn", api.CodeDifferent: "bad"}

// CodeMark returns the color for the comparison of the code.
func (r findResult) CodeMark() string { return codeMarks[r.Code.Match] }

// addContaining adds the table of all good packages with the file of a result.
func (u *UI) addContaining(r request, v *findView, p *Page) error {
	if v.Result == nil || v.Result.In == nil {
		return nil
	}
	t := newPackageTable("packages", "Packages with this file")
	p.Tables = append(p.Tables, t)
	_, err := u.listPackages(r, t, api.PackagesQuery{Contains: v.Result.In.contains, State: catalog.StateGood, Limit: searchRows})
	return err
}
