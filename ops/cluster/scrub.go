package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

func replScrub(env ops.Env) *cobra.Command {
	var r remote
	var timeout ops.Timeout
	var wait bool
	c := &cobra.Command{
		Use:   "scrub [NODE...]",
		Short: "check stored replicas for corruption now",
		Long: "Verify every replica on the given nodes, or on all nodes if you specify none. Corrupt replicas\n" +
			"are quarantined and downloaded again.\n\n" +
			"The exit status is 1 if a node could not be reached, although the other nodes still run the\n" +
			"check. With --wait, it is also 1 if a corrupt replica was found.",
		Example: "  symkeep cluster repl scrub\n  symkeep cluster repl scrub n3 --wait",
		Args:    ops.Args(0, -1, "node names or IDs"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := timeout.Check(); err != nil {
				return err
			}
			before, err := r.repl(cmd.Context())
			if err != nil {
				return err
			}
			resp, err := r.setRepl(cmd.Context(), api.ReplRequest{Scrub: true, Nodes: args})
			if err != nil {
				return err
			}
			asked := scrubbing(resp, args)
			if wait {
				err = r.waitScrubbed(cmd.Context(), env, before, asked, &timeout)
			} else {
				err = r.printRepl(env, resp)
			}
			if err == nil {
				err = unasked(resp)
			}
			return err
		},
	}
	r.flags(c.Flags())
	timeout.Add(c.Flags(), 0)
	ops.AcceptYes(c.Flags())
	c.Flags().BoolVar(&wait, "wait", false, "wait until all replicas have been verified")
	return c
}

// scrubbing returns which nodes have received the request to scrub.
func scrubbing(resp api.ReplResponse, names []string) map[catalog.NodeID]bool {
	asked := map[catalog.NodeID]bool{}
	for _, n := range resp.Nodes {
		named := len(names) == 0 || slices.Contains(names, n.Name) || slices.Contains(names, string(n.Node))
		asked[n.Node] = named && resp.Unasked[n.Name] == ""
	}
	return asked
}

// unasked returns an error with the nodes that did not receive the request to scrub, or nil if there are none.
func unasked(resp api.ReplResponse) error {
	var why []string
	for _, name := range slices.Sorted(maps.Keys(resp.Unasked)) {
		why = append(why, fmt.Sprintf("%s: %s", name, resp.Unasked[name]))
	}
	if len(why) == 0 {
		return nil
	}
	return &ops.ExitError{Code: ops.ExitFailure, Err: errmsg.New(nil, remedy.Say("run the command again when they are reachable"),
		"these nodes did not receive the scrub request: %s", render.CleanLine(strings.Join(why, "; ")))}
}

// waitScrubbed waits until each node in asked has ended the scrub that was requested. If an earlier scrub is still running,
// the node ends that one first.
func (r *remote) waitScrubbed(ctx context.Context, env ops.Env, before api.ReplResponse, asked map[catalog.NodeID]bool, timeout *ops.Timeout) error {
	old := map[string]api.ScrubStatus{}
	for _, n := range before.Nodes {
		old[string(n.Node)] = n.Scrub
	}
	var now api.ReplResponse
	told := ""
	err := timeout.Wait(ctx, func(ctx context.Context) (bool, string, error) {
		resp, err := r.repl(ctx)
		if err != nil {
			return false, "", err
		}
		now = resp
		why := strings.Join(unscrubbed(resp, old, asked), "; ")
		if why != told && why != "" {
			fmt.Fprintf(env.Stderr, "waiting: %s\n", render.CleanLine(why))
			told = why
		}
		return why == "", why, nil
	})
	if err != nil {
		return err
	}
	if err := r.printRepl(env, now); err != nil {
		return err
	}
	for _, n := range now.Nodes {
		if asked[n.Node] && n.Scrub.Damaged > old[string(n.Node)].Damaged {
			return &ops.ExitError{Code: ops.ExitFailure}
		}
	}
	return nil
}

func unscrubbed(resp api.ReplResponse, old map[string]api.ScrubStatus, asked map[catalog.NodeID]bool) []string {
	var why []string
	for _, n := range resp.Nodes {
		switch {
		case !asked[n.Node]:
		case n.Err != "":
			why = append(why, fmt.Sprintf("%s is not responding: %s", n.Name, n.Err))
		case n.Scrub.Asked:
			why = append(why, fmt.Sprintf("%s has not started yet", n.Name))
		case n.Scrub.Running || n.Scrub.FinishedMS == old[string(n.Node)].FinishedMS: // only equality counts, because clocks may be set back
			why = append(why, fmt.Sprintf("%s has verified %d of %d replicas", n.Name, n.Scrub.Done, n.Scrub.Total))
		}
	}
	return why
}
