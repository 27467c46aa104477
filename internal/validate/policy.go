package validate

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// codeMore counts findings that are not listed. It is no check, and no policy.
const codeMore = "GEN-MORE"

// familyNames names the formats by the first part of their codes.
var familyNames = map[string]string{
	"GEN": "any file", "PE": "PE", "PDB": "PDB", "PPDB": "portable PDB", "ELF": "ELF", "MO": "Mach-O", "SYM": "Breakpad .sym",
	"WASM": "WebAssembly", "DBG": ".dbg", "R2RMAP": "map of ReadyToRun code",
}

// Checks returns the contract: one row for each of Codes, in their order.
func Checks() []catalog.Check {
	all := make([]catalog.Check, len(Codes))
	for i, c := range Codes {
		prefix, _, _ := strings.Cut(c.ID, "-")
		all[i] = catalog.Check{
			Code: c.ID, Severity: c.Severity, Format: familyNames[prefix], Summary: c.Summary, Advice: c.Advice, Fixed: whyFixed(c.ID),
		}
		if detail := details[c.ID]; detail != "" {
			all[i].Summary += "; " + detail
		}
	}
	return all
}

// Title returns the summary of a code without its details, or "" for an unknown code.
func Title(code string) string {
	if c := codeByID[code]; c != nil {
		return c.Summary
	}
	return ""
}

// ParsePolicy makes a policy of codes as people write them: in any order and case.
// Errors are those of CheckPolicy.
func ParsePolicy(allow, deny []string) (catalog.Policy, error) {
	p := catalog.Policy{Allow: codesOf(allow), Deny: codesOf(deny)}
	return p, CheckPolicy(p)
}

// codesOf folds and sorts codes and leaves out those that are there twice.
func codesOf(texts []string) []string {
	var codes []string
	for _, t := range texts {
		codes = append(codes, strings.ToUpper(strings.TrimSpace(t)))
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// CheckPolicy refuses a policy of codes that are not in the table, one that allows
// what is fixed, and what Policy.Validate refuses. The error names every bad code
// and wraps catalog.ErrInvalid.
func CheckPolicy(p catalog.Policy) error {
	var problems []string
	var hint remedy.Remedy
	for _, code := range slices.Concat(p.Allow, p.Deny) {
		if codeByID[code] == nil || code == codeMore {
			problems = append(problems, fmt.Sprintf("unknown finding code %.80q", code))
			hint = remedy.Say("run `symkeep findings` to list the codes")
		}
	}
	for _, code := range p.Allow {
		if why := whyFixed(code); why != "" {
			problems = append(problems, code+" cannot be allowed: "+why)
		}
	}
	if problems != nil {
		return errmsg.New(catalog.ErrInvalid, hint, "policy: %s", strings.Join(problems, "; "))
	}
	return p.Validate()
}

// weigh gives what was found its severity under the policy. An error stays one where
// the code is fixed, which the build that made the policy need not have known, and
// where the file lacks the key that it should have. Files that a scan passes over are
// not part of the package: their findings stay.
func (s *subject) weigh(p catalog.Policy) {
	if s.ignored {
		return
	}
	for i := range s.found {
		f := &s.found[i].Finding
		if f.Severity != catalog.Error || !HasTrait(f.Code, fixed) && (len(s.Keys) > 0 || s.keyless()) {
			p.Weigh(f)
		}
	}
}

// keyless reports whether the file is of a kind that no debugger asks a server for, although it
// belongs to a package: a symbol index, the property list of a dSYM, split DWARF that is not packed,
// and an assembly in Webcil form.
func (s *subject) keyless() bool {
	switch f := s.facts.(type) {
	case *elfFacts:
		return f.dwo || f.dwp
	case *peFacts:
		return s.Kind == catalog.KindWasm
	}
	return s.Class == ClassIndex || bundleList(s.Path)
}
