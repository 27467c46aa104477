package cluster

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/ops"
)

func layoutCommand(env ops.Env) *cobra.Command {
	return ops.Group("layout", "show and change how copies are distributed over the members", layoutShow(env), layoutPlan(env), layoutApply(env))
}

func layoutShow(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "show",
		Short:   "show each member's weight and its share of the copies",
		Example: "  symkeep cluster layout show --server https://symbols:8480",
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
		Short: "show what a change would move, without changing anything",
		Long: "Shows the share of each member before and after a change, and how many bytes the change would\n" +
			"move. The plan can also include members that join, drain or are removed.\n\n" +
			"The command changes nothing. Use `symkeep cluster layout apply` to change weights or the number\n" +
			"of replicas, and `symkeep cluster join`, `drain` or `remove` to change members.",
		Example: "  symkeep cluster layout plan --weight n3=200 --server https://symbols:8480\n" +
			"  symkeep cluster layout plan --drain n1 --add n4:rack-b:150 --server https://symbols:8480\n" +
			"  symkeep cluster layout plan --replicas 2 --server https://symbols:8480",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			req, err := ch.request()
			if err != nil {
				return err
			}
			if ch.empty() {
				return ops.Usage("nothing to plan: set --weight, --replicas, --drain, --remove or --add")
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
	f.StringSliceVar(&ch.drain, "drain", nil, "plan for the case that `NODE` drains")
	f.StringSliceVar(&ch.remove, "remove", nil, "plan for the case that `NODE` is removed")
	f.StringSliceVar(&ch.add, "add", nil, "plan for the case that `NAME[:ZONE[:WEIGHT]]` joins")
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
		Long: "Changes the weights of members or the number of replicas. Without --yes, the command only prints\n" +
			"the plan. With --base, it changes nothing if the layout has changed since you planned.",
		Example: "  symkeep cluster layout apply --weight n3=200 --server https://symbols:8480\n" +
			"  symkeep cluster layout apply --weight n3=200 --base 7 --server https://symbols:8480 --yes",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			req, err := ch.request()
			if err != nil {
				return err
			}
			if ch.empty() {
				return ops.Usage("nothing to change: set --weight or --replicas")
			}
			return r.applyLayout(cmd.Context(), env, req, base, yes)
		},
	}
	r.flags(c.Flags())
	ch.flags(c.Flags())
	ops.YesFlag(c.Flags(), &yes)
	c.Flags().Uint64Var(&base, "base", 0, "`VERSION` of the layout for which you planned the change; 0 for the current one")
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
		return fmt.Errorf("the layout has version %d now, but the change was planned for version %d: run `symkeep cluster layout plan` again", p.Base, base)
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
		_, err := fmt.Fprintf(w, "applied as layout %d; `symkeep cluster wait --healthy` waits for the copies\n", p.Base)
		return err
	})
}
