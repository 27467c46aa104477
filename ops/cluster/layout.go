package cluster

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

func layoutCommand(env ops.Env) *cobra.Command {
	return ops.Group("layout", "manage how replicas are distributed across nodes", layoutShow(env), layoutPlan(env), layoutApply(env))
}

func layoutShow(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "show",
		Short:   "show each node's weight and share of the replicas",
		Example: "  symkeep cluster layout show",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := ops.Ask(cmd.Context(), &r.Servers, (*api.Client).Layout)
			if err != nil {
				return err
			}
			return r.printer(env).Print(p, func(w io.Writer) error { return writeLayout(w, p) })
		},
	}
	r.flags(c.Flags())
	return c
}

func layoutPlan(env ops.Env) *cobra.Command {
	var r remote
	var ch layoutChange
	c := &cobra.Command{
		Use:   "plan",
		Short: "preview how much data a layout change would move",
		Long: "Do a dry run of a layout change. The output shows each node's share before and after, and how\n" +
			"much data would move. You can also simulate adding, draining or removing nodes.\n\n" +
			"To change weights or the replica count, use `symkeep cluster layout apply`. To add or remove\n" +
			"nodes, use `symkeep cluster join`, `drain` or `remove`.",
		Example: "  symkeep cluster layout plan --weight n3=200\n" +
			"  symkeep cluster layout plan --drain n1 --add n4:rack-b:150\n" +
			"  symkeep cluster layout plan --replicas 2",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			req, err := ch.request()
			if err != nil {
				return err
			}
			if ch.empty() {
				return errmsg.New(ops.ErrUsage, remedy.Say("set --weight, --replicas, --drain, --remove or --add"), "nothing to plan")
			}
			p, err := r.planLayout(cmd.Context(), req)
			if err != nil {
				return err
			}
			return r.printer(env).Print(p, func(w io.Writer) error {
				if err := writePlan(w, p); err != nil {
					return err
				}
				_, err := fmt.Fprintln(w, ch.next(p.Base))
				return err
			})
		},
	}
	r.flags(c.Flags())
	ch.flags(c.Flags())
	f := c.Flags()
	f.StringSliceVar(&ch.drain, "drain", nil, "simulate draining `NODE`")
	f.StringSliceVar(&ch.remove, "remove", nil, "simulate removing `NODE`")
	f.StringSliceVar(&ch.add, "add", nil, "simulate adding a node, given as `NAME[:ZONE[:WEIGHT]]`")
	return c
}

func layoutApply(env ops.Env) *cobra.Command {
	var r remote
	var ch layoutChange
	var yes bool
	var base uint64
	c := &cobra.Command{
		Use:   "apply",
		Short: "change weights or the number of replicas",
		Long: "Rebalance the cluster by changing node weights or the number of replicas. Without --yes, the\n" +
			"command only shows the plan. Use --base to make sure that the layout has not changed since you\n" +
			"reviewed the plan.",
		Example: "  symkeep cluster layout apply --weight n3=200\n" +
			"  symkeep cluster layout apply --weight n3=200 --base 7 --yes",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			req, err := ch.request()
			if err != nil {
				return err
			}
			if ch.empty() {
				return errmsg.New(ops.ErrUsage, remedy.Say("set --weight or --replicas"), "nothing to change")
			}
			return r.applyLayout(cmd.Context(), env, req, base, yes)
		},
	}
	r.flags(c.Flags())
	ch.flags(c.Flags())
	ops.YesFlag(c.Flags(), &yes)
	c.Flags().Uint64Var(&base, "base", 0, "apply the change only if the layout is still at `VERSION`")
	return c
}

func (r *remote) planLayout(ctx context.Context, req api.LayoutRequest) (p api.LayoutPlan, err error) {
	return ops.Send(ctx, &r.Servers, (*api.Client).PlanLayout, req)
}

// applyLayout plans a change and, if yes is set, applies it. It returns an error if the layout is not version base, or if
// somebody else changes the layout between plan and change. A base of 0 stands for any version.
func (r *remote) applyLayout(ctx context.Context, env ops.Env, req api.LayoutRequest, base uint64, yes bool) error {
	p, err := r.planLayout(ctx, req)
	if err != nil {
		return err
	}
	if base != 0 && base != p.Base {
		return errmsg.New(nil, remedy.Say("run `symkeep cluster layout plan` again"),
			"the layout is now at version %d, but the change was planned for version %d", p.Base, base)
	}
	if !yes {
		err := r.printer(env).Print(p, func(w io.Writer) error { return writePlan(w, p) })
		if err == nil {
			err = ops.ErrNeedsYes
		}
		return err
	}
	req.Base = p.Base
	p, err = ops.Send(ctx, &r.Servers, (*api.Client).ApplyLayout, req)
	if err != nil {
		return err
	}
	return r.printer(env).Print(p, func(w io.Writer) error {
		if err := writePlan(w, p); err != nil {
			return err
		}
		_, err := fmt.Fprintf(w, "applied as layout %d; run `symkeep cluster wait --healthy` to wait for rebalancing\n", p.Base)
		return err
	})
}
