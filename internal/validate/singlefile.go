package validate

import (
	"path"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate/runtimes"
)

// A single-file .NET application contains its own assembly and its dependencies. Many of those come from third parties, and the user
// cannot leave them out of the bundle. So they are treated like build system files: valid ones are served, and none fails the package.

// BundledDependencies returns those paths of a package that are inside a bundle, except for the application's own assembly and its PDB.
// A bundle is recognized as a file whose path is also a directory.
func BundledDependencies(paths []string) map[string]bool {
	isFile := make(map[string]bool, len(paths))
	for _, file := range paths {
		isFile[file] = true
	}
	dependencies := map[string]bool{}
	for _, file := range paths {
		bundle := outermostFile(file, isFile)
		if bundle == "" {
			continue
		}
		folded := symid.Fold(file)
		_, application := runtimes.LaunchedAssemblies(bundle)
		isApplication := folded == application || strings.HasPrefix(folded, application+"/")
		isEmbeddedPDB := path.Dir(file) == bundle && path.Ext(folded) == ".pdb" // of an assembly outside any bundle
		if !isApplication && !isEmbeddedPDB {
			dependencies[file] = true
		}
	}
	return dependencies
}

// outermostFile returns the first directory in a path that is a file, or "".
func outermostFile(file string, isFile map[string]bool) string {
	for i := range len(file) {
		if file[i] == '/' && isFile[file[:i]] {
			return file[:i]
		}
	}
	return ""
}

func (s *subject) isBundledDependency() bool {
	return s.BuildSystem && !IsBuildSystemPath(s.Path) && !catalog.IsSystemFile(s.Path)
}

// excuseBundledDependency lowers the severity of all findings about s, whatever the policy says.
func (s *subject) excuseBundledDependency() {
	s.ignored = s.ignored || s.hasFound(CodePrivate)
	reason := catalog.ReasonBundled
	if s.ignored {
		reason = catalog.ReasonBundledUnused
	}
	for i := range s.found {
		switch f := &s.found[i].Finding; {
		case f.Code == "PE-PDB-MISMATCH" || f.Code == CodePrivate: // the user may want to fix these
			f.Severity, f.Policy = catalog.Warning, ""
		case f.Severity != catalog.Info:
			makeInfo(f, reason)
		}
	}
}
