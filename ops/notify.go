package ops

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

func notifyCommand(env Env) *cobra.Command {
	c := Group("notify", "manage email, webhook and commit status notifications",
		notifyRules(env), notifySet(env), notifyRemove(env), notifyTest(env), notifyQueue(env), notifyRetry(env))
	c.Long = "Choose who is notified when a package fails validation and when a later push fixes it. By\n" +
		"default, an email is sent to the commit author and to the addresses set with\n" +
		"`symkeep cluster mail`.\n\n" +
		"Add rules to notify other people, call webhooks or set commit statuses. Rules can also forward\n" +
		"cluster alarms (alerts)."
	return c
}

func notifyRules(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "rules",
		Short:   "list the notification rules",
		Example: "  symkeep notify rules",
		Args:    Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			rules, err := Ask(cmd.Context(), &r.Servers, (*api.Client).NotifyRules)
			return r.printNotifyRules(env, rules, err)
		},
	}
	r.flags(c.Flags())
	return c
}

func (r *remote) printNotifyRules(env Env, rules api.NotifyRules, err error) error {
	if err != nil {
		return err
	}
	render.WriteHints(env.Stderr, api.LimitHints{Warnings: rules.Warnings})
	return Printer{env, r.json}.Print(rules, func(w io.Writer) error {
		rows := [][]string{{"NAME", "PRODUCT", "BRANCH", "WHEN", "TO", "REPOSITORIES", "SECRET"}}
		for _, x := range rules.Rules {
			on := make([]string, len(x.On))
			for i, o := range x.On {
				on[i] = string(o)
			}
			to := x.Targets()
			if x.API != "" {
				to += " at " + x.API
			}
			rows = append(rows, []string{x.Name, catalog.FormatNames(x.ProductPatterns()), catalog.FormatNames(x.BranchPatterns()), strings.Join(on, ", "), to, render.OrDash(strings.Join(x.Repos, ", ")), render.OrDash(x.Secret)})
		}
		if len(rules.Default) > 0 {
			rows = append(rows, []string{"(no rule)", "others", "others", "failed, fixed, stuck", strings.Join(rules.Default, ", "), "-", "-"})
		}
		if len(rows) == 1 {
			_, err := fmt.Fprintln(w, "no package notifications are configured")
			return err
		}
		return render.Table(w, rows)
	})
}

