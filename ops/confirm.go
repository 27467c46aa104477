package ops

import (
	"github.com/spf13/pflag"

	"symkeep/internal/report"
)

// YesFlag adds --yes to a command that otherwise only prints its plan.
func YesFlag(f *pflag.FlagSet, yes *bool) {
	f.BoolVar(yes, "yes", false, "carry out the plan; without it, the command only prints the plan")
}

// AcceptYes adds a --yes that changes nothing, for a command that loses no data, so that scripts may pass it to every command.
func AcceptYes(f *pflag.FlagSet) {
	f.Bool("yes", false, "accepted, not needed")
	f.Lookup("yes").Hidden = true
}

// ErrNeedsYes is the usage error of a command that printed its plan and changed nothing, because --yes was missing.
var ErrNeedsYes = Usage("nothing was changed: repeat with --yes to do it")

// PrintPlan writes to standard error what a command is about to do, with or without --yes.
func (e Env) PrintPlan(lines ...string) {
	for i, line := range lines {
		head := "      "
		if i == 0 {
			head = "plan: "
		}
		report.Wrap(e.Stderr, head, line)
	}
}
