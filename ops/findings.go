package ops

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/validate"
)

func findingsCommand(env Env) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "findings [CODE]",
		Short: "list the codes of findings, or explain one of them",
		Long: "Lists the codes of findings with severity and meaning. With a CODE, the command explains what to\n" +
			"do about the finding, and whether a policy may allow it. The list is part of this program, so no\n" +
			"server is needed.",
		Example: "  symkeep findings\n  symkeep findings PDB-FASTLINK\n  symkeep findings --json | jq -r .code",
		Args:    Args(0, 1, "one CODE or none"),
		RunE: func(_ *cobra.Command, args []string) error {
			p, checks := Printer{env, asJSON}, validate.Checks()
			if len(args) == 0 {
				return p.printChecks(checks)
			}
			for _, c := range checks {
				if strings.EqualFold(c.Code, args[0]) {
					return p.Print(c, func(w io.Writer) error { return explain(w, c) })
				}
			}
			return Usage("%q is no code of a finding, `symkeep findings` lists them", args[0])
		},
	}
	JSONFlag(c.Flags(), &asJSON)
	return c
}

func (p Printer) printChecks(checks []catalog.Check) error {
	rows := [][]string{{"CODE", "SEVERITY", "WHAT IS WRONG"}}
	for _, c := range checks {
		if p.JSON {
			if err := p.Print(c, nil); err != nil {
				return err
			}
		}
		rows = append(rows, []string{c.Code, string(c.Severity), c.Summary})
	}
	if p.JSON {
		return nil
	}
	return render.Table(p.Env.Stdout, rows)
}

func explain(w io.Writer, c catalog.Check) error {
	policy := "may be allowed and denied"
	switch {
	case c.Fixed != "":
		policy = "cannot be allowed: " + c.Fixed
	case validate.CheckPolicy(catalog.Policy{Deny: []string{c.Code}}) != nil:
		policy = "cannot be allowed or denied, because it is not a check"
	}
	rows := [][]string{{"code", c.Code}, {"severity", string(c.Severity)}, {"format", c.Format}, {"found", c.Summary}}
	if c.Advice != "" {
		rows = append(rows, []string{"what to do", c.Advice})
	}
	return render.Table(w, append(rows, []string{"policy", policy}))
}
