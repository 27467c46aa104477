package view

import (
	"testing"

	"symkeep/internal/catalog"
)

// TestScopedSourcesAreNoReplacement expects that sources pushed with a differently scoped token do not make a package dispensable,
// because lookups may skip them.
func TestScopedSourcesAreNoReplacement(t *testing.T) {
	sources := &sourceSet{paths: []catalog.SourceHash{1}}
	withSources := fileSummary{quality: hasSources}
	for _, tt := range []struct {
		doomedScope, keptScope string
		needed                 bool
	}{
		{"", "", false},
		{"app", "app", false},
		{"app", "", false},
		{"", "other", true},
		{"app", "other", true},
	} {
		groups := sourceProviders([]offer{
			{fileSummary: withSources, pkg: &tracedPackage{limit: tt.doomedScope, sources: sources, doomed: true}},
			{fileSummary: withSources, pkg: &tracedPackage{limit: tt.keptScope, sources: sources}},
		})
		if needed := len(groups) > 0; needed != tt.needed {
			t.Errorf("%+v: the package is needed: %t", tt, needed)
		}
	}
}

// TestSourcesOfOtherBinariesAreNotNeeded has a release that lacks a source file, and a nightly with the same library and one more path.
func TestSourcesOfOtherBinariesAreNotNeeded(t *testing.T) {
	const library, program = 0, 1
	lacking := func(file int, path string) catalog.MissingSourceSet {
		set := catalog.MissingSourceSet{}
		set.Add(file, path)
		return set.Encode().Decode()
	}
	withPaths := func(paths ...string) *sourceSet {
		set := &sourceSet{}
		for _, path := range paths {
			set.paths = append(set.paths, catalog.HashSource(path))
		}
		return set
	}
	for name, tt := range map[string]struct {
		missing catalog.MissingSourceSet
		needed  bool
	}{
		"the program lacks it":                {lacking(program, "/extra.c"), false},
		"the library lacks another file":      {lacking(library, "/vendor.c"), false},
		"the library lacks the nightly's one": {lacking(library, "/extra.c"), true},
		"the library lacks too many":          {catalog.MissingSourceSet{library: {}}, true},
		"an older package":                    {nil, true},
	} {
		file := fileSummary{no: library, quality: hasSources}
		groups := sourceProviders([]offer{
			{fileSummary: file, pkg: &tracedPackage{sources: withPaths("/util.c"), lacksSources: true, missingSources: tt.missing}},
			{fileSummary: file, pkg: &tracedPackage{sources: withPaths("/util.c", "/extra.c"), lacksSources: true, doomed: true}},
		})
		if needed := len(groups) > 0; needed != tt.needed {
			t.Errorf("%s: the nightly is needed: %t", name, needed)
		}
	}
}
