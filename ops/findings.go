package ops

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/validate"
)

func findingsCommand(env Env) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "findings [CODE]",
		Short: "list validation finding codes, or explain one",
		Long: "Look up the errors and warnings that validation can report. Without an argument, the command\n" +
			"lists every code with its severity and meaning. With a CODE, it explains how to fix the problem\n" +
			"and whether a policy can allow it. No server is needed.",
		Example: "  symkeep findings\n  symkeep findings PDB-FASTLINK\n  symkeep findings --json | jq -r .code",
		Args:    Args(0, 1, "at most one CODE"),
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
			return errmsg.New(ErrUsage, remedy.Say("run `symkeep findings` to list the codes"), "unknown finding code %q", args[0])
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
	policy := "can be allowed or denied"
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
