package ops

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

const retentionHelp = "A rule consists of filters and limits, such as \"product=app version=*nightly* last=10 days=30\".\n" +
	"Each package is governed by the first rule whose filters all match.\n\n" +
	"The filters are product=, branch=, version=, label=KEY=VALUE and imported=yes or no. Use * as a\n" +
	"wildcard. The first three accept lists, such as \"product='My App',tools\", and label= can be\n" +
	"repeated.\n\n" +
	"A package is kept as long as at least one limit covers it:\n" +
	"  last=10  keep the 10 newest builds of each product and branch\n" +
	"  days=30  keep packages for 30 days\n" +
	"  used=30  keep packages for 30 days after they were last used\n" +
	"  forever  never delete matching packages\n\n" +
	"Packages with the same version and commit count as one build. A package is never deleted if it is\n" +
	"pinned, is part of a pinned release, contains a file that a kept package needs, or matches no\n" +
	"rule. Imports and system libraries are deleted only by rules with imported=yes or product=system.\n" +
	"Every Git tag pins a release, unless you set --pin-tags. There, * is the only wildcard, and a\n" +
	"pattern that starts with ! excludes tags. Changing the patterns unpins nothing."

const exampleRules = `"version=*nightly* last=10 days=30"`

func retentionCommand(env Env) *cobra.Command {
	return Group("retention", "delete old packages automatically", retentionShow(env), retentionSet(env), retentionPreview(env))
}

func retentionShow(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use: "show", Short: "show the retention rules and when they run", Args: Args(0, 0, ""),
		Example: "  symkeep retention show",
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
	if v.Unpinned != nil {
		lines = append(lines, "unpinned "+taggedText(*v.Unpinned))
	}
	lines = append(lines, render.Rounds(v.RetentionRounds)...)
	if v.Paused {
		lines = append(lines, render.RetentionPause(v.InvalidPinTags))
	}
	_, err := fmt.Fprintln(env.Stdout, strings.Join(lines, "\n"))
	if err == nil && v.Unpinned != nil {
		err = writeUnpinned(env.Stdout, v.Unpinned.Versions)
	}
	if err != nil || v.Forecast == nil {
		return err
	}
	fmt.Fprintf(env.Stdout, "\n%s of %s will be deleted in the next run.\n", render.Number(v.Forecast.Delete), render.Count(v.Forecast.Packages, "good package"))
	return writeForecast(env.Stdout, v)
}

func taggedText(t api.TaggedPackages) string {
	const maxListed = 50
	text := fmt.Sprintf("%s (%s)", render.Count(t.Packages, "package"), render.Size(t.Bytes))
	if len(t.Tags) == 0 {
		return text
	}
	text += " with the tags " + strings.Join(t.Tags[:min(len(t.Tags), maxListed)], ", ")
	if more := t.MoreTags + max(0, len(t.Tags)-maxListed); more > 0 {
		text += " and " + render.Number(more) + " more"
	}
	return text
}

// writeUnpinned lists every version, because a single release may be among thousands of nightlies.
func writeUnpinned(w io.Writer, versions []api.UnpinnedVersion) error {
	if len(versions) == 0 {
		return nil
	}
	rows := [][]string{{"PRODUCT", "VERSION", "PACKAGES", "TAGS", ""}}
	doubtful := 0
	for _, v := range versions {
		note := ""
		if v.MayHaveOtherTag {
			note = "may have had another tag"
			doubtful++
		}
		rows = append(rows, []string{v.Product, v.Version, render.Number(v.Packages), strings.Join(v.Tags, ", "), note})
	}
	fmt.Fprintln(w)
	if err := render.Table(w, rows); err != nil || doubtful == 0 {
		return err
	}
	fmt.Fprintln(w)
	render.Wrap(w, "", fmt.Sprintf("The pushes of %s did not record all the tags of their commits. If such a version is a release, keep it with "+
		"`symkeep package pin PRODUCT VERSION`.", render.Count(doubtful, "version")))
	return nil
}

