package validate

import (
	"path"
	"slices"
	"strconv"

	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
	"symkeep/internal/symid"
	"symkeep/internal/validate/runtimes"
)

// The .NET SDK copies a prebuilt native launcher, the apphost, next to every application assembly and renames it after the application.
// No build produces debug symbols for it, so the user cannot fix a finding about them.

// isAboutLauncher reports whether a finding about missing debug information shows that its file is the .NET launcher.
func isAboutLauncher(f catalog.Finding) bool {
	return runtimes.IsLauncherDebugFile(f.DebugFile()) || f.Reason() == catalog.ReasonLauncher
}

// MayBeLauncher reports whether a file is a binary that is not named like a library or a debug file.
func MayBeLauncher(file string, id Identity) bool {
	hasOtherName := slices.Contains([]string{".dll", ".so", ".dylib", ".debug", ".dbg", ".dwo", ".dwp"}, path.Ext(file))
	return id.Class == ClassSymbol && isBinary(id.Kind) && !hasOtherName
}

func isBinary(kind catalog.FileKind) bool {
	return kind == catalog.KindPE || kind == catalog.KindELF || kind == catalog.KindMachO
}

// NamesLauncherDebugFile reports whether a file refers to the debug file of the .NET launcher.
func (id Identity) NamesLauncherDebugFile() bool {
	return slices.ContainsFunc(id.Refs, func(r Ref) bool { return runtimes.IsLauncherDebugFile(r.Name) })
}

// findLaunchers returns the launchers of the assemblies in the package. A launcher without its assembly does not count, because the
// package would then pass `--require lines` without containing any of the application's code.
func (p *pkg) findLaunchers(x *lineIndex) (map[*subject]bool, error) {
	assemblies := map[string]bool{}
	hasOwnCode := map[string]bool{} // by bundle; a renamed bundle does not reveal which assembly is the application
	for _, s := range p.subjects {
		if s.ignored || !s.isAssembly() {
			continue
		}
		assemblies[symid.Fold(s.Path)] = true
		hasSeparatePDB := !s.Embedded && slices.ContainsFunc(s.programs, func(g program) bool { return x.has(s, g) })
		if hasSeparatePDB {
			hasOwnCode[path.Dir(s.Path)] = true
		}
	}
	launchers := map[*subject]bool{}
	for _, s := range p.subjects {
		beside, inside := runtimes.LaunchedAssemblies(s.Path)
		hasAssembly := assemblies[beside] || assemblies[inside] || hasOwnCode[s.Path]
		if !hasAssembly || s.ignored || s.isAssembly() || !MayBeLauncher(s.Path, s.Identity) {
			continue
		}
		var err error
		if launchers[s], err = p.isLauncher(s); err != nil {
			return nil, err
		}
	}
	return launchers, nil
}

// isLauncher recognizes Microsoft's launchers by their debug file, and those that Linux distributions have built by their content.
func (p *pkg) isLauncher(s *subject) (bool, error) {
	if s.Kind == catalog.KindMachO || s.NamesLauncherDebugFile() { // Mach-O does not record the name of the debug file
		return true, nil
	}
	answer, err := p.noted(s, "launcher", func() ([]byte, error) {
		in, closer, err := p.open(s)
		if err != nil {
			return nil, err
		}
		defer closer.Close()
		found, err := container.IsDotnetLauncher(p.ctx, container.Source{ReaderAt: in, Size: s.size})
		return strconv.AppendBool(nil, found), err
	})
	return string(answer) == "true", err
}
