// Package upstream implements the command `symkeep upstream`, which shows and changes the other symbol servers that a cluster asks
// for files that no package has. Only the nodes contact these servers.
package upstream

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/ops"
)

// Command is `symkeep upstream`.
func Command(env ops.Env) *cobra.Command {
	c := ops.Group("upstream", "proxy and cache other symbol servers",
		addCommand(env), listCommand(env), testCommand(env), publicCommand(env), removeCommand(env))
	c.Long = "Serve Windows, Linux and third-party symbols from the same address as your own. When a requested\n" +
		"file is not in any package, the cluster downloads it from an upstream symbol server, verifies it\n" +
		"and caches it. No upstreams are configured by default."
	return c
}

// A remote has the values of the flags that say how to reach a cluster, and whether to print JSON.
type remote struct {
	ops.Servers
	json bool
}

func (r *remote) flags(f *pflag.FlagSet) {
	r.Add(f)
	ops.JSONFlag(f, &r.json)
}

func (r *remote) printer(env ops.Env) ops.Printer { return ops.Printer{Env: env, JSON: r.json} }

func removeCommand(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "remove NAME",
		Short:   "remove an upstream and delete its cached files",
		Example: "  symkeep upstream remove unity",
		Args:    ops.Args(1, 1, "one NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			list, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).RemoveUpstream, api.RemoveUpstreamRequest{Name: args[0]})
			if err != nil {
				return err
			}
			return r.printer(env).Line(list, "upstream %s was removed: its cached files are no longer served and will be deleted", args[0])
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}
