package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

func accessCommand(env ops.Env) *cobra.Command {
	var r remote
	var req api.AccessRequest
	c := &cobra.Command{
		Use:   "access",
		Short: "show or change which requests need a token",
		Long: "Control which requests require authentication. Without flags, the command shows the current\n" +
			"settings.\n\n" +
			"Source files need a token whenever the API does, unless you set --sources open. To avoid locking\n" +
			"you out, --api token is rejected until an operator token exists.",
		Example: "  symkeep cluster access\n" +
			"  symkeep cluster access --api token\n" +
			"  symkeep cluster access --debuggers open --data-dir /var/lib/symkeep",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			for name, value := range map[string]string{"api": req.API, "debuggers": req.Debuggers, "sources": req.Sources} {
				if value != api.AccessOpen && value != api.AccessToken && cmd.Flags().Changed(name) {
					return ops.Usage("invalid --%s %q: expected %s or %s", name, value, api.AccessOpen, api.AccessToken)
				}
			}
			var a api.ClusterAccess
			err := r.Do(cmd.Context(), func(ctx context.Context, c *api.Client) (err error) {
				if req == (api.AccessRequest{}) {
					a, err = c.Access(ctx)
				} else {
					a, err = c.SetAccess(ctx, req)
				}
				return err
			})
			if err != nil {
				return err
			}
			if found, do := a.Gap(); found != "" {
				fmt.Fprintf(env.Stderr, "warning: %s:\n         %s\n", found, do)
			} else if a.Warning != "" {
				render.Wrap(env.Stderr, "warning: ", a.Warning)
			}
			return r.printer(env).Line(a, "%s", accessText(a))
		},
	}
	r.flags(c.Flags())
	r.AddDataDir(c.Flags())
	ops.AcceptYes(c.Flags())
	c.Flags().StringVar(&req.API, "api", "", "set `ACCESS` to commands, pushes and metrics: open or token")
	c.Flags().StringVar(&req.Debuggers, "debuggers", "", "set `ACCESS` to symbol downloads: open or token")
	c.Flags().StringVar(&req.Sources, "sources", "", "set `ACCESS` to source code and the list of build IDs: open (same as symbols) or token")
	return c
}

// accessText says in one line which requests need a token.
func accessText(a api.ClusterAccess) string {
	apiClosed, debuggersClosed := a.API == api.AccessToken, a.Debuggers == api.AccessToken
	switch {
	case apiClosed && debuggersClosed:
		return "commands, pushes and debuggers need a token"
	case apiClosed && a.ClosesSources():
		return "commands, pushes and source files need a token, symbols do not"
	case apiClosed:
		return "commands and pushes need a token, symbols and source files do not"
	}
	open := "commands and pushes need no token: anyone who can reach a node has access"
	if a.LocalOnly {
		open = "commands and pushes need no token on the node's own machine, and are refused from others"
	}
	switch {
	case debuggersClosed:
		return open + "; debuggers need a token"
	case a.ClosesSources():
		return open + "; source files need a token"
	}
	return open
}
