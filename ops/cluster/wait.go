package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

func waitCommand(env ops.Env) *cobra.Command {
	var r remote
	var g goal
	var timeout ops.Timeout
	c := &cobra.Command{
		Use:   "wait",
		Short: "wait until the cluster is healthy or has a leader; exit status 4 after --timeout",
		Long: "Waits until one of the servers reports that the cluster is healthy, or meets the conditions of\n" +
			"the flags. Then the command prints the state of the cluster. Until then it prints to standard\n" +
			"error which conditions are not met. It also waits for servers that are down. After --timeout,\n" +
			"the exit status is 4.",
		Example: "  symkeep cluster wait --healthy --server https://symbols:8480\n" +
			"  symkeep cluster wait --healthy --nodes 3 --timeout 2m --server http://a:8480,http://b:8480\n" +
			"  symkeep cluster wait --leader --server https://symbols:8480",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := timeout.Check(); err != nil {
				return err
			}
			if g.nodes < 0 {
				return ops.Usage("--nodes %d, wanted 1 or more", g.nodes)
			}
			g.healthy = g.healthy || !g.leader && g.nodes == 0
			return r.wait(cmd.Context(), env, g, &timeout)
		},
	}
	r.flags(c.Flags())
	timeout.Add(c.Flags(), 5*time.Minute)
	f := c.Flags()
	f.BoolVar(&g.healthy, "healthy", false, "wait until every member has its final role and every blob has all its copies; the default")
	f.BoolVar(&g.leader, "leader", false, "wait until there is a leader")
	f.IntVar(&g.nodes, "nodes", 0, "wait until there are `N` members and all are alive; 0 for any number")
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
			why = append(why, fmt.Sprintf("%s, wanted %d", render.Count(len(st.Nodes), "member"), g.nodes))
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
				tell(err.Error())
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
