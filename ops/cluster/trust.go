package cluster

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/ops"
)

func trustCommand(env ops.Env) *cobra.Command {
	c := ops.Group("trust", "let CI jobs push without a stored secret", trustAdd(env), trustList(env), trustRemove(env))
	c.Long = "A CI system issues an OpenID Connect token to each job. The token says to which project the job\n" +
		"belongs. If a rule accepts it, a node exchanges it for a token of the cluster that is valid for\n" +
		"an hour. `symkeep push` does this by itself."
	return c
}

// ruleFlags has the values of the flags that describe a rule for CI jobs.
type ruleFlags struct {
	rule           api.JobRule
	role           string
	claims         []string
	github, gitlab string
}

func (r *ruleFlags) add(f *pflag.FlagSet) {
	f.StringVar(&r.github, "github", "", "`ID` of a GitHub repository: `gh api repos/OWNER/NAME --jq .id` prints it")
	f.StringVar(&r.gitlab, "gitlab", "", "`ID` of a GitLab project, which its page shows")
	f.StringVar(&r.rule.Issuer, "issuer", "", "`URL` of the issuer of the tokens; with --github or --gitlab only needed if you run the system yourself")
	f.StringVar(&r.rule.Audience, "audience", oidc.Audience, "audience `TEXT` for which the job requests its token")
	f.StringArrayVar(&r.claims, "claim", nil, "`NAME=VALUE` that the token must have, such as ref=refs/heads/main; may be repeated")
	f.StringVar(&r.role, "role", string(catalog.RolePusher), "`ROLE` of the jobs: reader, pusher or operator")
	f.StringSliceVar(&r.rule.Products, "product", nil, "`PRODUCT` that a pusher may change, or that a reader may read; may be repeated (default all)")
	f.BoolVar(&r.rule.NoSources, "no-sources", false, "let a reader read symbols, but no source files")
}

// A ciSystem identifies its projects by a number.
type ciSystem struct{ flag, issuer, claim, find string }

var (
	github = ciSystem{"github", "https://token.actions.githubusercontent.com", "repository_id", "`gh api repos/OWNER/NAME --jq .id` prints it"}
	gitlab = ciSystem{"gitlab", "https://gitlab.com", "project_id", "the page of the project shows it"}
)

// parse returns the rule. All errors are usage errors.
func (r *ruleFlags) parse(f *pflag.FlagSet) (api.JobRule, error) {
	rule := r.rule
	var err error
	if rule.Role, err = catalog.ParseRole(r.role); err != nil {
		return rule, ops.Usage("--role: %w", err)
	}
	rule.Claims = map[string]string{}
	for _, c := range r.claims {
		name, value, _ := strings.Cut(c, "=")
		if _, twice := rule.Claims[name]; name == "" || value == "" || twice {
			return rule, ops.Usage("--claim %q: wanted NAME=VALUE, each name once", c)
		}
		rule.Claims[name] = value
	}
	for _, s := range []struct {
		ciSystem
		id string
	}{{github, r.github}, {gitlab, r.gitlab}} {
		if s.id == "" {
			continue
		}
		if _, err := strconv.ParseUint(s.id, 10, 63); err != nil {
			return rule, ops.Usage("--%s %q: wanted the number of the project, because somebody else can get its name later: %s", s.flag, s.id, s.find)
		}
		if rule.Issuer == "" {
			rule.Issuer = s.issuer
		}
		rule.Claims[s.claim] = s.id
	}
	switch {
	case r.github != "" && r.gitlab != "":
		return rule, ops.Usage("--github and --gitlab: wanted only one of them")
	case f.Changed("product") && len(rule.Products) == 0:
		return rule, ops.Usage("--product is empty: name a product, or omit the flag to allow all products")
	case rule.Issuer == "":
		return rule, ops.Usage("no issuer given: pass --github, --gitlab or --issuer")
	case len(rule.Claims) == 0:
		return rule, ops.Usage("no claim given: without --claim, the rule would accept every project of %s", rule.Issuer)
	}
	return rule, nil
}

