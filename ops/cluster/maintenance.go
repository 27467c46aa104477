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
	c := ops.Group("maintenance", "announce that a member will be away for a while", maintenanceOn(env), maintenanceOff(env))
	c.Long = "Announces that a member will be away for a while, for example for an upgrade or new hardware.\n" +
		"During this time the other members do not replace its copies, and do not make it the leader. If\n" +
		"it is the leader already, it stays the leader until it stops or until you run\n" +
		"`symkeep cluster transfer-leader`."
	return c
}

const maxMaintenance = raftfsm.MaxMaintenance * time.Millisecond

func maintenanceOn(env ops.Env) *cobra.Command {
	var r remote
	length := time.Hour
	c := &cobra.Command{
		Use:     "on NODE",
		Short:   "start the maintenance of a member",
		Example: "  symkeep cluster maintenance on n3 --for 30m --server https://symbols:8480",
		Args:    ops.Args(1, 1, "one node name or id"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if length < time.Second || length > maxMaintenance {
				return ops.Usage("--for %s, wanted 1s to %s", length, render.Duration(maxMaintenance))
			}
			done := fmt.Sprintf("%s is in maintenance for %s; `symkeep cluster maintenance off %s` ends it", args[0], render.Duration(length), args[0])
			return r.change(cmd.Context(), env, done, func(ctx context.Context, c *api.Client) error {
				return c.Maintenance(ctx, api.NodeRequest{Node: args[0], For: length.Milliseconds()})
			})
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	c.Flags().DurationVar(&length, "for", length, "time after which the maintenance ends by itself")
	return c
}

func maintenanceOff(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "off NODE",
		Short:   "end the maintenance of a member",
		Example: "  symkeep cluster maintenance off n3 --server https://symbols:8480",
		Args:    ops.Args(1, 1, "one node name or id"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return r.change(cmd.Context(), env, args[0]+" is not in maintenance any more", func(ctx context.Context, c *api.Client) error {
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
		Use:   "transfer-leader [NODE]",
		Short: "hand over leadership to NODE, or to any other voter",
		Example: "  symkeep cluster transfer-leader --server https://symbols:8480\n" +
			"  symkeep cluster transfer-leader n2 --server https://symbols:8480",
		Args: ops.Args(0, 1, "at most one node name or id"),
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
			return r.tell(env, v, fmt.Sprintf("%s leads, term %d", render.OrDash(v.name(v.Leader)), v.Term))
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}
