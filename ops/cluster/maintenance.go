package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
	"symkeep/raftfsm"
)

func maintenanceCommand(env ops.Env) *cobra.Command {
	c := ops.Group("maintenance", "prepare a node for planned downtime", maintenanceOn(env), maintenanceOff(env))
	c.Long = "Put a node into maintenance mode before planned downtime, such as an upgrade or a hardware\n" +
		"change. During maintenance, the cluster does not rebuild the node's replicas elsewhere, and\n" +
		"prefers other nodes when transferring leadership.\n\n" +
		"If the node is already the leader, it remains so until it stops or you run\n" +
		"`symkeep cluster transfer-leader`."
	return c
}

const maxMaintenance = raftfsm.MaxMaintenance * time.Millisecond

func maintenanceOn(env ops.Env) *cobra.Command {
	var r remote
	length := time.Hour
	c := &cobra.Command{
		Use:     "on NODE",
		Short:   "put a node into maintenance mode",
		Example: "  symkeep cluster maintenance on n3 --for 30m",
		Args:    ops.Args(1, 1, "one node name or ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if length < time.Second || length > maxMaintenance {
				return ops.Usage("invalid --for %s: expected 1s to %s", length, render.Duration(maxMaintenance))
			}
			done := fmt.Sprintf("%s is in maintenance for %s; run `symkeep cluster maintenance off %s` to end it early", args[0], render.Duration(length), args[0])
			return r.change(cmd.Context(), env, done, func(ctx context.Context, c *api.Client) error {
				return c.Maintenance(ctx, api.NodeRequest{Node: args[0], For: length.Milliseconds()})
			})
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	c.Flags().DurationVar(&length, "for", length, "end maintenance mode automatically after this long")
	return c
}

func maintenanceOff(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "off NODE",
		Short:   "take a node out of maintenance mode",
		Example: "  symkeep cluster maintenance off n3",
		Args:    ops.Args(1, 1, "one node name or ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return r.change(cmd.Context(), env, args[0]+" is no longer in maintenance", func(ctx context.Context, c *api.Client) error {
				return c.Maintenance(ctx, api.NodeRequest{Node: args[0], Undo: true})
			})
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

func transferLeaderCommand(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "transfer-leader [NODE]",
		Short:   "transfer leadership to another voting node",
		Example: "  symkeep cluster transfer-leader\n  symkeep cluster transfer-leader n2",
		Args:    ops.Args(0, 1, "at most one node name or ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var to string
			if len(args) > 0 {
				to = args[0]
			}
			err := r.Do(cmd.Context(), func(ctx context.Context, c *api.Client) error {
				return c.TransferLeader(ctx, api.NodeRequest{Node: to})
			})
			if err != nil {
				return err
			}
			v, err := r.cluster(cmd.Context())
			if err != nil {
				return fmt.Errorf("there is a new leader, but the state of the cluster is unknown: %w", err)
			}
			return r.tell(env, v, fmt.Sprintf("%s is the leader, term %d", render.OrDash(v.name(v.Leader)), v.Term))
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}