// writeForecast prints what will expire later, and the losses of each product.
func writeForecast(w io.Writer, v api.Retention) error {
	if v.Forecast == nil {
		return nil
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
	pinTags        []string
	none           bool
	unpinOtherTags bool
}

func (f *retentionFlags) add(c *cobra.Command) {
	c.Flags().StringSliceVar(&f.pinTags, "pin-tags", nil, "always keep packages with a Git tag that matches these `PATTERNS`; pass \"\" for none (default *)")
	c.Flags().BoolVar(&f.unpinOtherTags, "unpin-other-tags", false, "unpin the stored packages whose tags are excluded, or match neither v* nor --pin-tags")
	c.Flags().SetAnnotation("unpin-other-tags", OnlyTyped, nil)
}

// request returns the change that the flags and the typed rules ask for. A mistake in a rule is a usage error.
func (f *retentionFlags) request(cmd *cobra.Command, typed []string) (api.RetentionRequest, error) {
	r := api.RetentionRequest{UnpinOtherTags: f.unpinOtherTags}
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
	var yes bool
	c := &cobra.Command{
		Use: "set RULE...", Short: "replace the retention rules",
		Long: "Free disk space by automatically deleting builds that you no longer need. The rules that you pass\n" +
			"replace all existing rules, so try them with `symkeep retention preview` first.\n\n" + retentionHelp,
		Example: "  symkeep retention set " + exampleRules + "\n  symkeep retention set --none\n" +
			"  symkeep retention set --pin-tags \"v*,release-*\" --unpin-other-tags",
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.none && len(args) > 0 {
				return errmsg.New(ErrUsage, remedy.Say("pass one or the other"), "--none cannot be combined with rules")
			}
			if !f.none && len(args) == 0 && !cmd.Flags().Changed("pin-tags") && !f.unpinOtherTags {
				return errmsg.New(ErrUsage, remedy.Say("pass at least one rule, or --none to keep every package"), "no rules given")
			}
			req, err := f.request(cmd, args)
			if err != nil {
				return err
			}
			if f.unpinOtherTags && !yes {
				if err := showPreview(cmd.Context(), env, &r, req); err != nil {
					return err
				}
				return ErrNeedsYes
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
	c.Flags().BoolVar(&yes, "yes", false, "carry out --unpin-other-tags, which otherwise does a dry run")
	c.Flags().SetAnnotation("yes", OnlyTyped, nil)
	return c
}

func retentionPreview(env Env) *cobra.Command {
	var r remote
	var f retentionFlags
	limit := previewLimit
	c := &cobra.Command{
		Use: "preview [RULE...]", Short: "do a dry run to see what retention rules would delete",
		Long: "See which packages retention would delete, now and later, without changing anything. Pass rules\n" +
			"to try them out, or omit them to preview the current rules.\n\n" + retentionHelp,
		Example: "  symkeep retention preview\n  symkeep retention preview \"branch=feature/* days=30\" --limit 1000",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if limit < 0 || limit > api.MaxRetentionPreview {
				return Usage("invalid --limit %d: expected a number up to %d, or 0 for all", limit, api.MaxRetentionPreview)
			}
			req, err := f.request(cmd, args)
			if err != nil {
				return err
			}
			req.Limit = cmp.Or(limit, api.MaxRetentionPreview)
			return showPreview(cmd.Context(), env, &r, req)
		},
	}
	r.flags(c.Flags())
	f.add(c)
	c.Flags().IntVar(&limit, "limit", limit, "maximum number of packages to list; 0 for all")
	return c
}

// previewLimit is the number of packages that a preview lists by default.
const previewLimit = 50

func showPreview(ctx context.Context, env Env, r *remote, req api.RetentionRequest) error {
	req.Limit = cmp.Or(req.Limit, previewLimit)
	v, err := sendLong(ctx, &r.Servers, (*api.Client).PreviewRetention, req)
	if err != nil {
		return err
	}
	defer func() {
		if len(v.InvalidPinTags) > 0 {
			render.Wrap(env.Stderr, "note: ", render.RetentionPause(v.InvalidPinTags))
		} else if v.Paused {
			render.Wrap(env.Stderr, "note: ", render.RetentionPaused+": nothing is deleted until you save the rules again")
		}
		printWarnings(env, v.Retention)
	}()
	if r.json {
		return render.WriteJSON(env.Stdout, v)
	}
	return writePreview(env.Stdout, v)
}

func writePreview(w io.Writer, v api.RetentionPreview) error {
	if v.Unpinned != nil {
		render.Wrap(w, "", "This would unpin "+taggedText(*v.Unpinned)+".")
		if err := writeUnpinned(w, v.Unpinned.Versions); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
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
	fmt.Fprintf(w, "\n%d of %s would be deleted. That frees %s per replica; another %s is shared with other packages and will not be freed.\n",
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
	if err := render.Table(w, rows); err != nil || len(v.Listed) == v.Packages {
		return err
	}
	return NoteCut(w, len(v.Listed), render.Count(v.Packages, "package"), "`symkeep retention preview --limit 0`")
}
