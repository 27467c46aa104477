package cluster

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

func trustCommand(env ops.Env) *cobra.Command {
	c := ops.Group("trust", "manage OpenID Connect access for CI jobs and single sign-on (SSO)", trustAdd(env), trustList(env), trustRemove(env))
	c.Long = "Let CI jobs push without a stored secret, and let people log in to the web interface with single\n" +
		"sign-on (SSO). Trust rules define which OpenID Connect (OIDC) identities are accepted and which\n" +
		"role they receive.\n\n" +
		"In a CI job, `symkeep push` automatically exchanges the job's OIDC token for a cluster token that\n" +
		"is valid for one hour. For SSO, also start the nodes with --login-issuer and --login-client."
	return c
}

// ruleFlags has the values of the flags that describe a rule for CI jobs.
type ruleFlags struct {
	rule           api.JobRule
	role           string
	claims         []string
	github, gitlab string
	personalTokens *time.Duration
}

func (r *ruleFlags) add(f *pflag.FlagSet) {
	f.StringVar(&r.github, "github", "", "trust the GitHub repository with this numeric `ID`; look it up with `gh api repos/OWNER/NAME --jq .id`")
	f.StringVar(&r.gitlab, "gitlab", "", "trust the GitLab project with this numeric `ID`, which is shown on the project page")
	f.StringVar(&r.rule.Issuer, "issuer", "", "trust tokens from the issuer at `URL`; not needed for github.com or gitlab.com")
	f.StringVar(&r.rule.KeysURL, "jwks-url", "", "fetch the issuer's signing keys from `URL` (default: discover them on the issuer's host)")
	f.StringVar(&r.rule.Audience, "audience", "", "require `TEXT` as the token's audience; for SSO, use the client ID (default: "+oidc.Audience+", or the fixed audience of Azure Pipelines)")
	f.StringArrayVar(&r.claims, "claim", nil, "require a `NAME=VALUE` claim, such as ref=refs/heads/main; * in VALUE matches any text; may be repeated")
	f.StringVar(&r.role, "role", "", "grant this `ROLE`: reader, push-only, pusher or operator (required)")
	f.StringArrayVar(&r.rule.Products, "product", nil, "allow access only to `PRODUCT[,PRODUCT]` (default: all)")
	f.BoolVar(&r.rule.NoSources, "no-sources", false, "deny a reader access to source files")
	r.personalTokens = ops.LifetimeFlag(f, "personal-tokens", "let users create their own read-only tokens, valid for at most `TIME`, such as 90d")
	f.BoolVar(&r.rule.Replace, "replace", false, "remove the existing rule with the same LABEL")
	f.SetAnnotation("replace", ops.OnlyTyped, nil)
}

// parse returns the rule. All errors are usage errors.
func (r *ruleFlags) parse(f *pflag.FlagSet) (api.JobRule, error) {
	rule := r.rule
	rule.PersonalTokenMillis = r.personalTokens.Milliseconds()
	rule.Claims = map[string]string{}
	for _, c := range r.claims {
		name, value, _ := strings.Cut(c, "=")
		if _, twice := rule.Claims[name]; name == "" || value == "" || twice {
			return rule, ops.Usage("invalid --claim %q: expected NAME=VALUE, with each name used only once", c)
		}
		rule.Claims[name] = value
	}
	rule.Wildcards = oidc.HasWildcard(rule.Claims)
	var err error
	if rule.Issuer, err = (oidc.Project{GitHub: r.github, GitLab: r.gitlab}).Require(rule.Issuer, rule.Claims); err != nil {
		return rule, ops.Usage("%w", err)
	}
	products, productsErr := catalog.ParseGrantedProducts(rule.Products...)
	rule.Products = products
	switch {
	case productsErr != nil:
		return rule, ops.Usage("--product %w", productsErr)
	case f.Changed("personal-tokens") && rule.PersonalTokenMillis == 0:
		return rule, errmsg.New(ops.ErrUsage, remedy.Say("omit the flag to allow none"), "--personal-tokens needs a maximum lifetime, such as 90d")
	case rule.Issuer == "":
		return rule, errmsg.New(ops.ErrUsage, remedy.Say("pass --github, --gitlab or --issuer"), "no issuer given")
	case len(rule.Claims) == 0:
		return rule, ops.Usage("no claim given: without --claim, the rule would accept every identity from %s", rule.Issuer)
	case r.role == "":
		return rule, errmsg.New(ops.ErrUsage, remedy.Say("set --role to push-only for CI jobs, or to reader, pusher or operator"), "no role given")
	}
	if rule.Role, err = catalog.ParseRole(r.role); err != nil {
		return rule, ops.Usage("--role: %w", err)
	}
	if rule.Audience == "" && !f.Changed("audience") {
		rule.Audience = oidc.DefaultAudience(rule.Issuer)
	}
	return rule, nil
}

