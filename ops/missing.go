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
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

func missingCommand(env Env) *cobra.Command {
	var r remote
	var q api.MissingQuery
	since, until := day{now: env.Now, at: &q.Since}, day{now: env.Now, at: &q.Until}
	c := &cobra.Command{
		Use:   "missing",
		Short: "list symbols that debuggers requested but did not get",
		Long: "Find out which symbols still need to be pushed. The command lists requests that ended in a 404\n" +
			"or were refused during the last 31 days. Files that the cluster knows from other builds come first,\n" +
			"because they belong to your own products. A missing file disappears once it is pushed.\n\n" +
			"The REQUESTS column counts each client at most once an hour. WHY gives a short reason or the\n" +
			"closest match. For a full explanation, run `symkeep find NAME/ID/NAME`.",
		Example: "  symkeep missing\n" +
			"  symkeep missing --module 'app*.pdb' --since 7d\n" +
			"  symkeep missing --json | jq -r '.missing[].key'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if q.Limit < 0 || q.Limit > api.MaxMissing {
				return Usage("invalid --limit %d: expected a number up to %d, or 0 for all", q.Limit, api.MaxMissing)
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
	f.StringVar(&q.Name, "module", "", "filter by part of a file name, or by a `PATTERN` such as app*.pdb")
	f.Var(&since, "since", "include requests from `DAY` onward, such as 2026-12-31, or 7d for the last seven days (default 31d)")
	f.Var(&until, "until", "include requests up to and including `DAY` (default: today)")
	f.IntVar(&q.Limit, "limit", api.DefaultMissing, "maximum number of symbols to list; 0 for all")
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
		return fmt.Errorf("expected a date such as 2026-12-31, or a number of days such as 7d")
	}
	return nil
}

// String implements pflag.Value.
func (d *day) String() string { return d.text }

// Type implements pflag.Value.
func (d *day) Type() string { return "day" }

func printMissing(p Printer, m api.MissingSymbols, q api.MissingQuery) error {
	if len(m.Silent) > 0 {
		fmt.Fprintf(p.Env.Stderr, "these nodes did not respond, so their requests are not included: %s\n", render.CleanLine(strings.Join(m.Silent, ", ")))
	}
	if m.Behind != "" {
		fmt.Fprintf(p.Env.Stderr, "this result may be out of date: %s\n", render.CleanLine(m.Behind))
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
			_, err := fmt.Fprintf(w, "and %s more: use --limit 0 to list all, or --module\n", render.Number(rest))
			return err
		}
		return nil
	})
}

func nothingMissing(m api.MissingSymbols, q api.MissingQuery) string {
	text := "nothing is missing: the cluster has all symbols that debuggers asked for"
	if q.Name != "" {
		text = "no missing symbol matches " + render.CleanLine(q.Name)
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
	rows := [][]string{{title, "FILE", "ID", "REQUESTS", "LAST", "WHY"}}
	for _, m := range all {
		if m.Own == own {
			rows = append(rows, []string{render.Short(render.OrDash(m.Module), 40), string(m.Role), m.ID, render.Number(m.Count), m.Last.UTC().Format(time.DateOnly), whyMissing(w, m)})
		}
	}
	if len(rows) == 1 {
		return nil
	}
	if !own { // many of these modules have only an ID, and most have the same reason
		return render.Table(w, rows, "LAST", "WHY", "ID")
	}
	return render.Table(w, rows, "LAST", "ID")
}

// whyMissing is the answer, or the nearest miss if the key was never seen, and then the answer of the upstreams.
func whyMissing(w io.Writer, m api.MissingSymbol) string {
	if m.Answer == api.AnswerRefused {
		return m.Text
	}
	why := string(m.Answer)
	if m.Answer == api.AnswerNeverSeen {
		why = whyNeverSeen(w, m)
	}
	if upstreams := render.UpstreamCell(m.Upstreams); upstreams != "" {
		why += "; " + upstreams
	}
	return why
}

// whyNeverSeen says what was pushed instead. A terminal gets the words of the Missing page, and scripts get the codes of JSON.
func whyNeverSeen(w io.Writer, m api.MissingSymbol) string {
	isTerminal := render.Columns(w) > 0
	reason := render.Lookup{Role: m.Role, Key: &api.FindResponse{Answer: m.Answer, Near: m.Near}}.Reason()
	if len(m.Near) == 0 {
		if isTerminal {
			return reason
		}
		return string(m.Answer)
	}
	near := m.Near[0]
	version := render.Short(near.Product, 20) + " " + render.Short(near.Version, 20)
	if isTerminal {
		return fmt.Sprintf("%s (%s)", reason, version)
	}
	return fmt.Sprintf("%s in %s", near.Relation, version)
}

func missingIgnore(env Env) *cobra.Command {
	var r remote
	var remove bool
	c := &cobra.Command{
		Use:   "ignore [PATTERN...]",
		Short: "hide files from the list of missing symbols",
		Long: "Hide files from `symkeep missing`, such as third-party drivers that will never have symbols. The\n" +
			"setting applies to the whole cluster. Without arguments, the command lists the current patterns.\n\n" +
			"Patterns are case-insensitive, and * is a wildcard. To hide a single build, pass its ID, or at\n" +
			"least the first 8 digits.",
		Example: "  symkeep missing ignore 'nvidia*.pdb' ntdll.pdb\n" +
			"  symkeep missing ignore --remove ntdll.pdb\n" +
			"  symkeep missing ignore",
		Args: Args(0, -1, ""),
		RunE: func(cmd *cobra.Command, patterns []string) error {
			req := api.IgnoreRequest{Add: patterns}
			if remove {
				req = api.IgnoreRequest{Remove: patterns}
			}
			if len(patterns) == 0 && remove {
				return errmsg.New(ErrUsage, remedy.Say("pass a PATTERN"), "nothing to remove")
			}
			return r.ignoreModules(cmd.Context(), env, req)
		},
	}
	r.flags(c.Flags())
	c.Flags().BoolVar(&remove, "remove", false, "stop ignoring these patterns")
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
