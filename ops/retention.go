package ops

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const retentionHelp = "A rule is text such as \"product=app branch=main last=50 days=90 used=30\". The first rule that\n" +
	"matches the product and branch of a package applies. * stands for any text. This rule keeps a\n" +
	"package if it belongs to one of the 50 newest builds of its product and branch, if its verdict is\n" +
	"younger than 90 days, or if a debugger has used it in the last 30 days. A build is all packages\n" +
	"with the same version and commit. \"product='My App',tools forever\" keeps all packages of both.\n\n" +
	"Pinned packages, packages with a Git tag that --pin-tags matches, packages with a file that a\n" +
	"kept package needs, and packages to which no rule applies are always kept."

func retentionCommand(env Env) *cobra.Command {
	return Group("retention", "set how long packages are kept", retentionShow(env), retentionSet(env), retentionPreview(env))
}

func retentionShow(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use: "show", Short: "show the retention rules, and the last and the next round", Args: Args(0, 0, ""),
		Example: "  symkeep retention show --server https://symbols:8480",
		RunE: func(cmd *cobra.Command, _ []string) error {
			v, err := Ask(cmd.Context(), &r.Servers, (*api.Client).Retention)
			if err != nil {
				return err
			}
			return printRetention(env, r.json, v)
		},
	}
	r.flags(c.Flags())
	return c
}

func printRetention(env Env, json bool, v api.Retention) error {
	defer printWarnings(env, v)
	if json {
		return render.WriteJSON(env.Stdout, v)
	}
	lines := []string{"no rules: every package is kept"}
	if len(v.Rules) > 0 {
		lines = nil
		for i, rule := range v.Rules {
			lines = append(lines, fmt.Sprintf("%d. %s", i+1, rule))
		}
		lines = append(lines, fmt.Sprintf("packages with these Git tags are always kept: %q", v.PinTags))
	}
	_, err := fmt.Fprintln(env.Stdout, strings.Join(append(lines, render.Rounds(v.RetentionRounds)...), "\n"))
	return err
}

func printWarnings(env Env, v api.Retention) {
	for _, w := range v.Warnings {
		render.Wrap(env.Stderr, "warning: ", w)
	}
}

// retentionFlags are the rules of a command line.
type retentionFlags struct {
	pinTags []string
	none    bool
}

func (f *retentionFlags) add(c *cobra.Command) {
	c.Flags().StringSliceVar(&f.pinTags, "pin-tags", nil, "keep packages whose Git tag matches one of `PATTERNS`; \"\" for none (default v*)")
}

// request sends the rules in their plain form, because a server of a former version would take a list or quotes for a name.
func (f *retentionFlags) request(cmd *cobra.Command, typed []string) (api.RetentionRequest, error) {
	var r api.RetentionRequest
	rules := []string{}
	for _, text := range typed {
		parsed, err := catalog.ParseRetentionRules(text)
		if err != nil {
			return r, Usage("%w", err)
		}
		for _, rule := range parsed {
			rules = append(rules, rule.String())
		}
	}
	if len(rules) > 0 || f.none {
		r.Rules = &rules
	}
	if cmd.Flags().Changed("pin-tags") {
		r.PinTags = new(catalog.ParsePinTags(f.pinTags))
	}
	return r, nil
}

func retentionSet(env Env) *cobra.Command {
	var r remote
	var f retentionFlags
	c := &cobra.Command{
		Use: "set RULE...", Short: "replace the rules; --none removes them", Long: retentionHelp,
		Example: "  symkeep retention set \"branch=main last=50 days=90\" \"days=30 used=30\" --server https://symbols:8480\n" +
			"  symkeep retention set --none --server https://symbols:8480",
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.none == (len(args) > 0) && !cmd.Flags().Changed("pin-tags") {
				return Usage("wanted rules, or --none to keep every package")
			}
			req, err := f.request(cmd, args)
			if err != nil {
				return err
			}
			v, err := Send(cmd.Context(), &r.Servers, (*api.Client).SetRetention, req)
			if err != nil {
				return err
			}
			return printRetention(env, r.json, v)
		},
	}
	r.flags(c.Flags())
	f.add(c)
	c.Flags().BoolVar(&f.none, "none", false, "remove all rules, so that every package is kept")
	return c
}

func retentionPreview(env Env) *cobra.Command {
	var r remote
	var f retentionFlags
	limit := 50
	c := &cobra.Command{
		Use: "preview [RULE...]", Short: "show what the current or the given rules would delete now, and why", Long: retentionHelp,
		Example: "  symkeep retention preview --server https://symbols:8480\n" +
			"  symkeep retention preview \"days=30\" --limit 1000 --server https://symbols:8480",
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if limit < 1 || limit > api.MaxRetentionPreview {
				return Usage("--limit %d, wanted 1 to %d", limit, api.MaxRetentionPreview)
			}
			req, err := f.request(cmd, args)
			if err != nil {
				return err
			}
			req.Limit = limit
			v, err := Send(cmd.Context(), &r.Servers, (*api.Client).PreviewRetention, req)
			if err != nil {
				return err
			}
			defer printWarnings(env, v.Retention)
			if r.json {
				return render.WriteJSON(env.Stdout, v)
			}
			return writePreview(env.Stdout, v)
		},
	}
	r.flags(c.Flags())
	f.add(c)
	c.Flags().IntVar(&limit, "limit", limit, "maximum number of packages to list")
	return c
}

func writePreview(w io.Writer, v api.RetentionPreview) error {
	counts := [][]string{{"RULE", "KEEP", "DELETE"}}
	for _, c := range slices.Concat(v.ByRule[1:], v.ByRule[:1]) {
		rule := c.Rule
		if rule == "" {
			rule = "(pinned, or no rule)"
		}
		counts = append(counts, []string{rule, strconv.Itoa(c.Keep), strconv.Itoa(c.Delete)})
	}
	if err := render.Table(w, counts); err != nil {
		return err
	}
	fmt.Fprintf(w, "\n%d of %s would be deleted. That frees %s on each disk with a copy; %s stay, because other packages have the same files.\n\n",
		v.Delete, render.Count(v.Packages, "good package"), render.Size(v.Freed), render.Size(v.Shared))
	rows := [][]string{{"PACKAGE", "PRODUCT", "VERSION", "BRANCH", "", "WHY"}}
	for _, d := range v.Listed {
		what := "keep"
		if d.Delete {
			what = "delete"
		}
		rows = append(rows, []string{render.PackageID(w, d.Package), d.Product, d.Version, d.Branch, what, d.Why})
	}
	return render.Table(w, rows)
}
