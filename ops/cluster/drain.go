package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/ops"
)

func drainCommand(env ops.Env) *cobra.Command {
	var r remote
	var timeout ops.Timeout
	var undo, wait bool
	c := &cobra.Command{
		Use:   "drain NODE",
		Short: "move a node's replicas to other nodes before removing it",
		Long: "Prepare a node for removal by moving its replicas to the other nodes. It keeps serving\n" +
			"requests until you remove it.\n\n" +
			"Use --wait to follow the progress. Interrupting the command does not stop the drain; to cancel\n" +
			"it, run `symkeep cluster undrain`.",
		Example: "  symkeep cluster drain n3\n  symkeep cluster drain n3 --wait --timeout 2h",
		Args:    ops.Args(1, 1, "one node name or ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := timeout.Check(); err != nil {
				return err
			}
			if undo {
				return r.undrain(cmd.Context(), env, args[0])
			}
			return r.drain(cmd.Context(), env, args[0], wait, &timeout)
		},
	}
	r.flags(c.Flags())
	timeout.Add(c.Flags(), 0)
	ops.AcceptYes(c.Flags())
	c.Flags().BoolVar(&wait, "wait", false, "show progress until the node can be removed")
	c.Flags().BoolVar(&undo, "undo", false, "cancel the drain, like undrain")
	c.Flags().Lookup("undo").Hidden = true
	return c
}

func undrainCommand(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "undrain NODE",
		Short:   "stop draining a node",
		Example: "  symkeep cluster undrain n3",
		Args:    ops.Args(1, 1, "one node name or ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return r.undrain(cmd.Context(), env, args[0])
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

func (r *remote) undrain(ctx context.Context, env ops.Env, node string) error {
	return r.change(ctx, env, fmt.Sprintf("%s is no longer draining and will receive replicas again", node), func(ctx context.Context, c *api.Client) error {
		return c.ClusterDrain(ctx, api.NodeRequest{Node: node, Undo: true})
	})
}

func (r *remote) drain(ctx context.Context, env ops.Env, node string, wait bool, timeout *ops.Timeout) error {
	v, err := r.cluster(ctx)
	if err != nil {
		return err
	}
	n, err := v.node(node)
	if err != nil {
		return err
	}
	if n.State != "draining" {
		r.planDrain(ctx, env, n)
	}
	request := func(ctx context.Context, c *api.Client) error {
		return c.ClusterDrain(ctx, api.NodeRequest{Node: string(n.ID)})
	}
	if !wait {
		return r.change(ctx, env, fmt.Sprintf("%s is draining: run `symkeep cluster drain %s --wait` to follow the progress", n.Name, n.Name), request)
	}
	if err := r.Do(ctx, request); err != nil {
		return err
	}
	return r.waitDrained(ctx, env, n.ID, timeout, func(d drainProgress) error { return d.print(env, r.json) })
}

// planDrain prints how much a drain moves. If no server can tell, it prints nothing, and the drain starts all the same,
// because a drain loses no data.
func (r *remote) planDrain(ctx context.Context, env ops.Env, n api.NodeStatus) {
	p, err := r.planLayout(ctx, api.LayoutRequest{Drain: []string{string(n.ID)}})
	if err == nil {
		env.PrintPlan(fmt.Sprintf("drain %s: other nodes will make %s (%s); it keeps serving requests until you remove it",
			n.Name, render.Count(p.MoveBlobs, "replica"), render.Size(p.MoveBytes)))
	}
}

// drainProgress is one line of the output of `drain --wait --json`.
type drainProgress struct {
	Node catalog.NodeID `json:"node"`
	Name string         `json:"name"`
	api.DrainProgress
	Rate float64 `json:"copies_per_second,omitempty"` // needed copies that other members have made per second since the command started
	ETA  int64   `json:"eta_ms,omitempty"`            // 0 if it is not known
}

// waitDrained calls tell whenever the progress of a drain changes, and returns when the member can be removed.
func (r *remote) waitDrained(ctx context.Context, env ops.Env, id catalog.NodeID, timeout *ops.Timeout, tell func(drainProgress) error) error {
	begun, first, told := env.Now(), int64(-1), api.DrainProgress{Blobs: -1}
	return timeout.Wait(ctx, func(ctx context.Context) (bool, string, error) {
		v, err := r.cluster(ctx)
		if err != nil {
			return false, "", err
		}
		n, err := v.node(string(id))
		switch {
		case err != nil:
			return false, "", err
		case n.Drain == nil && n.Running() && n.State != "draining":
			return false, "", fmt.Errorf("%s is no longer draining because the drain was canceled", n.Name)
		case n.Drain == nil:
			return false, n.Name + " has not reported its progress yet", nil
		}
		if first < 0 {
			first = n.Drain.Needed
		}
		now := drainProgress{Node: n.ID, Name: n.Name, DrainProgress: *n.Drain}
		now.estimate(first, env.Now().Sub(begun))
		if *n.Drain != told {
			told = *n.Drain
			if err := tell(now); err != nil {
				return false, "", err
			}
		}
		return n.Drain.Finished, drainText(n.Name, *n.Drain), nil
	})
}

func (d *drainProgress) estimate(first int64, took time.Duration) {
	if made := first - d.Needed; made > 0 && took > 0 {
		d.Rate = float64(made) / took.Seconds()
		d.ETA = int64(float64(d.Needed) / d.Rate * 1000)
	}
}

// print writes the progress to standard error. The last line goes to standard output, because it is the result.
func (d *drainProgress) print(env ops.Env, json bool) error {
	if json {
		return render.WriteJSON(env.Stdout, d)
	}
	w := env.Stderr
	text := drainText(d.Name, d.DrainProgress)
	if d.Finished {
		w = env.Stdout
	} else if d.Rate > 0 {
		text += fmt.Sprintf("; %.1f replicas per second, about %s left", d.Rate, spanMS(max(d.ETA, 1000)))
	}
	_, err := fmt.Fprintln(w, render.CleanLine(text))
	return err
}

func drainText(name string, d api.DrainProgress) string {
	if d.Finished {
		return fmt.Sprintf("%s is drained and can be removed: run `symkeep cluster remove %s --yes`, then stop the node", name, name)
	}
	return fmt.Sprintf("%s is draining: it stores %s (%s), of which %d still need to be moved", name, render.Count(d.Blobs, "replica"), render.Size(d.Bytes), d.Needed)
}
