package cluster

import (
	"context"
	"errors"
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
			"The API, symbol downloads and source files are configured separately. To avoid locking you out,\n" +
			"--api token is rejected until an operator token exists.",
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
			if req.Sources == api.AccessToken && a.Sources == "" {
				return errors.New("the node is too old to support --sources, so source files are not protected: upgrade it")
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
	c.Flags().StringVar(&req.Sources, "sources", "", "set `ACCESS` to source files: open (same as symbols) or token")
	return c
}

// accessText says in one line which requests need a token. It is empty if the node is of an older version, which does not
// report this.
func accessText(a api.ClusterAccess) string {
	if a.Sources == api.AccessToken {
		a.Sources = ""
		return accessText(a) + "; source files need a token"
	}
	switch (api.ClusterAccess{API: a.API, Debuggers: a.Debuggers, Sources: a.Sources}) {
	case api.ClusterAccess{API: api.AccessOpen, Debuggers: api.AccessOpen}:
		return "commands, pushes and debuggers need no token: anyone who can reach a node has access"
	case api.ClusterAccess{API: api.AccessToken, Debuggers: api.AccessOpen}:
		return "commands and pushes need a token, debuggers do not"
	case api.ClusterAccess{API: api.AccessOpen, Debuggers: api.AccessToken}:
		return "debuggers need a token, commands and pushes do not"
	case api.ClusterAccess{API: api.AccessToken, Debuggers: api.AccessToken}:
		return "commands, pushes and debuggers need a token"
	}
	return ""
}
