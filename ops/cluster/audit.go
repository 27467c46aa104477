package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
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
			if limit < 0 {
				return ops.Usage("invalid --limit %d: expected a positive number, or 0 for all", limit)
			}
			log, err := readAudit(cmd.Context(), &r.Servers, cmp.Or(limit, math.MaxInt))
			if err != nil {
				return err
			}
			for node, why := range log.Unasked {
				fmt.Fprintf(env.Stderr, "entries from %s are missing: %s\n", node, render.CleanLine(why))
			}
			write := writeAudit
			if r.json {
				write = writeAuditJSON
			}
			if err := write(env.Stdout, log.Entries); err != nil || log.Next.IsZero() {
				return err
			}
			return ops.NoteCut(env.Stderr, len(log.Entries), "more than "+render.Number(len(log.Entries))+" entries", "--limit 0")
		},
	}
	r.flags(c.Flags())
	c.Flags().IntVar(&limit, "limit", limit, "maximum number of entries; 0 for all")
	return c
}

// readAudit joins pages until it has limit entries.
func readAudit(ctx context.Context, servers *ops.Servers, limit int) (api.AuditPage, error) {
	all := api.AuditPage{Unasked: map[string]string{}}
	for {
		q := api.AuditQuery{Before: all.Next, Limit: min(limit-len(all.Entries), api.MaxAudit)}
		page, err := ops.Send(ctx, servers, (*api.Client).Audit, q)
		all.Entries, all.Next = append(all.Entries, page.Entries...), page.Next
		maps.Copy(all.Unasked, page.Unasked)
		if err != nil || all.Next.IsZero() || len(all.Entries) >= limit {
			return all, err
		}
	}
}

func writeAuditJSON(w io.Writer, entries []audit.Entry) error {
	for _, e := range entries {
		if err := render.WriteJSON(w, e); err != nil {
			return err
		}
	}
	return nil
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
