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
		Long: "Shows which requests need a token, or changes it. --api is for commands, pushes and metrics,\n" +
			"--debuggers for requests for symbols. --api token fails as long as no operator has a token.",
		Example: "  symkeep cluster access --server https://symbols:8480\n" +
			"  symkeep cluster access --api token --server https://symbols:8480\n" +
			"  symkeep cluster access --debuggers open --data-dir /var/lib/symkeep",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			for name, value := range map[string]string{"api": req.API, "debuggers": req.Debuggers, "sources": req.Sources} {
				if value != api.AccessOpen && value != api.AccessToken && cmd.Flags().Changed(name) {
					return ops.Usage("--%s %q, wanted %s or %s", name, value, api.AccessOpen, api.AccessToken)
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
				return errors.New("the node is too old for --sources, so the sources are not closed: upgrade it")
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
	c.Flags().StringVar(&req.API, "api", "", "`ACCESS` for commands, pushes and metrics: open (nobody needs a token) or token")
	c.Flags().StringVar(&req.Debuggers, "debuggers", "", "`ACCESS` for symbols: open (nobody needs a token) or token")
	c.Flags().StringVar(&req.Sources, "sources", "", "`ACCESS` for source files: open (the same as for symbols) or token")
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
		return "commands, pushes and debuggers need no token: everybody who can reach a node has access"
	case api.ClusterAccess{API: api.AccessToken, Debuggers: api.AccessOpen}:
		return "commands and pushes need a token, debuggers do not"
	case api.ClusterAccess{API: api.AccessOpen, Debuggers: api.AccessToken}:
		return "debuggers need a token, commands and pushes do not"
	case api.ClusterAccess{API: api.AccessToken, Debuggers: api.AccessToken}:
		return "commands, pushes and debuggers need a token"
	}
	return ""
}