func notifySet(env Env) *cobra.Command {
	var r remote
	var rule catalog.NotifyRule
	var on, products, branches []string
	var webhook, github, gitlab string
	c := &cobra.Command{
		Use:   "set NAME {--to ADDRESS | --webhook URL | --github REPO | --gitlab REPO}",
		Short: "create or replace a notification rule",
		Long: "Send notifications to email addresses, a webhook, or a GitHub or GitLab commit status. Use\n" +
			"--product and --branch to limit the rule to certain packages, with * as a wildcard.\n\n" +
			"For matching packages, --to replaces the recipients set with `symkeep cluster mail`. It also\n" +
			"accepts two special values: \"pusher\" is the person who pushed, and \"author\" is the commit author,\n" +
			"or the pusher if the author is unknown.\n\n" +
			"With --on alarm, the rule sends a message whenever a cluster alarm (alert) is raised or cleared.\n" +
			"The default email recipients still receive alarms too.\n\n" +
			"Secrets are stored only on the nodes. Add the secret to each node's --notify-secrets file, then\n" +
			"pass its name with --secret.",
		Example: "  symkeep notify set app --product app --to author,app@example.org\n" +
			"  symkeep notify set chat --webhook https://chat.example.org/hook --secret chat\n" +
			"  symkeep notify set ops --on alarm --webhook https://chat.example.org/hook\n" +
			"  symkeep notify set github --github 'example/*' --secret github\n" +
			"  symkeep notify set gitlab --gitlab 'example/*' --api https://gitlab.example.org/api/v4 --secret gitlab",
		Args: Args(1, 1, "one NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			rule.Name = args[0]
			if err := rule.Select(products, branches); err != nil {
				return Usage("--%w", err)
			}
			for _, o := range on {
				rule.On = append(rule.On, catalog.Outcome(o))
			}
			kinds := 0
			for _, k := range []struct{ value, target string }{{webhook, catalog.TargetWebhook + webhook}, {github, catalog.TargetGitHub}, {gitlab, catalog.TargetGitLab}} {
				if k.value != "" {
					rule.To, kinds = append(rule.To, k.target), kinds+1
				}
			}
			if len(rule.To) == 0 || kinds > 1 || kinds == 1 && len(rule.To) > 1 {
				return Usage("specify exactly one of --to, --webhook, --github or --gitlab")
			}
			if repos := github + gitlab; repos != "" {
				rule.Repos = strings.Split(repos, ",")
			}
			rules, err := Send(cmd.Context(), &r.Servers, (*api.Client).SetNotifyRule, rule)
			return r.printNotifyRules(env, rules, err)
		},
	}
	r.flags(c.Flags())
	f := c.Flags()
	f.StringArrayVar(&products, "product", nil, "apply the rule only to `PRODUCT[,PRODUCT]`, such as app* (default: all)")
	f.StringArrayVar(&branches, "branch", nil, "apply the rule only to `BRANCH[,BRANCH]`, such as release/* (default: all)")
	f.StringSliceVar(&on, "on", nil, "notify on `EVENT[,EVENT]`: failed, fixed, good, stuck or alarm (default: failed,fixed,stuck, or failed,good,stuck for commit statuses)")
	f.StringSliceVar(&rule.To, "to", nil, "send email to `ADDRESS[,ADDRESS]`; also accepts author and pusher")
	f.StringSliceVar(&rule.Domains, "domain", nil, "email authors and pushers only at `DOMAIN[,DOMAIN]`, such as *.example.org (default: the domains of the cluster's email addresses)")
	f.StringVar(&webhook, "webhook", "", "post JSON to `URL`, in which {secret} is replaced with the secret")
	f.StringVar((*string)(&rule.Format), "format", "", "webhook payload `FORMAT`: full, text (for Google Chat and Discord) or teams (default full)")
	f.StringVar(&github, "github", "", "set commit statuses in the GitHub repositories `REPO[,REPO]`, such as example/*")
	f.StringVar(&gitlab, "gitlab", "", "set commit statuses in the GitLab repositories `REPO[,REPO]`")
	f.StringVar(&rule.API, "api", "", "use the API at `URL`, for self-hosted GitHub or GitLab")
	f.StringVar(&rule.Secret, "secret", "", "use the secret called `NAME` to sign webhooks or to authenticate with GitHub or GitLab")
	AcceptYes(c.Flags())
	return c
}

func notifyRemove(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "remove NAME",
		Short:   "remove a notification rule",
		Example: "  symkeep notify remove chat",
		Args:    Args(1, 1, "one NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			rules, err := Send(cmd.Context(), &r.Servers, (*api.Client).RemoveNotifyRule, api.RemoveNotifyRuleRequest{Name: args[0]})
			return r.printNotifyRules(env, rules, err)
		},
	}
	r.flags(c.Flags())
	AcceptYes(c.Flags())
	return c
}

func notifyTest(env Env) *cobra.Command {
	var r remote
	var pkg string
	c := &cobra.Command{
		Use:   "test [RULE]",
		Short: "send a test notification",
		Long: "Send a test notification for one rule, or for all rules. The exit status is 1 if a delivery\n" +
			"fails.\n\n" +
			"The test is sent by the node at --server, whereas real notifications are sent by the leader. Any\n" +
			"node can become the leader, so test each one.",
		Example: "  symkeep notify test --server https://n2:8480\n" +
			"  symkeep notify test github --package 01JD3Z0000000000000000ABCD --server https://n2:8480",
		Args: Args(0, 1, "at most one RULE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req := api.NotifyTestRequest{Rule: strings.Join(args, "")}
			if pkg != "" {
				var err error
				if req.Package, err = r.packageID(cmd.Context(), pkg); err != nil {
					return fmt.Errorf("--package: %w", err)
				}
			}
			answer, err := Send(cmd.Context(), &r.Servers, (*api.Client).TestNotify, req)
			if err != nil {
				return err
			}
			return r.printTest(env, answer)
		},
	}
	r.flags(c.Flags())
	c.Flags().StringVar(&pkg, "package", "", "use the package with this `ID` in the test; required for commit statuses")
	return c
}