func trustAdd(env ops.Env) *cobra.Command {
	var r remote
	var flags ruleFlags
	c := &cobra.Command{
		Use:   "add {--github ID | --gitlab ID | --issuer URL --claim NAME=VALUE} --role ROLE [LABEL]",
		Short: "grant access to a project's CI jobs or to SSO users",
		Long: "Grant access to CI jobs or users whose OpenID Connect token matches the issuer, the audience and\n" +
			"all the claims that you specify. If several rules match, their permissions are combined. LABEL is\n" +
			"an optional name, such as the project name. To change a rule, add it under its LABEL with\n" +
			"--replace.\n\n" +
			"For CI jobs, use --role push-only. It allows pushing, pinning and release checks. The pusher\n" +
			"role can also delete and purge releases, and read source files.\n\n" +
			"A project's rule also matches its pull request jobs. On GitHub, add --claim event_name=push and\n" +
			"--claim ref=refs/heads/main to accept only pushes to main. On GitLab, add --claim\n" +
			"ref_protected=true to accept only protected branches.\n\n" +
			"For single sign-on, set --audience to the client ID. A rule with --claim email=ADDRESS\n" +
			"automatically requires email_verified=true as well. For a nested claim, join the names with\n" +
			"dots, as in --claim realm_access.roles=reader.\n\n" +
			"With --personal-tokens, those users can create read-only tokens on the Connect page. To change the\n" +
			"limit, add the same rule again. This revokes the tokens that exceed the new limit, or all of them\n" +
			"if you omit the flag.",
		Example: "  symkeep cluster trust add --github 123456789 --role push-only --product app acme/app\n" +
			"  symkeep cluster trust add --gitlab 4711 --issuer https://gitlab.example.org --role push-only --product app\n" +
			"  symkeep cluster trust add --issuer https://agent.buildkite.com --claim organization_id=ORG --claim pipeline_id=PIPELINE --role push-only --product app\n" +
			"  symkeep cluster trust add --issuer https://sso.example.org --audience symkeep-web --claim groups=developers --role reader",
		Args: ops.Args(0, 1, "at most one LABEL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			rule, err := flags.parse(cmd.Flags())
			if err != nil {
				return err
			}
			rule.Label = strings.Join(args, "")
			added, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).AddJobRule, rule)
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
		Short:   "list the trust rules for CI jobs and SSO users",
		Example: "  symkeep cluster trust list",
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
		Use:   "remove {ID | LABEL}",
		Short: "remove a trust rule",
		Long: "Remove a trust rule so that it accepts no new logins. CI jobs that have already received a\n" +
			"cluster token can keep using it for up to an hour. Personal tokens that depend on the rule are\n" +
			"revoked immediately.",
		Example: "  symkeep cluster trust remove 3fa90c11d2e4",
		Args:    ops.Args(1, 1, "one rule's ID or label"),
		RunE: func(cmd *cobra.Command, args []string) error {
			removed, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).RemoveJobRule, api.RemoveJobRuleRequest{ID: args[0]})
			if err != nil {
				return err
			}
			render.WriteHints(env.Stderr, removed.LimitHints)
			name := removed.ID
			if removed.Label != "" {
				name += " (" + removed.Label + ")"
			}
			return r.printer(env).Line(removed, "removed the trust rule %s", name)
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
	role := string(r.Role)
	if r.PersonalTokenMillis > 0 {
		role += ", " + render.PersonalTokens(r)
	}
	issuer := r.Issuer
	if r.KeysURL != "" {
		issuer += " (keys: " + r.KeysURL + ")"
	}
	return []string{r.ID, issuer, r.Audience, strings.Join(claims, " "), role, products, render.OrDash(r.Label)}
}
