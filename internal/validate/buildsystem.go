package validate

import (
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/lazyre"
)

// A build directory also contains files that the build system creates or downloads for its own use. The user cannot fix them, so they
// cause neither errors nor warnings. The valid ones are still served, because some of them get shipped.

var buildSystemPath = lazyre.New(`(?:^|/)(?:` + strings.Join([]string{
	`_deps/[^/]+-(?:src|subbuild)/`, // CMake: sources and downloads of FetchContent
	`_CPack_Packages/`,              // CMake: the staging directory of CPack

	`build/[\w-]+[-/][0-9a-f]{16}/(?:build[-_]script[-_]|out/)`, // Cargo: build scripts and their output
	`deps/[\w-]+-[0-9a-f]{16}(?:$|\.)`,                          // Cargo: procedural macros, tests, and the originals of its hard links

	`\.?zig-cache/`,

	`obj/(?:[^/]+/)+(?:ref|refint)/[^/]+\.dll$`,            // .NET: reference assemblies
	`obj/(?:[^/]+/)+(?:apphost|singlefilehost)(?:\.exe)?$`, // .NET: the launcher before it is renamed
}, "|") + `)`)

// IsBuildSystemPath reports whether a path inside a package is one that a build system reserves for its own files. Paths are relative
// to the arguments of the push, so a file or directory that the user has named does not normally match.
func IsBuildSystemPath(path string) bool { return buildSystemPath().MatchString(path) }

// MarkBuildSystemFiles sets the BuildSystem field of the files of a package. If all symbol files have such paths, it marks none, because
// they are then what the user meant to push. It also marks system files and the result of BundledDependencies.
func MarkBuildSystemFiles(files []File) {
	hasProduct := slices.ContainsFunc(files, func(f File) bool { return f.Source == "" && !IsBuildSystemPath(f.Path) })
	paths := make([]string, len(files))
	for i, f := range files {
		paths[i] = f.Path
	}
	bundled := BundledDependencies(paths)
	for i, f := range files {
		isIncidental := hasProduct && (IsBuildSystemPath(f.Path) || bundled[f.Path])
		files[i].BuildSystem = f.Source == "" && (isIncidental || catalog.IsSystemFile(f.Path))
	}
}

// ignoreInvalidBuildSystemFiles excludes the build system files that have errors or no ID. It runs before the other package checks, so
// that no binary relies on a debug file that will not be served.
func ignoreInvalidBuildSystemFiles(p *pkg) error {
	isFatal := func(l located) bool {
		return l.Severity == catalog.Error && !slices.Contains(p.policy.Allow, l.Code)
	}
	for _, s := range p.subjects {
		if s.BuildSystem && (s.unserved() || slices.ContainsFunc(s.found, isFatal)) {
			s.ignored = true
		}
	}
	return nil
}

// excuseBuildSystemFiles makes the findings about build system files informational, whatever the policy says. The exception is
// CodePrivate, because even a file that is not served can be downloaded with its package.
func (p *pkg) excuseBuildSystemFiles() {
	for _, s := range p.subjects {
		if !s.BuildSystem {
			continue
		}
		if s.hasError("GEN-CONFLICT") {
			s.ignored = true
		}
		if s.isBundledDependency() {
			s.excuseBundledDependency()
			continue
		}
		reason := catalog.ReasonBuildSystem
		switch {
		case catalog.IsSystemFile(s.Path):
			reason = catalog.ReasonSystem
		case s.ignored:
			reason = catalog.ReasonScratchFile
		}
		for i := range s.found {
			if f := &s.found[i].Finding; f.Code == CodePrivate {
				p.policy.Weigh(f)
			} else {
				makeInfo(f, reason)
			}
		}
	}
}
