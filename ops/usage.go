package ops

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

func usageCommand(env Env) *cobra.Command {
	var r remote
	by, limit := "product", 20
	c := &cobra.Command{
		Use:   "usage",
		Short: "show disk usage and forecast when the disks will be full",
		Long: "See what is using disk space, broken down by product, branch or month of upload. The report\n" +
			"includes the savings from deduplication and compression. The size of a shared file is divided\n" +
			"equally among the packages that contain it.\n\n" +
			"The forecast is based on up to four weeks of growth, and appears once a node has been running for\n" +
			"a week. The catalog has a separate limit and forecast, which count every file in every push,\n" +
			"including duplicates.",
		Example: "  symkeep usage\n  symkeep usage --per branch --limit 100",
		Args:    Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if by != "product" && by != "branch" && by != "month" {
				return Usage("invalid --per %q: expected product, branch or month", by)
			}
			if limit < 0 {
				return Usage("invalid --limit %d: expected a positive number, or 0 for all", limit)
			}
			u, err := Ask(cmd.Context(), &r.Servers, (*api.Client).Usage)
			if err != nil {
				return err
			}
			return Printer{env, r.json}.Print(u, func(w io.Writer) error {
				return errors.Join(writeUsage(w, u, by, cmp.Or(limit, math.MaxInt)), writeUsageAge(w, u), writeDisks(w, u, env.Now()))
			})
		},
	}
	r.flags(c.Flags())
	c.Flags().StringVar(&by, "per", by, "break down usage by `PART`: product, branch or month")
	c.Flags().IntVar(&limit, "limit", limit, "maximum number of rows; 0 for all")
	return c
}

func writeUsage(w io.Writer, u api.Usage, by string, limit int) error {
	if u.At.IsZero() {
		_, err := fmt.Fprintln(w, "the node is still calculating usage: try again in a minute")
		return err
	}
	if len(u.Products) == 0 {
		_, err := fmt.Fprintln(w, "no packages are stored")
		return err
	}
	parts, head := u.Products, []string{"PRODUCT"}
	switch by {
	case "branch":
		parts, head = u.Branches, []string{"PRODUCT", "BRANCH"}
	case "month":
		parts, head = u.Months, []string{"MONTH"}
	}
	rows := [][]string{append(head, "PACKAGES", "STORED", "ORIGINAL SIZE")}
	for _, p := range parts[:min(limit, len(parts))] {
		row := []string{render.Short(render.OrDash(p.Product), 40)}
		switch by {
		case "branch":
			row = append(row, render.Short(render.OrDash(p.Branch), 40))
		case "month":
			row = []string{p.Month}
		}
		rows = append(rows, append(row, render.Number(p.Packages), render.Size(p.Stored), render.Size(p.Pushed)))
	}
	if err := render.Table(w, rows); err != nil {
		return err
	}
	if rest := len(parts) - limit; rest > 0 {
		fmt.Fprintf(w, "and %s more: use --limit 0 to list all\n", render.Number(rest))
	}
	_ = render.Linef(w, "\npushed %s; deduplication saves %s, and compression saves %s",
		render.Size(u.Pushed), render.Size(u.Pushed-u.Unique), render.Size(max(u.Unique-u.Stored, 0)))
	stored := render.Size(u.Stored)
	if u.Copies != u.Stored {
		stored += ", or " + render.Size(u.Copies) + " including all replicas"
	}
	err := render.Linef(w, "stored %s", stored)
	if u.Deleted > 0 {
		err = render.Linef(w, "deleted packages use %s of this, which is freed about 16 days after deletion", render.Size(u.Deleted))
	}
	if c := u.Catalog; c != nil {
		err = render.Linef(w, "catalog: %s of at most %s files, counting every file of every push; %s", render.Number(int(c.Files)), render.Number(int(c.Limit)), catalogForecast(*c))
	}
	return err
}

// writeUsageAge says how old the figures are, unless they are recent.
func writeUsageAge(w io.Writer, u api.Usage) (err error) {
	age := max(0, time.Since(u.At))
	ago := render.Count(int(age.Minutes()), "minute")
	if age < time.Minute {
		ago = render.Count(int(age.Seconds()), "second")
	}
	switch {
	case u.Saved:
		err = render.Linef(w, "counted %s ago, before the node restarted", ago)
	case age > time.Minute && len(u.Products) > 0:
		err = render.Linef(w, "counted %s ago", ago)
	}
	return err
}

// writeDisks says how full each disk is, and when it will be full.
func writeDisks(w io.Writer, u api.Usage, now time.Time) (err error) {
	for _, d := range u.Disks {
		err = render.Linef(w, "disk of %s: %.0f%% used, %s free%s", render.CleanLine(d.Node), 100*d.Share, render.Size(d.Avail), forecast(d.Growth, now))
	}
	if len(u.Silent) > 0 {
		err = render.Linef(w, "no response from %s", render.CleanLine(strings.Join(u.Silent, ", ")))
	}
	return err
}

func catalogForecast(c api.CatalogUse) string {
	period := "in the last day"
	if c.Days > 1 {
		period = fmt.Sprintf("in the last %d days", c.Days)
	}
	switch {
	case c.Files >= c.Limit:
		return "the limit is reached: delete old builds with `symkeep retention set`"
	case c.PerDay <= 0:
		return "no growth " + period
	case c.FullAt.IsZero():
		return "enough for more than ten years"
	}
	return fmt.Sprintf("growth of %s a day %s, so the limit will be reached on %s", render.Number(int(c.PerDay)), period, c.FullAt.Format(time.DateOnly))
}

func forecast(g *api.DiskGrowth, now time.Time) string {
	switch {
	case g == nil:
		return ""
	case g.PerDay <= 0:
		return fmt.Sprintf("; no growth in the last %d days", g.Days)
	}
	text := fmt.Sprintf("; growth of %s a day in the last %d days", render.Size(g.PerDay), g.Days)
	if !g.FullAt.IsZero() {
		text += ", so the node will reject pushes from " + g.FullAt.Format(time.DateOnly)
		if days := int(g.FullAt.Sub(now).Hours() / 24); days > 0 {
			text += ", in " + render.Count(days, "day")
		}
	}
	return text
}
