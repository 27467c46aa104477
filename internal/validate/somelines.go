package validate

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// By default, a package fails if it has binaries that need line information, and none of them has any. The rule takes two steps,
// because the files alone cannot decide it. Package adds a CodeNoLines error to each of these binaries. The caller then applies waivers
// and searches earlier packages, and SettleSomeLines keeps or withdraws the errors.

// NeedsSomeLines reports whether the rule applies to a package under its EffectivePolicy. Only the product and the labels of p count.
// A policy that denies CodeNoLines replaces the rule with a stricter one.
func NeedsSomeLines(p catalog.Package, policy catalog.Policy) bool {
	policyDecides := slices.Contains(policy.Allow, CodeNoLines) || slices.Contains(policy.Deny, CodeNoLines)
	mustBeStripped := slices.Contains(policy.Deny, CodePrivate)
	// These tools publish whatever they are given, often one file at a time.
	fromOtherTool := p.Imported() || p.Labels[catalog.LabelTransaction] != "" || p.Labels[catalog.LabelClient] != ""
	return !policyDecides && !mustBeStripped && !fromOtherTool && p.Product != catalog.SystemProduct
}

// A lineSurvey sorts the files of a package that are not exempt.
type lineSurvey struct {
	lineless   []linelessFile
	hasLines   bool       // a binary has line information
	debugFiles []*subject // with line information, whose binaries are not in the package
}

// A linelessFile is a binary without line information, or a debug file that stands for one.
type linelessFile struct {
	*subject
	without []program
}

func (l *lineSurvey) add(s *subject, without []program, x *lineIndex) {
	hasBinary := slices.ContainsFunc(s.IDs, func(id catalog.IDs) bool { return x.whole[id.DebugID] })
	switch {
	case s.lacksIDForLines() && len(s.Keys) == 0:
		l.lineless = append(l.lineless, linelessFile{subject: s})
	case len(without) < len(s.programs):
		l.hasLines = true
	case len(without) > 0 || x.loneHalf(s):
		l.lineless = append(l.lineless, linelessFile{s, without})
	case s.quality[catalog.QualityLines] && len(s.Keys) > 0 && !hasBinary:
		l.debugFiles = append(l.debugFiles, s)
	}
}

// foundLines reports whether some binary has line information. A debug file stands for its absent binary, unless it has the name of a
// binary in the package, because it is then left over from another build.
func (l *lineSurvey) foundLines() bool {
	names := map[string]bool{}
	for _, f := range l.lineless {
		names[catalog.Stem(f.name)] = true
	}
	return l.hasLines || slices.ContainsFunc(l.debugFiles, func(s *subject) bool { return !names[catalog.Stem(s.name)] })
}

// requireSomeLines adds the errors of the rule. It runs last, so that they affect no other check.
func (p *pkg) requireSomeLines() {
	if p.survey.foundLines() {
		return
	}
	for _, f := range p.survey.lineless {
		if len(f.Keys) == 0 && f.lacksIDForLines() {
			f.requireID()
		} else {
			text, cause := f.whyNoLines(f.without)
			f.addMissingLines(CodeNoLines, text, cause)
			adviseAllow(f.last())
		}
		finding := f.last()
		finding.Severity = catalog.Error
		finding.Facts.Reason = catalog.ReasonNoLines
		for _, k := range f.keysOfLines() { // one part is enough, so all keys are alternatives
			if k.Valid() == nil {
				p.needs = append(p.needs, Need{File: f.No, Code: CodeNoLines, Key: k, Lines: true})
			}
		}
	}
}

// adviseAllow makes --allow the way out that a finding names, instead of an accepted gap.
func adviseAllow(f *catalog.Finding) {
	parts := f.Parts("").Accepting("")
	parts.Advice += "; to push without line information, pass --allow " + CodeNoLines
	f.SetParts(parts)
}

// keysOfLines returns the keys under which an earlier package may have line information for f.
func (f linelessFile) keysOfLines() (keys []symid.Key) {
	for _, g := range f.without {
		keys = append(keys, g.Keys...)
	}
	if len(f.programs) == 0 {
		for _, k := range f.Keys {
			keys = append(keys, k.Key)
		}
	}
	return keys
}

// SettleSomeLines completes a report that was made with Options.SomeLines, but leaves its Verdict to the caller. The errors of the rule
// replace the warnings that they repeat. They are withdrawn if an earlier package has line information for one of the binaries, or if
// the package has other errors, which may be the cause.
func (r *Report) SettleSomeLines() {
	isOtherError := func(f catalog.Finding) bool { return f.Severity == catalog.Error && f.Code != CodeNoLines }
	isFoundElsewhere := func(f catalog.Finding) bool {
		return f.Code == CodeNoLines && f.Severity == catalog.Info && len(f.OtherPackages()) > 0
	}
	withdrawn := slices.ContainsFunc(r.Findings, isOtherError)
	for _, file := range r.Files {
		withdrawn = withdrawn || slices.ContainsFunc(file.Findings, isOtherError) || slices.ContainsFunc(file.Findings, isFoundElsewhere)
	}
	for i := range r.Files {
		file := &r.Files[i]
		fails := !withdrawn && slices.ContainsFunc(file.Findings, IsSomeLinesError)
		file.Findings = slices.DeleteFunc(file.Findings, func(f catalog.Finding) bool {
			if f.Code == CodeNoLines {
				return !fails
			}
			return fails && (f.Severity == catalog.Warning && reportsMissingLines(f.Code) || f.Code == "MO-OSO")
		})
	}
}

// IsSomeLinesError reports whether a finding is an error only because no binary in its package has line information.
func IsSomeLinesError(f catalog.Finding) bool {
	return f.Code == CodeNoLines && f.Severity == catalog.Error && f.Reason() == catalog.ReasonNoLines
}
