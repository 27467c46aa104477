package cluster

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/ops"
)

func auditCommand(env ops.Env) *cobra.Command {
	var r remote
	limit := 50
	c := &cobra.Command{
		Use:     "audit",
		Short:   "show recent changes and rejected requests from the audit log",
		Example: "  symkeep cluster audit --limit 1000 --json",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 1 || limit > api.MaxAudit {
				return ops.Usage("invalid --limit %d: expected 1 to %d", limit, api.MaxAudit)
			}
			page, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).Audit, limit)
			if err != nil {
				return err
			}
			for _, e := range page.Entries {
				if r.json {
					if err := render.WriteJSON(env.Stdout, e); err != nil {
						return err
					}
				}
			}
			for node, why := range page.Unasked {
				fmt.Fprintf(env.Stderr, "entries from %s are missing: %s\n", node, render.CleanLine(why))
			}
			if r.json {
				return nil
			}
			return writeAudit(env.Stdout, page.Entries)
		},
	}
	r.flags(c.Flags())
	c.Flags().IntVar(&limit, "limit", limit, "maximum number of entries")
	return c
}

// writeAudit describes the entries in words on a terminal. Scripts get routes and status codes.
func writeAudit(w io.Writer, entries []audit.Entry) error {
	if render.Columns(w) == 0 {
		rows := [][]string{{"TIME", "NODE", "WHO", "ACTION", "OBJECT", "OUTCOME"}}
		for _, e := range entries {
			who := e.Origin.String()
			if e.Login != nil {
				who = e.Who()
			}
			rows = append(rows, []string{render.Stamp(e.Time), e.Node, who, e.Action, cmp.Or(e.Object, "-"),
				string(e.Outcome) + " " + strconv.Itoa(e.Status)})
		}
		return render.Table(w, rows)
	}
	rows := [][]string{{"TIME", "NODE", "WHO", "OUTCOME", "WHAT"}}
	for _, e := range entries {
		id, err := catalog.ParsePackageID(e.Object)
		e.Object = "" // no column has the product and the version, so the details need them
		what, details := render.AuditEntry(e)
		if err == nil {
			what += " " + render.PackageID(w, id)
		}
		if details != "" {
			what += " (" + details + ")"
		}
		rows = append(rows, []string{render.Stamp(e.Time), e.Node, e.Who(), string(e.Outcome), what})
	}
	return render.Table(w, rows)
}
