package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

func packageCommand(env Env) *cobra.Command {
	return Group("package", "inspect, pin and delete pushed packages",
		packageList(env), packageShow(env), packageDelete(env),
		packageUndelete(env), packageDiscard(env), packageRetry(env),
		packagePin(env), packageUnpin(env), packagePurge(env))
}

func packageList(env Env) *cobra.Command {
	var r remote
	var s selection
	var before string
	limit := 50
	c := &cobra.Command{
		Use:   "list",
		Short: "list packages, newest first",
		Long: "List packages, newest first. A package contains the files from one push. If you combine filters,\n" +
			"a package must match all of them.\n\n" +
			"Deleted packages are listed for as long as they can be restored. LAST USED is the day on which a\n" +
			"debugger last downloaded a file. A file in several packages counts for the one that serves it.",
		Example: "  symkeep package list --product app --state failed\n  symkeep package list --product app --used-since 30d\n  symkeep package list --lost",
		Args:    Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 0 {
				return Usage("invalid --limit %d: expected a positive number, or 0 for all", limit)
			}
			q, err := s.query()
			if err != nil {
				return err
			}
			if before != "" {
				if q.Before, err = r.packageID(cmd.Context(), before); err != nil {
					return fmt.Errorf("--before: %w", err)
				}
			}
			q.Platforms = r.json || render.Columns(env.Stdout) > 0 // scripts count the columns
			out := Printer{env, r.json}
			list := firstPackages{each: orSeries(s.each(&r), out)}
			found, err := listPackages(cmd.Context(), list.visit, out, q, limit)
			if err == nil && list.hasMore {
				return r.noteOmitted(cmd.Context(), env.Stderr, q, limit, &s)
			}
			if err != nil || found || q.Product == "" {
				return err
			}
			return r.noteUnknownProduct(cmd.Context(), env.Stderr, q.Product)
		},
	}
	r.flags(c.Flags())
	s.flags(c.Flags())
	c.Flags().StringVar(&before, "before", "", "list only packages older than the one with this `ID`")
	c.Flags().IntVar(&limit, "limit", limit, "maximum number of packages; 0 for all")
	return c
}

// orSeries helps if --version 2.3 selects nothing, but 2.3.* does. It lists those packages only on a terminal, because a script may
// delete what it gets.
func orSeries(each eachPackage, p Printer) eachPackage {
	return func(ctx context.Context, q api.PackagesQuery, limit int, f func(catalog.Package)) error {
		found, typed := false, q.Version
		err := each(ctx, q, limit, func(pkg catalog.Package) { found = true; f(pkg) })
		if err != nil || found || typed == "" || strings.Contains(typed, "*") {
			return err
		}
		q.Version += ".*"
		advice := "these packages match " + q.Version
		if p.JSON || render.Columns(p.Env.Stdout) == 0 {
			advice, limit, f = fmt.Sprintf("use --version %q", q.Version), 1, func(catalog.Package) {}
		}
		if err := each(ctx, q, limit, func(pkg catalog.Package) { found = true; f(pkg) }); err != nil || !found {
			return err
		}
		return render.Wrap(p.Env.Stderr, "note: ", fmt.Sprintf("no version matches %s exactly; %s", typed, advice))
	}
}

// firstPackages finds out whether a limit omits packages.
type firstPackages struct {
	each    eachPackage
	hasMore bool
}

// visit is an eachPackage.
func (l *firstPackages) visit(ctx context.Context, q api.PackagesQuery, limit int, f func(catalog.Package)) error {
	if limit == 0 {
		return l.each(ctx, q, 0, f)
	}
	seen := 0
	return l.each(ctx, q, limit+1, func(p catalog.Package) {
		seen++
		if l.hasMore = seen > limit; !l.hasMore {
			f(p)
		}
	})
}

// noteOmitted says how many packages a list has omitted.
func (r *remote) noteOmitted(ctx context.Context, w io.Writer, q api.PackagesQuery, shown int, s *selection) error {
	q.Limit, q.Count, q.Platforms = 1, true, false
	page, _ := Send(ctx, &r.Servers, (*api.Client).Packages, q) // an error only costs the number
	hasTotal := page.Total != nil && *page.Total > shown && !s.lost && q.Before == ""
	total := "more than " + render.Number(shown)
	switch {
	case hasTotal && page.TotalIsPartial:
		total = "at least " + render.Number(*page.Total)
	case hasTotal:
		total = render.Number(*page.Total)
	}
	return NoteCut(w, shown, total+" packages", "--limit 0")
}

// NoteCut says that a list is incomplete. all describes the whole list, and flag is how to get it.
func NoteCut(w io.Writer, shown int, all, flag string) error {
	return render.Wrap(w, "note: ", fmt.Sprintf("showing %s of %s; use %s to list all", render.Number(shown), all, flag))
}

