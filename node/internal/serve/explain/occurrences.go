package explain

import (
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm/view"
)

// maxReleaseReads bounds the pages that one search for releases reads. It is reached only if many builds have a tag that pins nothing.
const maxReleaseReads = 40

// Occurrences says which good packages contain a file, or returns nil if none does. text is what view.Views.MatchFiles turns into match.
func Occurrences(views view.Views, match *view.FileMatch, text string) (*api.Occurrences, error) {
	in, err := countOccurrences(views, match, text)
	if in == nil {
		return nil, err
	}
	filter := view.PackageFilter{Contains: match, State: catalog.StateGood, Pinned: true}
	var pinned []catalog.Package
	var next catalog.PackageID
	for range maxReleaseReads {
		var page []catalog.Package
		page, next, err = views.Packages(filter, next, api.MaxListedReleases+1)
		if err != nil {
			return nil, err
		}
		pinned = append(pinned, page...)
		if next == "" || len(pinned) > api.MaxListedReleases {
			break
		}
	}
	for _, p := range pinned[:min(len(pinned), api.MaxListedReleases)] {
		in.Releases = append(in.Releases, api.PackageName{Package: p.ID, Product: p.Product, Version: p.Version})
	}
	in.MoreReleases = next != "" || len(pinned) > len(in.Releases)
	in.OtherBuilds = max(0, in.OtherBuilds-len(in.Releases)) // a push may have finished since the count
	return in, nil
}

// countOccurrences is Occurrences without the search for releases.
func countOccurrences(views view.Views, match *view.FileMatch, text string) (*api.Occurrences, error) {
	count, err := views.CountContaining(match, catalog.StateGood)
	if err != nil || count == 0 {
		return nil, err
	}
	return &api.Occurrences{Releases: []api.PackageName{}, MoreReleases: true, OtherBuilds: count, Contains: text}, nil
}
