package ops

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

func missingCommand(env Env) *cobra.Command {
	var r remote
	var q api.MissingQuery
	since, until := day{now: env.Now, at: &q.Since}, day{now: env.Now, at: &q.Until}
	c := &cobra.Command{
		Use:   "missing",
		Short: "list symbols that debuggers requested and the cluster does not have",
		Long: "Lists the keys for which the nodes sent a 404 in the last 31 days. Files of which the cluster\n" +
			"has other builds come first, because they belong to your own products. COUNT is the number of\n" +
			"requests. Requests from one client within an hour count once. A key disappears from the list\n" +
			"when somebody pushes the symbol.\n\n" +
			"WHY is an answer of `symkeep find`, or the most similar file. For the whole answer and what to\n" +
			"do, pass the name and id to `symkeep find`, as in find app.pdb/ID/app.pdb.",
		Example: "  symkeep missing --server https://symbols:8480\n" +
			"  symkeep missing --module 'app*.pdb' --since 7d --server https://symbols:8480\n" +
			"  symkeep missing --json --server https://symbols:8480 | jq -r '.missing[].key'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if q.Limit < 0 || q.Limit > api.MaxMissing {
				return Usage("--limit %d: wanted 0 to %d", q.Limit, api.MaxMissing)
			}
			q.Limit = cmp.Or(q.Limit, api.MaxMissing)
			m, err := Send(cmd.Context(), &r.Servers, (*api.Client).Missing, q)
			if err != nil {
				return err
			}
			return printMissing(Printer{env, r.json}, m, q)
		},
	}
	r.flags(c.Flags())
	f := c.Flags()
	f.StringVar(&q.Name, "module", "", "part of a file name, or a `PATTERN` such as app*.pdb")
	f.Var(&since, "since", "first `DAY` of the requests to list, such as 2026-12-31, or 7d for the last seven days (default 31d)")
	f.Var(&until, "until", "last `DAY` of the requests to list (default today)")
	f.IntVar(&q.Limit, "limit", api.DefaultMissing, "maximum number of symbols; 0 for 1000")
	f.BoolVar(&q.Ignored, "ignored", false, "also list symbols with ignored names")
	return GroupOr(c, missingIgnore(env))
}

// A day is the value of a flag: a date in UTC, or a number of days before today such as 7d.
type day struct {
	now  func() time.Time
	at   *time.Time
	text string
}

// Set implements pflag.Value.
func (d *day) Set(text string) (err error) {
	d.text = text
	if number, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.Atoi(number)
		if err == nil && n > 0 && n < 1000 {
			*d.at = d.now().UTC().AddDate(0, 0, 1-n)
			return nil
		}
	}
	if *d.at, err = time.Parse(time.DateOnly, text); err != nil {
		return fmt.Errorf("wanted a day such as 2026-12-31, or 7d")
	}
	return nil
}

// String implements pflag.Value.
func (d *day) String() string { return d.text }

// Type implements pflag.Value.
func (d *day) Type() string { return "day" }

func printMissing(p Printer, m api.MissingSymbols, q api.MissingQuery) error {
	if len(m.Silent) > 0 {
		fmt.Fprintf(p.Env.Stderr, "these nodes did not answer, so requests to them are missing: %s\n", render.CleanLine(strings.Join(m.Silent, ", ")))
	}
	if m.Behind != "" {
		fmt.Fprintf(p.Env.Stderr, "this answer may be outdated: %s\n", render.CleanLine(m.Behind))
	}
	return p.Print(m, func(w io.Writer) error {
		if len(m.Missing) == 0 {
			_, err := fmt.Fprintln(w, nothingMissing(m, q))
			return err
		}
		if err := writeMissing(w, "MODULE", m.Missing, true); err != nil {
			return err
		}
		if err := writeMissing(w, "OTHER MODULE", m.Missing, false); err != nil {
			return err
		}
		if rest := m.Total - len(m.Missing); rest > 0 {
			_, err := fmt.Fprintf(w, "and %s more: use a higher --limit, or --module\n", render.Number(rest))
			return err
		}
		return nil
	})
}