// noteUnknownProduct tells the user if a product does not exist, and which one they may have meant.
func (r *remote) noteUnknownProduct(ctx context.Context, w io.Writer, product string) error {
	page, _ := Send(ctx, &r.Servers, (*api.Client).Packages, api.PackagesQuery{Product: product, Limit: 1}) // an error only costs the note
	if page.ClosestProduct == "" {
		return nil
	}
	return render.Wrap(w, "note: ", fmt.Sprintf("there is no product %q; the closest match is %q", product, page.ClosestProduct))
}

// platforms returns the platforms of a package for a narrow column.
func platforms(p catalog.Package) string {
	if len(p.Platforms) > 2 {
		return fmt.Sprintf("%s and %d more", p.Platforms[0], len(p.Platforms)-1)
	}
	return strings.Join(p.Platforms, ", ")
}

// listPackages prints JSON as it comes, so that a long list needs no memory.
func listPackages(ctx context.Context, each eachPackage, p Printer, q api.PackagesQuery, limit int) (found bool, err error) {
	w, now := p.Env.Stdout, time.Now()
	rows := [][]string{{"PACKAGE", "STATE", "PRODUCT", "VERSION", "PLATFORM", "BRANCH", "FILES", "SIZE", "ERRORS", "WARNINGS", "PUSHED", "PUSHED BY", "BUILT", "PINNED", "DELETED", "LAST USED"}}
	var broken error
	err = each(ctx, q, limit, func(pkg catalog.Package) {
		found = true
		if p.JSON {
			broken = cmp.Or(broken, render.WriteJSON(w, pkg))
			return
		}
		branch, built, pinned, deleted := "", "", "", ""
		if render.Columns(w) > 0 { // scripts count the columns
			branch = render.Short(pkg.Labels[catalog.LabelBranch], maxBranch)
		}
		if !pkg.BuiltAt.IsZero() {
			built = render.When(w, pkg.BuiltAt, now)
		}
		if !pkg.DeletedAt.IsZero() {
			deleted = render.When(w, pkg.DeletedAt, now)
		}
		if pkg.Pin != "" {
			pinned = "pinned"
		}
		rows = append(rows, []string{render.PackageID(w, pkg.ID), render.State(pkg.State), pkg.Product, pkg.Version, platforms(pkg), branch, strconv.Itoa(pkg.Files),
			render.Size(pkg.Bytes), strconv.Itoa(pkg.Errors), strconv.Itoa(pkg.Warnings), render.When(w, pkg.OpenedAt, now), shortOrigin(pkg.Origin), built, pinned, deleted, render.Day(pkg.UsedAt)})
	})
	if err = cmp.Or(err, broken); err != nil || p.JSON {
		return found, err
	}
	return found, render.Table(w, withoutEmptyColumns(rows, "PLATFORM", "BRANCH", "PUSHED BY", "BUILT", "PINNED", "DELETED", "LAST USED"), "PUSHED BY", "FILES", "WARNINGS", "ERRORS", "SIZE", "BUILT", "BRANCH")
}

// withoutEmptyColumns removes those of the named columns that have only their title.
func withoutEmptyColumns(rows [][]string, titles ...string) [][]string {
	for _, title := range titles {
		column := slices.Index(rows[0], title)
		if slices.ContainsFunc(rows[1:], func(row []string) bool { return row[column] != "" }) {
			continue
		}
		for i := range rows {
			rows[i] = slices.Delete(rows[i], column, column+1)
		}
	}
	return rows
}

// Limits for the width of the columns PUSHED BY and BRANCH.
const maxBy, maxBranch = 32, 24

// shortOrigin names who pushed a package.
func shortOrigin(o *catalog.Origin) string {
	if o == nil {
		return ""
	}
	by := []rune(o.Who())
	if len(by) > maxBy {
		by = append(by[:maxBy-3], []rune("...")...)
	}
	return string(by)
}

func packageShow(env Env) *cobra.Command {
	var r remote
	var verbose bool
	c := &cobra.Command{
		Use:   "show {ID | PRODUCT VERSION}",
		Short: "show a package's files, findings and verdict",
		Long: "Show what a package contains and why it passed or failed validation. Pass a package ID or a\n" +
			"unique prefix of one. If you pass a product and version instead, the command shows the newest\n" +
			"matching package.",
		Example: "  symkeep package show 01JD3Z8QGQ4T\n  symkeep package show app 1.2.3",
		Args:    Args(1, 2, "one package ID, or a PRODUCT and a VERSION"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var id catalog.PackageID
			if len(args) == 2 {
				id, err = r.newestPackage(cmd.Context(), env, args[0], args[1])
			} else {
				id, err = r.packageID(cmd.Context(), args[0])
			}
			if err != nil {
				return err
			}
			d, err := r.shown(cmd.Context(), id)
			if err != nil {
				return err
			}
			if d.State != catalog.StatePurged {
				r.markLost(cmd.Context(), d.Files)
			}
			write := agent.WriteReport
			if verbose {
				write = agent.WriteFullReport
			}
			return Printer{env, r.json}.Print(d, func(w io.Writer) error {
				return errors.Join(d.writeHead(w), write(w, d.Result))
			})
		},
	}
	r.flags(c.Flags())
	c.Flags().BoolVar(&verbose, "verbose", false, "list every file with its key, and every finding")
	return c
}

