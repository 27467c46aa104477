package release

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/ops"
)

func listCommand(env ops.Env) *cobra.Command {
	c := &cobra.Command{
		Use:   "list [PRODUCT]",
		Short: "list versions and show whether they are complete and pinned",
		Long: "List a product's versions, highest first, to see which are complete and which are pinned. Without\n" +
			"PRODUCT, list the latest version of each product.\n\n" +
			"STATE is the result of `release check` without shipped files, and doesn't affect the exit status.\n" +
			"A release or the newest build of main needs action if it has gaps that no running job can close.\n" +
			"PIN shows whether the version's packages are protected from deletion.",
		Example: "  symkeep release list shop\n  symkeep release list shop --search 2.3",
		Args:    ops.Args(0, 1, "at most one PRODUCT"),
	}
	s := newSession(env, c)
	var q api.ReleasesQuery
	limit := 50
	c.Flags().StringVar(&q.Search, "search", "", "list only versions that contain this `TEXT`; without PRODUCT, search product names instead")
	c.Flags().IntVar(&limit, "limit", limit, "maximum number of versions; 0 for all")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if limit < 0 {
			return ops.Usage("--limit %d: expected a number of versions, or 0 for all", limit)
		}
		if len(args) > 0 {
			q.Product = args[0]
		}
		list, err := s.list(cmd.Context(), q, limit)
		if err != nil {
			return explain(err)
		}
		return s.Print(list, func(w io.Writer) error { return writeList(w, list) })
	}
	return c
}

// list fetches pages until it has limit versions, or all of them if limit is 0. It checks any version that the server left
// unchecked in order to respond quickly.
func (s *session) list(ctx context.Context, q api.ReleasesQuery, limit int) (api.ReleasesPage, error) {
	all := api.ReleasesPage{Releases: []api.ReleaseSummary{}}
	for {
		page, err := s.currentPage(ctx, q)
		if err != nil {
			return all, err
		}
		all.Total = page.Total
		for _, row := range page.Releases {
			if !row.Checked && !row.Deleted {
				checked, err := ask(ctx, &s.servers, api.ReleaseRequest{Product: row.Product, Version: row.Version, NoFetch: true})
				if err != nil {
					return all, err
				}
				row.SetResult(checked)
			}
			all.Releases = append(all.Releases, row)
			if len(all.Releases) == limit {
				return all, nil
			}
		}
		if page.Next <= q.Offset {
			return all, nil
		}
		q.Offset = page.Next
	}
}

// currentPage returns a page from a node that is up to date.
func (s *session) currentPage(ctx context.Context, q api.ReleasesQuery) (page api.ReleasesPage, err error) {
	err = s.servers.Try(ctx, ops.AnswerTimeout, func(ctx context.Context, c *api.Client) (done bool, err error) {
		response, err := c.Releases(ctx, q)
		if err == nil {
			page = response
		}
		return response.Behind == "", err
	})
	if page.Behind != "" {
		return page, errmsg.Errorf(catalog.ErrUnavailable, "no node is up to date: %s", page.Behind)
	}
	return page, err
}

// writeList prints the versions as a table, with a hint if the list was truncated.
func writeList(w io.Writer, list api.ReleasesPage) error {
	if len(list.Releases) == 0 {
		return render.Wrap(w, "", "no versions found")
	}
	rows := [][]string{{"PRODUCT", "VERSION", "STATE", "PIN", "PACKAGES", "PUSHED", "BRANCH"}}
	for _, r := range list.Releases {
		status := "complete"
		switch {
		case r.Deleted:
			status = "deleted"
		case r.InProgress:
			status = "in progress: " + render.Count(r.Gaps, "gap")
		case r.NeedsAction:
			status = "incomplete: " + render.Count(r.Gaps, "gap") + ", needs action"
		case r.Gaps > 0:
			status = "incomplete: " + render.Count(r.Gaps, "gap")
		}
		pin := "unknown"
		if r.Pins != nil {
			pin = render.OrDash(render.Pins(*r.Pins))
		}
		rows = append(rows, []string{r.Product, r.Version, status, pin, render.Number(r.Packages), render.Stamp(r.PushedAt), render.OrDash(render.Branch(r))})
	}
	if err := render.Table(w, rows, "PACKAGES", "PUSHED"); err != nil {
		return err
	}
	if len(list.Releases) < list.Total {
		return render.Wrap(w, "", "Showing "+render.OutOf(len(list.Releases), list.Total)+". Use --limit 0 to list all.")
	}
	return nil
}
