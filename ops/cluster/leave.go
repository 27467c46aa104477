package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

func leaveCommand(env ops.Env) *cobra.Command {
	var r remote
	var timeout ops.Timeout
	var yes bool
	c := &cobra.Command{
		Use:   "leave",
		Short: "permanently remove the node at --server from its cluster",
		Long: "Decommission the running node at --server. It leaves the cluster permanently and shuts down, and\n" +
			"its data directory cannot be reused. Without --yes, the command only shows the plan.\n\n" +
			"If leaving would reduce the number of replicas too far, the node is drained first, which can take\n" +
			"a long time. Interrupting the command does not stop the drain.",
		Example: "  symkeep cluster leave --server http://old-node:8480\n" +
			"  symkeep cluster leave --server http://old-node:8480 --yes",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := errors.Join(r.one("leaves"), timeout.Check()); err != nil {
				return err
			}
			n, copies, err := r.planLeave(cmd.Context(), env)
			if err != nil {
				return err
			}
			if !yes {
				return ops.ErrNeedsYes
			}
			if copies > 0 {
				if err := r.emptyForLeave(cmd.Context(), env, n, &timeout); err != nil {
					return err
				}
			}
			return r.leave(cmd.Context(), env, n.Name)
		},
	}
	r.flags(c.Flags())
	ops.YesFlag(c.Flags(), &yes)
	timeout.Add(c.Flags(), 0)
	return c
}

// planLeave prints what happens if the node at --server leaves. It returns the node, and how many copies other members have
// to make first.
func (r *remote) planLeave(ctx context.Context, env ops.Env) (n api.NodeStatus, copies int64, err error) {
	v, err := r.cluster(ctx)
	if err != nil {
		return n, 0, err
	}
	if n, err = v.node(string(v.AnsweredBy)); err != nil {
		return n, 0, errmsg.New(nil, remedy.Say("stop it instead"), "the node at %s is not part of a cluster", v.from)
	}
	if len(v.Nodes) == 1 {
		return n, 0, errmsg.New(nil, remedy.Say("stop it instead"), "%s is the only member of cluster %s", n.Name, v.ClusterID)
	}
	lines := []string{fmt.Sprintf("%s (%s, %s, at %s) will permanently leave cluster %s of %s and shut down",
		n.Name, n.ID, n.Role, v.from, v.ClusterID, render.Count(len(v.Nodes), "node"))}
	move, err := r.planLayout(ctx, api.LayoutRequest{Remove: []string{string(n.ID)}})
	switch {
	case ctx.Err() != nil:
		return n, 0, ctx.Err()
	case err != nil:
		lines = append(lines, fmt.Sprintf("cannot determine how much data must be copied first: %s", errmsg.Line(err)))
	case move.MoveBlobs > 0:
		lines = append(lines, fmt.Sprintf("it will be drained first: other nodes will make %s (%s)", render.Count(move.MoveBlobs, "replica"), render.Size(move.MoveBytes)))
	}
	env.PrintPlan(append(lines, votesText(v, n), "it can only rejoin with an empty data directory",
		"before the change, the cluster is "+summary(v.ClusterStatus))...)
	return n, move.MoveBlobs, nil
}

// emptyForLeave drains the node. It does not print the end of the drain, because the node leaves right after it.
func (r *remote) emptyForLeave(ctx context.Context, env ops.Env, n api.NodeStatus, timeout *ops.Timeout) error {
	err := r.Do(ctx, func(ctx context.Context, c *api.Client) error {
		return c.ClusterDrain(ctx, api.NodeRequest{Node: string(n.ID)})
	})
	if err != nil {
		return err
	}
	return r.waitDrained(ctx, env, n.ID, timeout, func(d drainProgress) error {
		if d.Finished {
			return nil
		}
		return d.print(env, r.json)
	})
}

// leave makes the node with this name leave. It does not print the new state of the cluster, because the node may have
// stopped before it can send it.
func (r *remote) leave(ctx context.Context, env ops.Env, name string) error {
	var left string
	err := r.Do(ctx, func(ctx context.Context, c *api.Client) error {
		left = c.Base()
		return c.ClusterLeave(ctx, name)
	})
	if err != nil {
		return err
	}
	return r.printer(env).Print(struct {
		Left string `json:"left"`
	}{left}, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "the node at %s has left the cluster and is shutting down: disable automatic restarts, then delete its data directory\n", left)
		return err
	})
}
