package validate

import (
	"slices"

	"symkeep/internal/catalog"
)

// Operating system libraries are pushed for their unwind tables. They are stripped, and their debug files come from an upstream, so
// catalog.SystemProduct is not expected to have line information.

var missingLinesCodes = []string{
	CodeNoLines, "GEN-FEWLINES",
	"ELF-NOLINES", "ELF-NODEBUG", "ELF-DLINK-MISSING", "ELF-GO",
	"PE-NOLINES", "PE-PDB-MISSING", "PE-NODEBUG-LINK", "PDB-NOLINES", "PDB-STRIPPED", "PPDB-NODOC",
	"MO-NOLINES", "MO-DSYM-MISSING",
	"WASM-NOLINES", "WASM-NODBG",
}

func reportsMissingLines(code string) bool { return slices.Contains(missingLinesCodes, code) }

// EffectivePolicy combines the policy of a push with the policy of the cluster. Only the push itself can require line information for
// the system product.
func EffectivePolicy(product string, push, cluster catalog.Policy) catalog.Policy {
	if product == catalog.SystemProduct {
		cluster.Deny = slices.DeleteFunc(slices.Clone(cluster.Deny), reportsMissingLines)
	}
	return push.Under(cluster)
}

// ExcuseSystemLibraries makes the warnings about missing line information informational if product is the system product.
func (r *Report) ExcuseSystemLibraries(product string) {
	if product != catalog.SystemProduct {
		return
	}
	for _, file := range r.Files {
		for i, f := range file.Findings {
			if f.Severity == catalog.Warning && f.Policy == "" && reportsMissingLines(f.Code) {
				makeInfo(&file.Findings[i], "this is normal for a system library")
			}
		}
	}
}