// A shown package is the result object of a push and what else is known.
type shown struct {
	api.Result
	Product     string            `json:"product"`
	Version     string            `json:"version"`
	Labels      map[string]string `json:"labels,omitempty"`
	Comment     string            `json:"comment,omitempty"`
	Bytes       int64             `json:"bytes"`
	Reason      string            `json:"reason,omitempty"`
	Checked     int               `json:"checked,omitempty"`
	Errors      int               `json:"errors"`
	Warnings    int               `json:"warnings"`
	OpenedAt    string            `json:"opened_at"`
	CommittedAt string            `json:"committed_at,omitempty"`
	VerdictAt   string            `json:"verdict_at,omitempty"`
	BuiltAt     string            `json:"built_at,omitempty"`
	Origin      *catalog.Origin   `json:"origin,omitempty"` // who pushed it

	UsedAt     string            `json:"used_at,omitempty"`
	DeletedAt  string            `json:"deleted_at,omitempty"`
	Protection *api.Protection   `json:"protection,omitempty"`
	FixedBy    catalog.PackageID `json:"fixed_by,omitempty"`
	Platforms  []string          `json:"platforms,omitempty"`

	catalog.CommitTags
}

func (r *remote) shown(ctx context.Context, id catalog.PackageID) (shown, error) {
	var d shown
	err := r.Do(ctx, func(ctx context.Context, c *api.Client) error {
		st, err := c.PackageDetails(ctx, id)
		if err != nil {
			return err
		}
		d = newShown(st)
		for after := -1; ; {
			page, err := c.Files(ctx, id, after)
			if err != nil {
				return err
			}
			for _, f := range page.Files {
				d.Files = append(d.Files, agent.FromCatalog(f))
			}
			if page.Next == 0 || page.Next <= after || len(page.Files) == 0 {
				return nil
			}
			after = page.Next
		}
	})
	d.ListFailures()
	return d, err
}

func newShown(st api.PackageStatus) shown {
	d := shown{
		Result:  api.Result{Package: st.ID, Verdict: agent.VerdictOf(st.Package), State: st.State, Findings: []catalog.Finding{}, Files: []api.ResultFile{}, Policy: st.Policy, Judged: st.Judged, Pin: st.Pin},
		Product: st.Product, Version: st.Version, Labels: st.Labels, Comment: st.Comment, Bytes: st.Bytes, Reason: st.Reason,
		Checked: st.Checked, Errors: st.Errors, Warnings: st.Warnings, OpenedAt: rfc3339(st.OpenedAt),
		CommittedAt: rfc3339(st.CommittedAt), VerdictAt: rfc3339(st.VerdictAt), BuiltAt: rfc3339(st.BuiltAt), Origin: st.Origin,
		UsedAt: rfc3339(st.UsedAt), DeletedAt: rfc3339(st.DeletedAt), Protection: st.Protection, FixedBy: st.Failure.FixedBy, Platforms: st.Platforms,
	}
	d.CommitTags = st.CommitTags
	d.Findings = append(d.Findings, st.Findings...)
	return d
}

func rfc3339(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// writeHead prints what a report does not.
func (d shown) writeHead(w io.Writer) error {
	rows := [][]string{
		{"package", string(d.Package)}, {"product", d.Product}, {"version", d.Version}, {"state", render.State(d.State)},
		{"platform", strings.Join(d.Platforms, ", ")}, {"built", d.BuiltAt}, {"pushed", d.OpenedAt}, {"last used", d.UsedAt}, {"deleted", d.DeletedAt},
		{"comment", d.Comment}, {"reason", d.Reason}, {"pin", d.Pin}, {"fixed by", string(d.FixedBy)},
	}
	if own := catalog.PolicyOf(d.Policy).String(); own != catalog.PolicyOf(d.Judged).String() { // the report has the applied policy
		rows = append(rows, []string{"policy of push", own})
	}
	if d.Protection != nil && d.Protection.Reason != d.Pin {
		rows = append(rows, []string{"protection", d.Protection.Reason})
	}
	if d.Origin != nil {
		rows = append(rows, []string{"pushed by", d.Origin.Pusher()}, []string{"CI job", d.Origin.Job})
	}
	for _, k := range slices.Sorted(maps.Keys(d.Labels)) {
		rows = append(rows, []string{"label", k + "=" + d.Labels[k]})
	}
	rows = append(rows, []string{"other tags", render.FirstOf(d.OtherTags, 20)})
	rows = append(rows, lostRows(d.Files)...)
	var filled [][]string
	for _, r := range rows {
		if r[1] != "" {
			filled = append(filled, r)
		}
	}
	return render.Table(w, filled)
}
