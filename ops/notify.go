package ops

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

func notifyCommand(env Env) *cobra.Command {
	c := Group("notify", "set who is notified about packages and alarms, and list notifications that did not arrive",
		notifyRules(env), notifySet(env), notifyRemove(env), notifyTest(env), notifyQueue(env), notifyRetry(env))
	c.Long = "The cluster notifies people if a package fails, and when the next package is good again. Without\n" +
		"a rule, the mail goes to the author of the commit and to the addresses of\n" +
		"`symkeep cluster mail`. Rules with --on alarm send alarms (alerts) to chats, webhooks or email."
	return c
}

func notifyRules(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "rules",
		Short:   "list the rules: who is notified about which packages",
		Example: "  symkeep notify rules --server https://symbols:8480",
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
	return Printer{env, r.json}.Print(rules, func(w io.Writer) error {
		rows := [][]string{{"RULE", "PRODUCT", "BRANCH", "IF", "TELL", "REPOSITORIES", "SECRET"}}
		for _, x := range rules.Rules {
			on := make([]string, len(x.On))
			for i, o := range x.On {
				on[i] = string(o)
			}
			to := x.Targets()
			if x.API != "" {
				to += " at " + x.API
			}
			rows = append(rows, []string{x.Name, orAll(x.Product), orAll(x.Branch), strings.Join(on, ", "), to, render.OrDash(strings.Join(x.Repos, ", ")), render.OrDash(x.Secret)})
		}
		if len(rules.Default) > 0 {
			rows = append(rows, []string{"(no rule)", "others", "others", "failed, fixed, stuck", strings.Join(rules.Default, ", "), "-", "-"})
		}
		if len(rows) == 1 {
			_, err := fmt.Fprintln(w, "nobody is notified about packages")
			return err
		}
		return render.Table(w, rows)
	})
}

func orAll(pattern string) string {
	if pattern == "" {
		return "all"
	}
	return pattern
}

func notifySet(env Env) *cobra.Command {
	var r remote
	var rule catalog.NotifyRule
	var on []string
	var webhook, github, gitlab string
	c := &cobra.Command{
		Use:   "set NAME {--to ADDRESS | --webhook URL | --github REPO | --gitlab REPO}",
		Short: "add a rule, or replace the rule with that name",
		Long: "A rule applies to the packages of a product and branch. * stands for any text. For these\n" +
			"packages, --to replaces the addresses of `symkeep cluster mail`. It also accepts two names:\n" +
			"author is the author of the commit, or else the person who pushed, and pusher is always the\n" +
			"person who pushed.\n\n" +
			"With --on alarm, the rule sends every alarm (alert) of the cluster, and another message when the\n" +
			"alarm clears. The addresses of `symkeep cluster mail` still get alarms too.\n\n" +
			"Secrets are stored only on the nodes. --secret is the name of a secret in the file that each\n" +
			"node reads with --notify-secrets.",
		Example: "  symkeep notify set app --product app --to author,app@example.org --server https://symbols:8480\n" +
			"  symkeep notify set chat --webhook https://chat.example.org/hook --secret chat --server https://symbols:8480\n" +
			"  symkeep notify set ops --on alarm --webhook https://chat.example.org/hook --server https://symbols:8480\n" +
			"  symkeep notify set github --github 'example/*' --secret github --server https://symbols:8480\n" +
			"  symkeep notify set gitlab --gitlab 'example/*' --api https://gitlab.example.org/api/v4 --secret gitlab --server https://symbols:8480",
		Args: Args(1, 1, "one NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			rule.Name = args[0]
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
				return Usage("wanted one of --to, --webhook, --github and --gitlab")
			}
			if repos := github + gitlab; repos != "" {
				rule.Repos = strings.Split(repos, ",")
			}
			rules, err := Send(cmd.Context(), &r.Servers, (*api.Client).SetNotifyRule, rule)
			if err == nil && lacksFormat(rules, rule) {
				err = fmt.Errorf("rule %q was stored without --format: the node runs an older version: upgrade the cluster, and repeat the command: %w", rule.Name, catalog.ErrConflict)
			}
			return r.printNotifyRules(env, rules, err)
		},
	}
	r.flags(c.Flags())
	f := c.Flags()
	f.StringVar(&rule.Product, "product", "", "`PRODUCT`, such as app* (default all)")
	f.StringVar(&rule.Branch, "branch", "", "`BRANCH`, such as release/* (default all)")
	f.StringSliceVar(&on, "on", nil, "`EVENT[,EVENT]` to notify about: failed, fixed, good, stuck or alarm (default failed,fixed,stuck; for --github and --gitlab failed,good,stuck)")
	f.StringSliceVar(&rule.To, "to", nil, "`ADDRESS[,ADDRESS]` of people who get mail; can also be author or pusher")
	f.StringSliceVar(&rule.Domains, "domain", nil, "`DOMAIN[,DOMAIN]` at which author and pusher get mail, such as *.example.org (default the domains of the cluster's addresses)")
	f.StringVar(&webhook, "webhook", "", "`URL` that receives a JSON description; the secret replaces {secret} in it")
	f.StringVar((*string)(&rule.Format), "format", "", "`FORMAT` of the webhook: full, text for Google Chat and Discord, or teams (default full)")
	f.StringVar(&github, "github", "", "`REPO[,REPO]` on GitHub whose commits get a status, such as example/*")
	f.StringVar(&gitlab, "gitlab", "", "`REPO[,REPO]` on GitLab whose commits get a status")
	f.StringVar(&rule.API, "api", "", "`URL` of the API, if you run GitHub or GitLab yourself")
	f.StringVar(&rule.Secret, "secret", "", "`NAME` of the secret that signs webhooks, or of the token for GitHub or GitLab")
	AcceptYes(c.Flags())
	return c
}

