package validate

import (
	"slices"

	"symkeep/internal/catalog"
)

// NotServed reports whether one of these findings says that the file is not served. The catalog adds GEN-OWNER with the
// verdict.
func NotServed(findings []catalog.Finding) bool {
	return slices.ContainsFunc(findings, func(f catalog.Finding) bool { return f.Code == "GEN-OWNER" || HasTrait(f.Code, Unserved) })
}

// unserved reports whether s has an Unserved finding and no key.
func (s *subject) unserved() bool {
	return !s.ignored && len(s.Keys) == 0 &&
		slices.ContainsFunc(s.found, func(l located) bool { return HasTrait(l.Code, Unserved) })
}

// excuseUnserved turns the errors of a file that is not served into warnings, because no debugger gets
// its data. Damage that may have cost the file its id stays an error.
func (s *subject) excuseUnserved() {
	if !s.unserved() {
		return
	}
	for i := range s.found {
		if f := &s.found[i]; f.Severity == catalog.Error && !HasTrait(f.Code, fixed) {
			f.Severity = catalog.Warning
		}
	}
}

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
			if f := &s.found[i]; HasTrait(f.Code, Unserved) {
				if f.Severity != catalog.Error {
					addReason(&f.Finding, catalog.ReasonNothingServed)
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
