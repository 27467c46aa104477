package explain

import (
	"errors"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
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

// addOccurrences says which packages contain the files of an answer, and may add the files of the releases to it.
func (f *finder) addOccurrences(q *question, query api.FindQuery) error {
	hasSameCode := q.out.Code != nil && !q.out.Code.Pushed.IsZero()
	text := q.out.Query
	switch {
	case len(q.out.Found) == 0 && hasSameCode: // renaming or stripping has changed the key
		text = q.out.Code.Pushed.String()
	case len(q.out.Found) == 0:
		return nil
	case slices.ContainsFunc(q.keys, func(k symid.Key) bool { return k.Kind == symid.KindSource }):
		text = q.out.Found[0].Digest.String()
	}
	match, err := f.fsm.MatchFiles(text)
	if err != nil {
		return err
	}
	if query.Brief {
		q.out.In, err = countOccurrences(f.fsm, match, text)
		return err
	}
	if q.out.In, err = Occurrences(f.fsm, match, text); q.out.In == nil || len(q.out.Found) == 0 || !f.withReleaseFiles {
		return err
	}
	for _, release := range q.out.In.Releases {
		if slices.ContainsFunc(q.out.Found, func(file api.FoundFile) bool { return file.Candidate.Package == release.Package }) {
			continue
		}
		switch file, _, err := f.matchedFile(match, release.Package); {
		case err == nil:
			q.out.Found = append(q.out.Found, file)
		case !errors.Is(err, catalog.ErrNotFound): // otherwise it was removed since the lookup
			return err
		}
	}
	return nil
}

// matchedFile is foundFile for the matching file of a package.
func (f *finder) matchedFile(match *view.FileMatch, id catalog.PackageID) (api.FoundFile, api.Answer, error) {
	file, err := f.fsm.MatchIn(match, id)
	if err != nil {
		return api.FoundFile{}, "", err
	}
	var key symid.Key
	if file.Key != "" {
		if key, err = symid.ParseIndexKey(file.Key); err != nil {
			return api.FoundFile{}, "", err
		}
	}
	return f.foundFile(key, file.Candidate)
}
