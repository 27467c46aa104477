package cluster

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

func replCommand(env ops.Env) *cobra.Command {
	c := ops.Group("repl", "manage replica repair and integrity checks",
		replStatus(env),
		replPause(env, "pause", "pause background repair; replicas that a push or a debugger needs are still copied", true),
		replPause(env, "resume", "resume background repair", false),
		replSetRate(env),
		replScrub(env))
	c.Long = "Monitor and control the two background tasks that keep your data safe. Repair recreates missing\n" +
		"replicas. Scrubbing reads the existing replicas to detect corruption."
	return c
}

func replStatus(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "status",
		Short: "show repair and scrub progress on each node",
		Long: "Show each node's repair backlog and scrub progress. The PULLED column is the amount of data that\n" +
			"repair has copied to the node since it started. LAST ROUND shows when the last full scrub\n" +
			"finished.",
		Example: "  symkeep cluster repl status",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			resp, err := r.repl(cmd.Context())
			if err != nil {
				return err
			}
			return r.printRepl(env, resp)
		},
	}
	r.flags(c.Flags())
	return c
}

func (r *remote) repl(ctx context.Context) (resp api.ReplResponse, err error) {
	return ops.Ask(ctx, &r.Servers, (*api.Client).Repl)
}

func (r *remote) setRepl(ctx context.Context, req api.ReplRequest) (resp api.ReplResponse, err error) {
	return ops.Send(ctx, &r.Servers, (*api.Client).SetRepl, req)
}

func (r *remote) printRepl(env ops.Env, resp api.ReplResponse) error {
	return r.printer(env).Print(resp, func(w io.Writer) error { return writeRepl(w, resp) })
}

func replPause(env ops.Env, verb, short string, paused bool) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     verb,
		Short:   short,
		Example: "  symkeep cluster repl " + verb,
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			resp, err := r.setRepl(cmd.Context(), api.ReplRequest{Paused: &paused})
			if err != nil {
				return err
			}
			return r.printRepl(env, resp)
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	return c
}

func replSetRate(env ops.Env) *cobra.Command {
	var r remote
	var repair, scrub ops.SizeFlag
	var delay time.Duration
	c := &cobra.Command{
		Use:   "set-rate",
		Short: "set the rate limits for repair and scrubbing, and the repair delay",
		Long: "Limit the load that repair and scrubbing put on each node, and set how long a node can be down\n" +
			"before its replicas are rebuilt elsewhere. The repair limit also applies to bucket uploads.\n\n" +
			"These settings apply to the whole cluster. Those that you omit are left unchanged.",
		Example: "  symkeep cluster repl set-rate --repair 50MiB --scrub 10MiB\n" +
			"  symkeep cluster repl set-rate --repair 0 --delay 15m",
		Args: ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			req := api.ReplRequest{RepairRate: repair.Bytes, ScrubRate: scrub.Bytes}
			if cmd.Flags().Changed("delay") {
				if delay < 0 || delay > catalog.MaxRepairDelay {
					return ops.Usage("invalid --delay %s: expected 0 to %s", delay, catalog.MaxRepairDelay)
				}
				ms := delay.Milliseconds()
				req.Delay = &ms
			}
			if req.RepairRate == nil && req.ScrubRate == nil && req.Delay == nil {
				return errmsg.New(ops.ErrUsage, remedy.Say("pass --repair, --scrub or --delay"), "nothing to set")
			}
			resp, err := r.setRepl(cmd.Context(), req)
			if err != nil {
				return err
			}
			return r.printRepl(env, resp)
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	f := c.Flags()
	f.Var(&repair, "repair", "limit repair to `BYTES` per second, such as 50MiB; 0 for no limit")
	f.Var(&scrub, "scrub", "limit scrubbing to `BYTES` per second, such as 10MiB; 0 lets each node choose")
	f.DurationVar(&delay, "delay", 0, fmt.Sprintf("wait this long before rebuilding an unreachable node's replicas, such as 15m; 0 restores the default of %s", render.Duration(catalog.DefaultRepairDelay)))
	return c
}

func writeRepl(w io.Writer, resp api.ReplResponse) error {
	rows := [][]string{{"NAME", "QUEUE", "RUNNING", "MISSING", "ORPHANS", "PULLED", "SCRUB", "LAST ROUND", "DAMAGED", "QUARANTINED"}}
	for _, n := range resp.Nodes {
		if n.Err != "" {
			rows = append(rows, []string{n.Name, "no response"})
			continue
		}
		missing := strconv.Itoa(n.Missing)
		if n.MissBytes > 0 {
			missing += ", " + render.Size(n.MissBytes)
		}
		scrub, last := "-", "-"
		if n.Scrub.Running {
			scrub = fmt.Sprintf("%d of %d", n.Scrub.Done, n.Scrub.Total)
		}
		if n.Scrub.FinishedMS > 0 {
			last = render.Stamp(time.UnixMilli(n.Scrub.FinishedMS))
		}
		rows = append(rows, []string{n.Name, strconv.Itoa(n.Queue), strconv.Itoa(n.Running), missing, strconv.Itoa(n.Orphans),
			render.Size(n.PulledBytes), scrub, last, strconv.FormatInt(n.Scrub.Damaged, 10), strconv.Itoa(n.Scrub.Quarantined)})
	}
	if err := render.Table(w, rows, "PULLED", "ORPHANS", "LAST ROUND", "RUNNING"); err != nil {
		return err
	}
	var text strings.Builder
	b := render.Like(w, &text, 0)
	fmt.Fprintln(b)
	for _, n := range resp.Nodes {
		if n.Err != "" {
			render.Wrap(b, "", fmt.Sprintf("%s: %s", n.Name, n.Err))
		}
		for _, digest := range slices.Sorted(maps.Keys(n.Errors)) {
			render.Wrap(b, "", fmt.Sprintf("%s: blob %s: %s", n.Name, digest, n.Errors[digest]))
		}
	}
	state := "repair is on"
	if resp.Paused {
		state = "repair is PAUSED"
	}
	fmt.Fprintf(b, "%s; repair rate %s, scrub rate %s; replicas of a lost node are replaced after %s\n",
		state, limit(resp.RepairRate, "unlimited"), limit(resp.ScrubRate, "chosen by each node"), delayText(resp.Delay))
	_, err := io.WriteString(w, text.String())
	return err
}

func delayText(ms int64) string {
	return render.Duration(catalog.Settings{RepairDelay: ms}.RepairAfter())
}

// limit formats the rate limit of each node. If it is 0, limit returns the text none.
func limit(bytes int64, none string) string {
	if bytes == 0 {
		return none
	}
	return render.Size(bytes) + "/s per node"
}
