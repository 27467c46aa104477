package validate

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/validate/runtimes"
)

// An application is often shipped with runtime libraries, such as those in a self-contained .NET publish directory. Their publisher has
// the debug information, so the user cannot fix a finding about it.

func (s *subject) runtimeKind() runtimes.Kind {
	if !isBinary(s.Kind) {
		return runtimes.None
	}
	isAssembly := s.isAssembly()
	return runtimes.KindOf(runtimes.File{Path: s.Path, IsAssembly: isAssembly, NotMicrosoftAssembly: !isAssembly || s.assembly().OtherPublisher})
}

// noteMisleadingName explains why a file with the name of a runtime library is not excused.
func (s *subject) noteMisleadingName() {
	byName := runtimes.KindOf(runtimes.File{Path: s.Path, IsAssembly: s.isAssembly()})
	if !isBinary(s.Kind) || byName == runtimes.None || s.runtimeKind() != runtimes.None {
		return
	}
	for i := range s.found {
		if f := &s.found[i].Finding; reportsMissingLines(f.Code) {
			f.Facts.NotRuntime = true
			f.AddClause("despite its name, the file is not a runtime library")
		}
	}
}

// RuntimeKind classifies a validated file by its name, and by what its findings say about its content.
func RuntimeKind(file string, isAssembly bool, findings []catalog.Finding) runtimes.Kind {
	kind := runtimes.KindOf(runtimes.File{Path: file, IsAssembly: isAssembly})
	for _, f := range findings {
		switch {
		case !reportsMissingLines(f.Code):
		case f.SaysNotRuntime():
			return runtimes.None
		case kind == runtimes.None && (isAboutLauncher(f) || f.Reason() == catalog.ReasonRuntime):
			return runtimes.Launcher
		}
	}
	return kind
}

func (p *pkg) findPyInstallerLaunchers() map[string]bool {
	var binaries []string
	for _, s := range p.subjects {
		if !s.ignored && len(s.programs) > 0 {
			binaries = append(binaries, s.Path)
		}
	}
	return runtimes.PyInstallerLaunchers(binaries)
}

// excusesRuntimes reports whether runtime libraries may lack line information. If the policy requires it and the package has nothing
// else, they are what the policy is about.
func (p *pkg) excusesRuntimes() bool {
	isApplication := func(s *subject) bool {
		hasCode := s.quality[catalog.QualityLines] || slices.ContainsFunc(s.programs, func(g program) bool { return !g.NoCode })
		return hasCode && !s.ignored && !s.BuildSystem && s.runtimeKind() == runtimes.None
	}
	return !p.denies(CodeNoLines) || slices.ContainsFunc(p.subjects, isApplication)
}

// excuseMissingLines reports the programs of s that have no line information as informational, unless the policy denies the specific code.
func (p *pkg) excuseMissingLines(s *subject, without []program, x *lineIndex, reason catalog.Reason) {
	if len(without) > 0 && !s.hasFound(debugMissing...) {
		p.warnOfLines(s, without, x)
	}
	for i := range s.found {
		f := &s.found[i].Finding
		if f.Severity == catalog.Warning && reportsMissingLines(f.Code) && !p.denies(f.Code) {
			makeInfo(f, reason)
		}
	}
}

// LooksLikeRuntime reports whether the name and the headers of a file suggest a runtime library or the .NET launcher.
func LooksLikeRuntime(path string, id Identity) bool {
	isAssembly := slices.ContainsFunc(id.Refs, func(r Ref) bool { return r.Kind == RefPortablePDB })
	return id.NamesLauncherDebugFile() || runtimes.KindOf(runtimes.File{Path: path, IsAssembly: isAssembly}) != runtimes.None
}
