package validate

import (
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// The .NET SDK copies a prebuilt native launcher, the apphost, next to every application assembly and renames it after the application.
// No build produces debug symbols for it, so the user cannot fix a finding about them.

// managedAssemblies returns the case-folded paths of the .NET assemblies in the package.
func (p *pkg) managedAssemblies() map[string]bool {
	paths := map[string]bool{}
	for _, s := range p.subjects {
		hasPortablePDB := slices.ContainsFunc(s.Refs, func(r Ref) bool { return r.Kind == RefPortablePDB })
		if hasPortablePDB && !s.ignored {
			paths[symid.Fold(s.Path)] = true
		}
	}
	return paths
}

// isDotnetLauncher reports whether s is the launcher for one of the assemblies. A launcher without its assembly does not count, because
// the package would then pass `--require lines` without containing any of the application's code.
func (s *subject) isDotnetLauncher(assemblies map[string]bool) bool {
	assembly := strings.TrimSuffix(symid.Fold(s.Path), ".exe") + ".dll"
	if !assemblies[assembly] {
		return false
	}
	if s.Kind == catalog.KindMachO { // this format does not record the name of the debug file
		return true
	}
	return slices.ContainsFunc(s.Refs, func(r Ref) bool { return r.Name == "apphost.pdb" || r.Name == "apphost.dbg" })
}

// excuseDotnetLauncher makes the warning about a launcher's missing debug file informational, unless the policy denies that code.
func (p *pkg) excuseDotnetLauncher(s *subject) {
	for i := range s.found {
		f := &s.found[i].Finding
		if f.Severity == catalog.Warning && reportsMissingLines(f.Code) && !p.denies(f.Code) {
			makeInfo(f, "this is normal for the .NET launcher")
		}
	}
}
