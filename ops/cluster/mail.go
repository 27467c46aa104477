package cluster

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

func mailCommand(env ops.Env) *cobra.Command {
	return ops.Group("mail", "manage the default addresses for email notifications", mailShow(env), mailSet(env))
}

func mailShow(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "show",
		Short:   "show the sender and recipients of email notifications",
		Example: "  symkeep cluster mail show",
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
		Short: "set the sender and recipients of email notifications",
		Long: "Choose who receives email about validation results and alarms, and which address it comes from.\n" +
			"Queued messages are sent to the new recipients within an hour.\n\n" +
			"The SMTP server is configured separately on each node, with the --smtp-url flag of\n" +
			"`symkeep node`.",
		Example: "  symkeep cluster mail set --to dev@example.org,qa@example.org\n  symkeep cluster mail set --to ''",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			var req api.MailRequest
			if cmd.Flags().Changed("from") {
				req.From = &from
			}
			if cmd.Flags().Changed("to") {
				req.To = &to
			}
			if req.From == nil && req.To == nil {
				return errmsg.New(ops.ErrUsage, remedy.Say("pass --from or --to"), "nothing to set")
			}
			m, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).SetMail, req)
			return r.printMail(env, m, err)
		},
	}
	r.flags(c.Flags())
	c.Flags().StringVar(&from, "from", "", "send email from `ADDRESS`")
	c.Flags().StringSliceVar(&to, "to", nil, "send email to `ADDRESS[,ADDRESS]`; pass '' to clear the list")
	ops.AcceptYes(c.Flags())
	return c
}

func (r *remote) printMail(env ops.Env, m api.ClusterMail, err error) error {
	switch {
	case err != nil:
		return err
	case len(m.To) == 0:
		return r.printer(env).Line(m, "no email recipients are configured")
	}
	return r.printer(env).Line(m, "email is sent to %s, from %s", strings.Join(m.To, ", "), m.From)
}

// urlCommand shows and changes the URL of the cluster in mails. It is a part of the mail settings.
func urlCommand(env ops.Env) *cobra.Command {
	return ops.Group("url", "manage the public URL used in notifications and on the Connect page", urlShow(env), urlSet(env), urlRemove(env))
}

func urlShow(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "show",
		Short:   "show the cluster's public URL",
		Example: "  symkeep cluster url show",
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
		Short: "set the cluster's public URL",
		Long: "Set the address that appears in notifications, on the Connect page and in source indexes. It can\n" +
			"point to a load balancer or to a node.\n\n" +
			"Nodes accept HTTP and HTTPS on the same port, so each client is given the scheme that works for\n" +
			"it. A proxy's URL is used exactly as given, and the command warns if debuggers would not trust\n" +
			"its certificate.",
		Example: "  symkeep cluster url set https://symbols.example.org",
		Args:    ops.Args(1, 1, "URL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			url, err := catalog.ParseClusterURL(args[0])
			if err != nil || url == "" {
				return ops.Usage("invalid cluster URL: expected a URL such as https://symbols.example.org, without credentials or a query string")
			}
			return r.setURL(cmd.Context(), env, url)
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
		Short:   "clear the cluster's public URL",
		Example: "  symkeep cluster url remove",
		Args:    ops.Args(0, 0, ""),
		RunE:    func(cmd *cobra.Command, _ []string) error { return r.setURL(cmd.Context(), env, "") },
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

// setURL changes the URL and prints it.
func (r *remote) setURL(ctx context.Context, env ops.Env, url string) error {
	m, err := ops.Send(ctx, &r.Servers, (*api.Client).SetMail, api.MailRequest{URL: &url})
	if err == nil {
		r.warnAboutURL(ctx, env, url)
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
		return r.printer(env).Line(address, "no URL is set, so emails contain no links")
	}
	return r.printer(env).Line(address, "%s", m.URL)
}
