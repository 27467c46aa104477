package cluster

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/ops"
)

func mailCommand(env ops.Env) *cobra.Command {
	return ops.Group("mail", "show and change who gets mail about verdicts and alarms", mailShow(env), mailSet(env))
}

func mailShow(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "show",
		Short:   "show who gets mail about verdicts and alarms",
		Example: "  symkeep cluster mail show --server https://symbols:8480",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			m, err := ops.Ask(cmd.Context(), &r.Servers, (*api.Client).Mail)
			return r.printMail(env, m, err)
		},
	}
	r.flags(c.Flags())
	return c
}

func mailSet(env ops.Env) *cobra.Command {
	var r remote
	var from string
	var to []string
	c := &cobra.Command{
		Use:   "set",
		Short: "change who gets mail about verdicts and alarms",
		Long: "Changes the sender, the recipients, or both. Mail that is still waiting goes to the new\n" +
			"addresses within an hour. Each node has its own mail relay, see --smtp-url of `symkeep node`.",
		Example: "  symkeep cluster mail set --to dev@example.org,qa@example.org --server https://symbols:8480\n" +
			"  symkeep cluster mail set --to '' --server https://symbols:8480",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			var req api.MailRequest
			if cmd.Flags().Changed("from") {
				req.From = &from
			}
			if cmd.Flags().Changed("to") {
				req.To = &to
			}
			if req.From == nil && req.To == nil {
				return ops.Usage("nothing to set: pass --from or --to")
			}
			m, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).SetMail, req)
			return r.printMail(env, m, err)
		},
	}
	r.flags(c.Flags())
	c.Flags().StringVar(&from, "from", "", "`ADDRESS` of the sender")
	c.Flags().StringSliceVar(&to, "to", nil, "`ADDRESS[,ADDRESS]` of the recipients; '' turns all mail off")
	ops.AcceptYes(c.Flags())
	return c
}

func (r *remote) printMail(env ops.Env, m api.ClusterMail, err error) error {
	switch {
	case err != nil:
		return err
	case len(m.To) == 0:
		return r.printer(env).Line(m, "nobody gets mail")
	}
	return r.printer(env).Line(m, "mail goes to %s, from %s", strings.Join(m.To, ", "), m.From)
}

// urlCommand shows and changes the URL of the cluster in mails. It is a part of the mail settings.
func urlCommand(env ops.Env) *cobra.Command {
	return ops.Group("url", "show and change the URL of the cluster in mails and on the page Connect", urlShow(env), urlSet(env), urlRemove(env))
}

func urlShow(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "show",
		Short:   "show the URL of the cluster in mails and on the page Connect",
		Example: "  symkeep cluster url show --server https://symbols:8480",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			m, err := ops.Ask(cmd.Context(), &r.Servers, (*api.Client).Mail)
			return r.printURL(env, m, err)
		},
	}
	r.flags(c.Flags())
	return c
}

func urlSet(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "set URL",
		Short: "set the URL of the cluster in mails and on the page Connect",
		Long: "Notifications, the Connect page and source indexes use this URL. It may be the URL of a load\n" +
			"balancer or of a node. A node accepts http and https on the same port, so each client gets the\n" +
			"scheme that works for it. The URL of a proxy is used unchanged, and the command warns if\n" +
			"debuggers would not trust its certificate.",
		Example: "  symkeep cluster url set https://symbols.example.org --server https://symbols:8480",
		Args:    ops.Args(1, 1, "URL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := catalog.CheckURL(args[0]); err != nil || args[0] == "" {
				return ops.Usage("URL of the cluster: wanted a URL such as https://symbols.example.org, without user, password or query")
			}
			return r.setURL(cmd.Context(), env, strings.TrimRight(args[0], "/"))
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

func urlRemove(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "remove",
		Short:   "remove the URL of the cluster from mails and the page Connect",
		Example: "  symkeep cluster url remove --server https://symbols:8480",
		Args:    ops.Args(0, 0, ""),
		RunE:    func(cmd *cobra.Command, _ []string) error { return r.setURL(cmd.Context(), env, "") },
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

// setURL changes the URL and prints it. Nodes of an older version ignore the request.
func (r *remote) setURL(ctx context.Context, env ops.Env, url string) error {
	m, err := ops.Send(ctx, &r.Servers, (*api.Client).SetMail, api.MailRequest{URL: &url})
	if err == nil && m.URL != url {
		err = fmt.Errorf("the URL is %q, wanted %q: the node runs an older version that ignores the change, upgrade it: %w", m.URL, url, catalog.ErrConflict)
	}
	if err == nil {
		r.warnOfURL(ctx, env, url)
	}
	return r.printURL(env, m, err)
}

func (r *remote) printURL(env ops.Env, m api.ClusterMail, err error) error {
	if err != nil {
		return err
	}
	address := struct {
		URL string `json:"url"`
	}{m.URL}
	if m.URL == "" {
		return r.printer(env).Line(address, "no URL is set, so mails have no links")
	}
	return r.printer(env).Line(address, "%s", m.URL)
}
