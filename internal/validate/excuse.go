package validate

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/validate/exempt"
)

// The findings about a binary that needs no debug information become informational, and record the reason.

func reportsMissingLines(code string) bool { return HasTrait(code, MissingLines) }

func reportsMissingID(code string) bool { return code != "GEN-EMPTY" && HasTrait(code, Unserved) }

// EffectivePolicy combines the policy of a push with the policy of the cluster. Only the push itself can require line information for
// the system product.
func EffectivePolicy(product string, push, cluster catalog.Policy) catalog.Policy {
	if product == catalog.SystemProduct {
		cluster.Deny = slices.DeleteFunc(slices.Clone(cluster.Deny), reportsMissingLines)
	}
	return push.Under(cluster)
}

// Excuse applies the exemptions that depend on the product to the findings about one file. Findings that a policy denies remain errors,
// except that a waiver also satisfies `--require lines`.
func Excuse(findings []catalog.Finding, product string, waived bool) {
	reason := exempt.Of(exempt.Binary{Product: product, Waived: waived})
	for i := range findings {
		f := &findings[i]
		isWarning := f.Severity == catalog.Warning && f.Policy == ""
		switch {
		case reason == catalog.ExemptSystem && isWarning && reportsMissingLines(f.Code):
			makeInfo(f, catalog.ReasonSystem)
		case reason == catalog.ExemptWaiver && reportsGap(*f) && (isWarning || IsWaivableError(*f)),
			reason == catalog.ExemptWaiver && isWarning && f.Code == "ELF-TRUNC": // see addSplitFirmware
			makeInfo(f, catalog.ReasonWaiver)
		}
	}
}

// IsWaivableError reports whether a waiver for the file would excuse an error. Such an error comes from `--require lines`, or from a
// package in which no file has an ID or line information.
func IsWaivableError(f catalog.Finding) bool {
	if f.Severity != catalog.Error {
		return false
	}
	return f.Code == CodeNoLines || reportsMissingID(f.Code) && f.Policy != catalog.Denied
}

// IsExcused reports whether a finding is informational only because its file is a runtime library, a system library or waived.
func IsExcused(f catalog.Finding) bool {
	excuses := []catalog.Reason{catalog.ReasonRuntime, catalog.ReasonSystem, catalog.ReasonWaiver}
	return f.Severity == catalog.Info && slices.Contains(excuses, f.Reason())
}

// LacksLines reports whether the findings about a file say that debuggers get no line information for it.
func LacksLines(findings []catalog.Finding) bool { return slices.ContainsFunc(findings, reportsGap) }

// reportsGap reports whether a finding is about missing line information or a missing ID, and no other package has closed that gap.
func reportsGap(f catalog.Finding) bool {
	return reportsMissingID(f.Code) || reportsMissingLines(f.Code) && !IsFoundElsewhere(f)
}

// IsFoundElsewhere reports whether a finding says that another package has the missing debug file.
func IsFoundElsewhere(f catalog.Finding) bool {
	return reportsMissingLines(f.Code) && f.Severity == catalog.Info && len(f.NeededKeys()) > 0
}
