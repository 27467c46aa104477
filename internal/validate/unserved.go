package validate

import (
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// notServed lists the codes of files that no debugger can request, because they have no id or no
// content. People cannot relink a program from somebody else: such a file is stored and not
// served, and the rest of the package is good.
var notServed = []string{"GEN-EMPTY", "ELF-NOID", "ELF-ID0", "MO-NOUUID", "MO-UUID0", "WASM-NOID", "PDB-GUID0", "PDB-V2", "PPDB-ID0"}

// NotServed reports whether one of these findings says that the file is not served. The catalog adds GEN-OWNER with the
// verdict.
func NotServed(findings []catalog.Finding) bool {
	return slices.ContainsFunc(findings, func(f catalog.Finding) bool { return f.Code == "GEN-OWNER" || slices.Contains(notServed, f.Code) })
}

// unserved reports whether s has a finding of notServed and no key.
func (s *subject) unserved() bool {
	return !s.ignored && len(s.Keys) == 0 &&
		slices.ContainsFunc(s.found, func(l located) bool { return slices.Contains(notServed, l.Code) })
}

// excuseUnserved turns the errors of a file that is not served into warnings, because no debugger gets
// its data. Damage that may have cost the file its id stays an error.
func (s *subject) excuseUnserved() {
	if !s.unserved() {
		return
	}
	for i := range s.found {
		if f := &s.found[i]; f.Severity == catalog.Error && whyFixed[f.Code] == "" {
			f.Severity = catalog.Warning
		}
	}
}

const reasonNothingServed = "this is an error because no file in the package can be served"

// requireServed makes these findings errors if the package has nothing that can be served, although a waiver can still excuse them.
// A package of a symbol index alone fails, too. Source files and build system files do not count.
func (p *pkg) requireServed() {
	servesSymbols := func(s *subject) bool { return !s.ignored && s.Source == "" && !s.BuildSystem && len(s.Keys) > 0 }
	if slices.ContainsFunc(p.subjects, servesSymbols) {
		return
	}
	for _, s := range p.subjects {
		if !s.unserved() {
			continue
		}
		for i := range s.found {
			if f := &s.found[i]; slices.Contains(notServed, f.Code) {
				if f.Severity != catalog.Error {
					f.Message = withReason(f.Finding, reasonNothingServed)
					f.Severity, f.Policy = catalog.Error, ""
				}
			}
		}
	}
	if slices.ContainsFunc(p.subjects, (*subject).failed) {
		return
	}
	for _, s := range p.subjects {
		if s.Class == ClassIndex {
			s.add("GEN-INDEX", 0, "the package contains no file that can be served")
		}
	}
}

// withReason returns the message of f with the reason in front of the advice. A message that was cut to its limit stays unchanged.
func withReason(f catalog.Finding, reason string) string {
	advice := ". " + codeByID[f.Code].Advice + "."
	if found, ok := strings.CutSuffix(f.Message, advice); ok {
		return found + "; " + reason + advice
	}
	return f.Message
}