func (r *remote) printTest(env Env, answer api.NotifyTestResponse) error {
	render.WriteHints(env.Stderr, api.LimitHints{Warnings: answer.Warnings})
	err := Printer{env, r.json}.Print(answer, func(w io.Writer) error {
		if len(answer.Results) == 0 {
			_, err := fmt.Fprintln(w, "there are no recipients: add a rule with `symkeep notify set`")
			return err
		}
		for _, x := range answer.Results {
			result := "accepted"
			if x.Error != "" {
				result = x.Error
			}
			if _, err := fmt.Fprintln(w, render.Clean(fmt.Sprintf("%s: %s: %s", answer.Node, x.Target, result))); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil && slices.ContainsFunc(answer.Results, func(x api.NotifyTestResult) bool { return x.Error != "" }) {
		return &ExitError{Code: ExitFailure}
	}
	return err
}

func notifyQueue(env Env) *cobra.Command {
	limit := api.DefaultQueued
	var r remote
	c := &cobra.Command{
		Use:   "queue",
		Short: "list pending and permanently failed notifications",
		Long: "List the notifications that have not reached all their recipients, with the reason. If a\n" +
			"destination is down, only the notifications that were tried show an error.",
		Example: "  symkeep notify queue",
		Args:    Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 0 || limit > api.MaxQueued {
				return Usage("invalid --limit %d: expected a number up to %d, or 0 for all", limit, api.MaxQueued)
			}
			queue, err := Send(cmd.Context(), &r.Servers, (*api.Client).NotifyQueue, cmp.Or(limit, api.MaxQueued))
			if err != nil {
				return err
			}
			return r.printQueue(env, queue)
		},
	}
	c.Flags().IntVar(&limit, "limit", limit, "maximum number of waiting and of failed notifications; 0 for all")
	r.flags(c.Flags())
	return c
}

func (r *remote) printQueue(env Env, queue api.NotifyQueue) error {
	return Printer{env, r.json}.Print(queue, func(w io.Writer) error {
		if len(queue.Notices) == 0 {
			_, err := fmt.Fprintln(w, "no notifications are waiting")
			return err
		}
		rows := [][]string{{"ID", "ABOUT", "SINCE", "STATE", "SENT TO", "LAST ERROR"}}
		for _, x := range queue.Notices {
			state := "waiting"
			if x.State == catalog.NoticeDropped {
				state = "failed"
			}
			rows = append(rows, []string{strconv.FormatUint(x.ID, 10), x.About, render.When(w, x.At, time.Now()), state, render.OrDash(strings.Join(x.Told, ", ")), render.OrDash(x.Error)})
		}
		if err := render.Table(w, rows); err != nil || !queue.More {
			return err
		}
		return NoteCut(w, len(queue.Notices), render.Count(queue.Total, "notification"), "--limit 0")
	})
}

func notifyRetry(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "retry [ID...]",
		Short: "retry undelivered notifications now",
		Long: "Retry the notifications with the given IDs, or all that have not been delivered,\n" +
			"including permanent failures. Recipients who have already received a notification will not\n" +
			"receive it again.",
		Example: "  symkeep notify retry",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			var req api.NotifyRetryRequest
			for _, a := range args {
				id, err := strconv.ParseUint(a, 10, 64)
				if err != nil {
					return errmsg.New(ErrUsage, remedy.Say("see `symkeep notify queue`"), "invalid notification ID %q", a)
				}
				req.IDs = append(req.IDs, id)
			}
			answer, err := Send(cmd.Context(), &r.Servers, (*api.Client).RetryNotices, req)
			if err != nil {
				return err
			}
			return Printer{env, r.json}.Line(answer, "retrying %s: run `symkeep notify queue` to check for failures", render.Count(answer.Retried, "notification"))
		},
	}
	r.flags(c.Flags())
	AcceptYes(c.Flags())
	return c
}
