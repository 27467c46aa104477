package packages

import (
	"fmt"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/raftfsm/view"
)

// pinNotes warns about a push that is not pinned although its tag or version suggests it, and about a release that keeps growing.
func (s *Service) pinNotes(p catalog.Package) ([]string, error) {
	settings := s.fsm.Settings()
	pins := s.fsm.Pins(settings)
	release, err := pins.Release(p)
	if err != nil {
		return nil, err
	}
	exclusion := release.ExclusionOf(p)
	if exclusion == catalog.NotExcluded {
		notes, err := s.sizeWarning(p, pins)
		if !release.IsOwnBuild(p) {
			notes = append(notes, fmt.Sprintf("this package is kept with the pinned release %s %s, but does not count for its status, because %s",
				p.Product, p.Version, s.describeOtherCommit(p)))
		}
		return notes, err
	}
	if settings.PinOf(p) != "" || p.Unpinned {
		return nil, nil
	}
	var notes []string
	pinVersion := "symkeep package pin " + render.CommandLine(p.Product, p.Version)
	if tag := p.Labels[catalog.LabelTag]; tag != "" {
		notes = append(notes, fmt.Sprintf("the tag %s does not pin this package, because %s; if this is a release, pin it with `%s`",
			tag, whyTagDoesNotPin(settings, tag), pinVersion))
	}
	excluded := fmt.Sprintf("this package is not part of the pinned release %s %s, because ", p.Product, p.Version)
	switch exclusion {
	case catalog.ExcludedPullRequest:
		notes = append(notes, excluded+"it was built for a pull request; to add it, push it again with `--label pr=` and the release's commit")
	case catalog.ExcludedOtherCommit:
		notes = append(notes, excluded+s.describeOtherCommit(p))
	}
	return notes, nil
}

func (s *Service) describeOtherCommit(p catalog.Package) string {
	return fmt.Sprintf("its commit %.10s differs; to add it, run `%s`", p.Commit(), render.PinCommitCommand(p))
}

func whyTagDoesNotPin(settings catalog.Settings, tag string) string {
	if settings.ExcludesTag(tag) {
		return "this cluster excludes it"
	}
	patterns := strings.Join(settings.PinPatterns(), " or ")
	if patterns == "" {
		return "this cluster pins no tags"
	}
	return "it does not match " + patterns
}

// sizeWarning returns a warning if the release of a package has more than catalog.LargeRelease packages.
func (s *Service) sizeWarning(p catalog.Package, pins *view.Pins) ([]string, error) {
	all, err := s.fsm.PackagesOfVersion(p.Product, catalog.VersionKey(p.Product, p.Version))
	if err != nil || len(all) <= catalog.LargeRelease {
		return nil, err
	}
	size := 0
	for _, other := range all {
		exclusion, err := pins.Exclusion(other)
		if err != nil {
			return nil, err
		}
		if exclusion == catalog.NotExcluded {
			size++
		}
	}
	if size <= catalog.LargeRelease {
		return nil, nil
	}
	return []string{render.LargeRelease(p.Product, p.Version, size)}, nil
}
