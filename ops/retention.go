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

const retentionHelp = "A rule consists of filters and limits, as in \"product=app version=*nightly* last=10 days=30\".\n" +
	"The first rule whose filters all match a package applies. * stands for any text.\n\n" +
	"The filters are product=, branch=, version=, label=KEY=VALUE, and imported=yes or no. The first\n" +
	"three accept lists, as in \"product='My App',tools\". label= may be repeated.\n\n" +
	"A package is kept while it is within any limit. last=10 keeps the 10 newest builds of each product\n" +
	"and branch, days=30 keeps packages for 30 days, used=30 keeps them for 30 days after their last\n" +
	"use, and forever keeps them all. A build is all packages with the same version and commit.\n\n" +
	"Pinned packages, packages with a Git tag that --pin-tags matches, packages with a file that a\n" +
	"kept package needs, and packages to which no rule applies are always kept."

const exampleRules = `"imported=yes forever" "product=system forever" "version=*nightly* last=10 days=30"`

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
	if err != nil || v.Forecast == nil {
		return err
	}
	fmt.Fprintf(env.Stdout, "\n%s of %s will be deleted in the next round.\n", render.Number(v.Forecast.Delete), render.Count(v.Forecast.Packages, "good package"))
	return writeForecast(env.Stdout, v)
}

// writeForecast prints what will expire later, and the losses of each product.
func writeForecast(w io.Writer, v api.Retention) error {
	if v.Forecast == nil {
		_, err := fmt.Fprintln(w, "The server is too old to report what will expire later.")
		return err
	}
	_, err := fmt.Fprintln(w, strings.Join(render.LaterExpiry(*v.Forecast), "\n"))
	if err != nil || len(v.ByProduct) == 0 {
		return err
	}
	rows := [][]string{{"PRODUCT", "PACKAGES", "PINNED", "DELETE NOW", "EXPIRE BY AGE", "AFTER NEWER BUILDS"}}
	for _, f := range v.ByProduct {
		byAge := strings.TrimSpace(render.Number(f.Expire) + " " + render.ExpiryPeriod(f))
		rows = append(rows, []string{f.Product, render.Number(f.Packages), render.Number(f.Pinned), render.Number(f.Delete), byAge, render.Number(f.Displace)})
	}
	fmt.Fprintln(w)
	return render.Table(w, rows)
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
		Example: "  symkeep retention set " + exampleRules + " --server https://symbols:8480\n" +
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
		Use: "preview [RULE...]", Short: "show what the current or the given rules would delete now and later, and why", Long: retentionHelp,
		Example: "  symkeep retention preview --server https://symbols:8480\n" +
			"  symkeep retention preview \"branch=feature/* days=30\" --limit 1000 --server https://symbols:8480",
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
	fmt.Fprintf(w, "\n%d of %s would be deleted. That frees %s on each disk with a copy; %s stay, because other packages have the same files.\n",
		v.Delete, render.Count(v.Packages, "good package"), render.Size(v.Freed), render.Size(v.Shared))
	if err := writeForecast(w, v.Retention); err != nil {
		return err
	}
	fmt.Fprintln(w)
	rows := [][]string{{"PACKAGE", "PRODUCT", "VERSION", "BRANCH", "", "WHY"}}
	for _, d := range v.Listed {
		what := "keep"
		if d.Delete {
			what = "delete"
		}
		if expiry := render.Expiry(d); expiry != "" {
			d.Why += "; expires " + expiry
		}
		rows = append(rows, []string{render.PackageID(w, d.Package), d.Product, d.Version, d.Branch, what, d.Why})
	}
	return render.Table(w, rows)
}