func nothingMissing(m api.MissingSymbols, q api.MissingQuery) string {
	text := "nothing is missing: the cluster has all symbols that debuggers asked for"
	if q.Name != "" {
		text = "no missing symbol has a name like " + render.CleanLine(q.Name)
	} else if len(m.Days) > 0 {
		text += " since " + m.Days[0].Day
	}
	if len(m.Ignored) > 0 && !q.Ignored {
		text += ", except for ignored names"
	}
	return text
}

// writeMissing writes a row for each symbol, of own products or not.
func writeMissing(w io.Writer, title string, all []api.MissingSymbol, own bool) error {
	rows := [][]string{{title, "FILE", "ID", "COUNT", "LAST", "WHY"}}
	for _, m := range all {
		if m.Own == own {
			rows = append(rows, []string{render.Short(render.OrDash(m.Module), 40), string(m.Role), m.ID, render.Number(m.Count), m.Last.UTC().Format(time.DateOnly), whyMissing(m)})
		}
	}
	if len(rows) == 1 {
		return nil
	}
	return render.Table(w, rows, "LAST", "ID")
}

// whyMissing is the answer, or the nearest miss if the key was never seen, and then the answer of the upstreams.
func whyMissing(m api.MissingSymbol) string {
	why := string(m.Answer)
	if m.Answer == api.AnswerNeverSeen && len(m.Near) > 0 {
		n := m.Near[0]
		why = fmt.Sprintf("%s in %s %s", n.Relation, render.Short(n.Product, 20), render.Short(n.Version, 20))
	}
	if upstreams := render.UpstreamCell(m.Upstreams); upstreams != "" {
		why += "; " + upstreams
	}
	return why
}

func missingIgnore(env Env) *cobra.Command {
	var r remote
	var remove bool
	c := &cobra.Command{
		Use:   "ignore [PATTERN...]",
		Short: "ignore file names in the list of missing symbols, or list the ignored names",
		Long: "Hides files from `symkeep missing` on all nodes, such as drivers that will never have symbols.\n" +
			"In a PATTERN, * stands for any text, and case does not count. If a request had no name, its id\n" +
			"counts as the name.",
		Example: "  symkeep missing ignore 'nvidia*.pdb' ntdll.pdb --server https://symbols:8480\n" +
			"  symkeep missing ignore --remove ntdll.pdb --server https://symbols:8480\n" +
			"  symkeep missing ignore --server https://symbols:8480",
		Args: Args(0, -1, ""),
		RunE: func(cmd *cobra.Command, patterns []string) error {
			req := api.IgnoreRequest{Add: patterns}
			if remove {
				req = api.IgnoreRequest{Remove: patterns}
			}
			if len(patterns) == 0 && remove {
				return Usage("nothing to remove: pass a PATTERN")
			}
			return r.ignoreModules(cmd.Context(), env, req)
		},
	}
	r.flags(c.Flags())
	c.Flags().BoolVar(&remove, "remove", false, "do not ignore these names any more")
	AcceptYes(c.Flags())
	return c
}

func (r *remote) ignoreModules(ctx context.Context, env Env, req api.IgnoreRequest) (err error) {
	var out api.IgnoredModules
	if len(req.Add)+len(req.Remove) > 0 {
		out, err = Send(ctx, &r.Servers, (*api.Client).IgnoreModules, req)
	} else { // a reader may see them
		var m api.MissingSymbols
		m, err = Send(ctx, &r.Servers, (*api.Client).Missing, api.MissingQuery{Limit: 1})
		out.Ignored = m.Ignored
	}
	switch {
	case err != nil:
		return err
	case len(out.Ignored) == 0:
		return Printer{env, r.json}.Line(out, "no names are ignored")
	}
	return Printer{env, r.json}.Line(out, "ignored: %s", render.CleanLine(strings.Join(out.Ignored, ", ")))
}