func trustAdd(env ops.Env) *cobra.Command {
	var r remote
	var flags ruleFlags
	c := &cobra.Command{
		Use:   "add {--github ID | --gitlab ID | --issuer URL --claim NAME=VALUE} [LABEL]",
		Short: "add a rule that accepts the CI jobs of a project",
		Long: "Adds a rule. It accepts a job if the token of the job comes from the issuer, and has the\n" +
			"audience and all claims. If several rules accept a job, it may do everything that one of them\n" +
			"allows. LABEL is a description for people, such as the name of the project.\n\n" +
			"Jobs for pull requests are jobs of the project, too. On GitHub, --claim event_name=push and\n" +
			"--claim ref=refs/heads/main together accept only pushes to this branch. On GitLab,\n" +
			"--claim ref_protected=true accepts only protected branches.\n\n" +
			"A rule for people who log in to the web interface needs --audience with the client id. A rule\n" +
			"with --claim email=ADDRESS also gets the claim email_verified=true.",
		Example: "  symkeep cluster trust add --github 123456789 --product app acme/app --server https://symbols:8480\n" +
			"  symkeep cluster trust add --gitlab 4711 --issuer https://gitlab.example.org --product app --server https://symbols:8480\n" +
			"  symkeep cluster trust add --issuer https://agent.buildkite.com --claim organization_id=ORG --claim pipeline_id=PIPELINE --product app --server https://symbols:8480",
		Args: ops.Args(0, 1, "at most one LABEL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			rule, err := flags.parse(cmd.Flags())
			if err != nil {
				return err
			}
			rule.Label = strings.Join(args, "")
			added, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).AddJobRule, rule)
			if err == nil && rule.NoSources && !added.NoSources {
				err = fmt.Errorf("the node is too old for --no-sources, so rule %s allows sources: remove it, and upgrade the node", added.ID)
			}
			return r.printJobRules(env, []api.JobRule{added}, err)
		},
	}
	r.flags(c.Flags())
	flags.add(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

func trustList(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "list",
		Short:   "list the rules for CI jobs",
		Example: "  symkeep cluster trust list --server https://symbols:8480",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := ops.Ask(cmd.Context(), &r.Servers, (*api.Client).JobRules)
			return r.printJobRules(env, list.Rules, err)
		},
	}
	r.flags(c.Flags())
	return c
}

func trustRemove(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "remove ID",
		Short:   "remove a rule for CI jobs",
		Long:    "Removes a rule. Jobs that already have a token of the cluster can use it for up to an hour.",
		Example: "  symkeep cluster trust remove 3fa90c11d2e4 --server https://symbols:8480",
		Args:    ops.Args(1, 1, "the ID of a rule"),
		RunE: func(cmd *cobra.Command, args []string) error {
			removed, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).RemoveJobRule, api.RemoveJobRuleRequest{ID: args[0]})
			return r.printJobRules(env, []api.JobRule{removed}, err)
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

// printJobRules prints the rules of an answer, or returns the error of the request.
func (r *remote) printJobRules(env ops.Env, rules []api.JobRule, err error) error {
	if err != nil {
		return err
	}
	rows := [][]string{{"ID", "ISSUER", "AUDIENCE", "CLAIMS", "ROLE", "PRODUCTS", "LABEL"}}
	for _, rule := range rules {
		if rule.Warning != "" {
			render.Wrap(env.Stderr, "warning: ", rule.Warning)
		}
		render.WriteHints(env.Stderr, rule.LimitHints)
		if r.json {
			if err := r.printer(env).Print(rule, nil); err != nil {
				return err
			}
		}
		rows = append(rows, ruleRow(rule))
	}
	switch {
	case r.json:
		return nil
	case len(rules) == 0:
		_, err := fmt.Fprintln(env.Stdout, "there are no rules, so each CI job needs a stored token")
		return err
	}
	return render.Table(env.Stdout, rows)
}

func ruleRow(r api.JobRule) []string {
	claims := render.Pairs(r.Claims)
	products := strings.Join(r.Products, ",")
	if products == "" {
		products = "all"
	}
	if r.NoSources {
		products += " without sources"
	}
	return []string{r.ID, r.Issuer, r.Audience, strings.Join(claims, " "), string(r.Role), products, render.OrDash(r.Label)}
}
