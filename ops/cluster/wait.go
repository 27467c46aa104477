package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/ops"
)

func waitCommand(env ops.Env) *cobra.Command {
	var r remote
	var g goal
	var timeout ops.Timeout
	c := &cobra.Command{
		Use:   "wait",
		Short: "wait until the cluster is healthy or has a leader",
		Long: "Wait for the cluster to become ready, for example in a deployment script. By default, the command\n" +
			"waits until a server reports that the cluster is healthy, then prints the status. Use --leader or\n" +
			"--nodes to wait for other conditions.\n\n" +
			"Unmet conditions are reported on standard error, and unreachable servers are retried. The exit\n" +
			"status is 4 if --timeout expires.",
		Example: "  symkeep cluster wait --healthy\n" +
			"  symkeep cluster wait --healthy --nodes 3 --timeout 2m --server http://a:8480,http://b:8480\n" +
			"  symkeep cluster wait --leader",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := timeout.Check(); err != nil {
				return err
			}
			if g.nodes < 0 {
				return ops.Usage("invalid --nodes %d: expected 1 or more", g.nodes)
			}
			g.healthy = g.healthy || !g.leader && g.nodes == 0
			return r.wait(cmd.Context(), env, g, &timeout)
		},
	}
	r.flags(c.Flags())
	timeout.Add(c.Flags(), 5*time.Minute)
	f := c.Flags()
	f.BoolVar(&g.healthy, "healthy", false, "wait until every node has its final role and all blobs are fully replicated (the default condition)")
	f.BoolVar(&g.leader, "leader", false, "wait until there is a leader")
	f.IntVar(&g.nodes, "nodes", 0, "wait until there are exactly `N` nodes and all of them are running")
	return c
}

// A goal has the conditions of `cluster wait`.
type goal struct {
	healthy, leader bool
	nodes           int
}

// lacks returns a text for each condition that is not met yet.
func (g goal) lacks(st api.ClusterStatus) []string {
	var why []string
	if g.leader && st.Leader == "" {
		why = append(why, "there is no leader")
	}
	if g.nodes > 0 {
		if len(st.Nodes) != g.nodes {
			why = append(why, fmt.Sprintf("%s, expected %d", render.Count(len(st.Nodes), "node"), g.nodes))
		}
		for _, n := range st.Nodes {
			if !n.Running() && !g.healthy { // otherwise st.Reasons has it
				why = append(why, fmt.Sprintf("node %s is %s", n.Name, n.State))
			}
		}
	}
	if g.healthy && !st.Healthy {
		why = append(why, st.Reasons...)
		if len(why) == 0 {
			why = append(why, "not healthy")
		}
	}
	return why
}

func (r *remote) wait(ctx context.Context, env ops.Env, g goal, timeout *ops.Timeout) error {
	var last view
	told := ""
	tell := func(text string) {
		if text != told {
			fmt.Fprintf(env.Stderr, "waiting: %s\n", render.CleanLine(text))
			told = text
		}
	}
	err := timeout.Wait(ctx, func(ctx context.Context) (bool, string, error) {
		st, from, err := r.ClusterState(ctx, func(st api.ClusterStatus) bool { return len(g.lacks(st)) == 0 })
		if err != nil {
			if ctx.Err() == nil && ops.IsTemporary(err) {
				tell(errmsg.Line(err))
			}
			return false, "", err
		}
		last = view{st, from}
		lacks := g.lacks(st)
		why := strings.Join(lacks, "; ")
		if len(lacks) > 0 {
			tell(why)
		}
		return len(lacks) == 0, why, nil
	})
	if last.from == "" {
		return err
	}
	shown := r.printer(env).Print(last.ClusterStatus, func(w io.Writer) error { return writeStatus(w, last) })
	if err == nil {
		err = shown
	}
	return err
}
