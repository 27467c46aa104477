package ops

import (
	"github.com/spf13/pflag"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

// PolicyFlags are --allow and --deny, and --require for a single package.
type PolicyFlags struct{ allow, deny, require []string }

// Add adds the flags. Each may be repeated and takes lists.
func (p *PolicyFlags) Add(f *pflag.FlagSet) {
	f.StringSliceVar(&p.allow, "allow", nil, "treat errors with this `CODE` as warnings; may be repeated")
	f.StringSliceVar(&p.deny, "deny", nil, "treat warnings with this `CODE` as errors; may be repeated")
}

// AddRequire adds --require.
func (p *PolicyFlags) AddRequire(f *pflag.FlagSet) {
	f.StringSliceVar(&p.require, "require", nil, "add a requirement, where `WHAT` is lines (every binary has line information) or stripped (no private symbols or sources)")
}

// Policy returns what the flags say. Codes that do not exist or cannot be allowed are
// a usage error.
func (p *PolicyFlags) Policy() (catalog.Policy, error) {
	policy, err := validate.ParsePolicy(p.allow, p.deny)
	if err == nil {
		policy, err = validate.Require(policy, p.require)
	}
	if err != nil {
		return policy, Usage("%w", err)
	}
	return policy, nil
}
