package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/ops"
)

func removeCommand(env ops.Env) *cobra.Command {
	var r remote
	var yes, force bool
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "remove a drained or permanently failed node",
		Long: "Remove a node that has been drained or will not come back. NODE is its name or ID. Without\n" +
			"--yes, the command only shows the plan, including any data loss, the amount of data to copy and\n" +
			"the number of remaining voters.\n\n" +
			"You need --force to remove a running node that has not been drained, or a node that stores\n" +
			"the only replica of a blob.",
		Example: "  symkeep cluster remove n3\n  symkeep cluster remove n3 --yes",
		Args:    ops.Args(1, 1, "one node name or ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			n, err := r.planRemove(cmd.Context(), env, args[0])
			if err != nil {
				return err
			}
			if !yes {
				return ops.ErrNeedsYes
			}
			return r.change(cmd.Context(), env, fmt.Sprintf("%s has been removed", n.Name), func(ctx context.Context, c *api.Client) error {
				return c.ClusterRemove(ctx, api.NodeRequest{Node: string(n.ID), Force: force})
			})
		},
	}
	r.flags(c.Flags())
	ops.YesFlag(c.Flags(), &yes)
	c.Flags().BoolVar(&force, "force", false, "remove the node even if it is still running or data would be lost")
	return c
}

// planRemove prints what happens if a member is removed, and returns the member.
func (r *remote) planRemove(ctx context.Context, env ops.Env, node string) (api.NodeStatus, error) {
	v, err := r.cluster(ctx)
	if err != nil {
		return api.NodeStatus{}, err
	}
	n, err := v.node(node)
	if err != nil {
		return n, err
	}
	lines := []string{fmt.Sprintf("remove %s (%s, %s, %s) from cluster %s of %s",
		n.Name, n.ID, n.Role, stateHeard(n), v.ClusterID, render.Count(len(v.Nodes), "node"))}
	p, err := r.planLayout(ctx, api.LayoutRequest{Remove: []string{string(n.ID)}})
	if ctx.Err() != nil {
		return n, ctx.Err()
	}
	lines = append(lines, lossText(p, err), votesText(v, n), "it can only rejoin with an empty data directory",
		"before the change, the cluster is "+summary(v.ClusterStatus))
	env.PrintPlan(lines...)
	return n, nil
}

// stateHeard describes the state of a member and the time of the last contact. If the server has had no contact with the
// member yet, the text does not call the member dead, because the server may have just started.
func stateHeard(n api.NodeStatus) string {
	switch {
	case n.LastContact < 0 && !n.Running():
		return "no contact yet"
	case n.LastContact < 1000:
		return n.State
	}
	return fmt.Sprintf("%s, last contact %s ago", n.State, spanMS(n.LastContact))
}

// lossText says how many blobs are lost if the members of a plan are removed, and how much is copied.
func lossText(p api.LayoutPlan, err error) string {
	switch {
	case err != nil:
		return fmt.Sprintf("cannot determine which blobs would be lost: %s", errmsg.Line(err))
	case p.LostBlobs > 0:
		return fmt.Sprintf("LOST: %s, because no other node has a replica; if you can still reach the node, drain it first; other nodes will make new replicas (%s)",
			render.Count(p.LostBlobs, "blob"), render.Size(p.MoveBytes))
	}
	return fmt.Sprintf("nothing is lost, because all its blobs are also stored on other nodes; they will make new replicas (%s)", render.Size(p.MoveBytes))
}

// votesText says how many nodes vote after a member is gone. By then the leader has given votes to waiting nodes, or has
// withdrawn the vote of a fourth voter.
func votesText(v view, gone api.NodeStatus) string {
	voters, alive, waiting := 0, 0, 0
	for _, n := range v.Nodes {
		switch {
		case n.ID == gone.ID:
		case n.Role == "voter":
			voters++
			if n.Running() {
				alive++
			}
		case n.State == "alive":
			waiting++
		}
	}
	if voters == 0 && waiting > 0 && gone.Running() { // the only voter gives another node a vote before it leaves
		voters, alive, waiting = 1, 1, waiting-1
	}
	others := render.Count(len(v.Nodes)-1, "node")
	if alive < voters/2+1 {
		return fmt.Sprintf("the node cannot be removed, because the other %s would have no majority (voters: %d, running: %d)", others, voters, alive)
	}
	votes := votersAfter(voters, waiting)
	return fmt.Sprintf("of the other %s, %d will vote, %d of them alive", others, votes, min(alive+waiting, votes))
}

// votersAfter returns the number of voters after the leader has given votes to waiting nodes: five, or else three. With fewer
// than three nodes, the number of voters does not change.
func votersAfter(voters, waiting int) int {
	switch n := voters + waiting; {
	case n >= 5:
		return 5
	case n >= 3:
		return 3
	}
	return voters
}