// lacksFormat reports whether a node has ignored the format of a rule, as nodes of an older version do.
func lacksFormat(stored api.NotifyRules, rule catalog.NotifyRule) bool {
	return rule.Format != "" && !strings.EqualFold(string(rule.Format), string(catalog.FormatFull)) &&
		slices.ContainsFunc(stored.Rules, func(r catalog.NotifyRule) bool { return r.Name == rule.Name && r.Format == "" })
}

func notifyRemove(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "remove NAME",
		Short:   "remove a rule",
		Example: "  symkeep notify remove chat --server https://symbols:8480",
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
		Short: "send a test to one rule or to all",
		Long: "The node at --server sends the test itself. Other notifications come from the leader. Every node\n" +
			"may become the leader, so test each of them. The exit status is 1 if a test was not accepted.",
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
	c.Flags().StringVar(&pkg, "package", "", "`ID` of the package that the test is about; a commit status needs one")
	return c
}

func (r *remote) printTest(env Env, answer api.NotifyTestResponse) error {
	err := Printer{env, r.json}.Print(answer, func(w io.Writer) error {
		if len(answer.Results) == 0 {
			_, err := fmt.Fprintln(w, "there are no recipients: `symkeep notify set` adds a rule")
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
	var r remote
	c := &cobra.Command{
		Use:   "queue",
		Short: "list notifications that wait or have failed for good",
		Long: "Lists notifications that did not reach all recipients, with the reason. If a mail relay or\n" +
			"server is down, only the first notification has a reason, and the others wait for it.",
		Example: "  symkeep notify queue --server https://symbols:8480",
		Args:    Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			queue, err := Ask(cmd.Context(), &r.Servers, (*api.Client).NotifyQueue)
			if err != nil {
				return err
			}
			return r.printQueue(env, queue)
		},
	}
	r.flags(c.Flags())
	return c
}

func (r *remote) printQueue(env Env, queue api.NotifyQueue) error {
	return Printer{env, r.json}.Print(queue, func(w io.Writer) error {
		if len(queue.Notices) == 0 {
			_, err := fmt.Fprintln(w, "no notifications are waiting")
			return err
		}
		rows := [][]string{{"ID", "ABOUT", "SINCE", "STATE", "SENT TO", "REASON"}}
		for _, x := range queue.Notices {
			state := "waits"
			if x.State == catalog.NoticeDropped {
				state = "failed"
			}
			rows = append(rows, []string{strconv.FormatUint(x.ID, 10), x.About, render.When(w, x.At, time.Now()), state, render.OrDash(strings.Join(x.Told, ", ")), render.OrDash(x.Error)})
		}
		return render.Table(w, rows)
	})
}

func notifyRetry(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "retry [ID...]",
		Short: "send notifications now",
		Long: "Sends all notifications that `symkeep notify queue` lists, or only those with the given IDs,\n" +
			"even if they have failed for good. Recipients who already have a notification do not get it\n" +
			"again.",
		Example: "  symkeep notify retry --server https://symbols:8480",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			var req api.NotifyRetryRequest
			for _, a := range args {
				id, err := strconv.ParseUint(a, 10, 64)
				if err != nil {
					return Usage("%q: wanted an ID that symkeep notify queue lists", a)
				}
				req.IDs = append(req.IDs, id)
			}
			answer, err := Send(cmd.Context(), &r.Servers, (*api.Client).RetryNotices, req)
			if err != nil {
				return err
			}
			return Printer{env, r.json}.Line(answer, "%s sent now: `symkeep notify queue` lists what does not arrive", render.Count(answer.Retried, "notification"))
		},
	}
	r.flags(c.Flags())
	AcceptYes(c.Flags())
	return c
}
