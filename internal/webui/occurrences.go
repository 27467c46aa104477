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
