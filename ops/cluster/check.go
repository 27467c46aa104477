package cluster

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

func checkCommand(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "check",
		Short: "diagnose configuration and health problems on all nodes",
		Long: "Diagnose problems in the cluster. Every node checks quorum, clock skew, disk space and speed,\n" +
			"network connections, versions, the replica layout and catalog consistency. The command also warns\n" +
			"if alarms have no recipients or there is no recent backup.\n\n" +
			"The exit status is 1 if a check reports an error. Warnings do not affect it.",
		Example: "  symkeep cluster check\n  symkeep cluster check --json | jq '.checks[] | select(.level != \"ok\")'",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			rep, err := ops.Ask(cmd.Context(), &r.Servers, (*api.Client).Check)
			if err == nil {
				err = r.printer(env).Print(rep, func(w io.Writer) error { return writeCheck(w, rep) })
			}
			if err == nil && countLevel(rep, api.CheckError) > 0 {
				return &ops.ExitError{Code: ops.ExitFailure}
			}
			return err
		},
	}
	r.flags(c.Flags())
	return c
}

// writeCheck prints errors last, because a terminal shows the end of a long text.
func writeCheck(w io.Writer, rep api.CheckReport) error {
	order := []string{api.CheckOK, api.CheckWarning, api.CheckError}
	checks := slices.Clone(rep.Checks)
	slices.SortStableFunc(checks, func(a, b api.CheckResult) int {
		return slices.Index(order, a.Level) - slices.Index(order, b.Level)
	})
	name, node := len("CHECK"), len("NODE")
	for _, c := range checks {
		name, node = max(name, len(c.Check)), max(node, len(render.OrDash(c.Node)))
	}
	b := &strings.Builder{}
	line := func(level, check, on, text string) {
		render.Wrap(render.Like(w, b, 0), fmt.Sprintf("%-7s  %-*s  %-*s  ", level, name, render.CleanLine(check), node, render.CleanLine(on)), text)
	}
	line("LEVEL", "CHECK", "NODE", "FOUND")
	for _, c := range checks {
		text := c.Found
		if c.Do != "" {
			text += ": " + c.Do
		}
		line(c.Level, c.Check, render.OrDash(c.Node), text)
	}
	fmt.Fprintf(b, "\n%s, %s, %s\n", render.Count(len(checks), "check"), render.Count(countLevel(rep, api.CheckWarning), "warning"), render.Count(countLevel(rep, api.CheckError), "error"))
	_, err := io.WriteString(w, b.String())
	return err
}

func countLevel(rep api.CheckReport, level string) int {
	n := 0
	for _, c := range rep.Checks {
		if c.Level == level {
			n++
		}
	}
	return n
}
