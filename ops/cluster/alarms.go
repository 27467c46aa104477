package cluster

import (
	"context"
	"fmt"
	"io"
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

func alarmsCommand(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "alarms",
		Short: "list the active alarms",
		Long: "List the active alarms (alerts), which report problems that need an operator's attention. Some\n" +
			"clear automatically once the problem is fixed. Others remain active until you run\n" +
			"`symkeep cluster alarms clear`.",
		Example: "  symkeep cluster alarms\n  symkeep cluster alarms --json | jq -r .code",
		RunE: func(cmd *cobra.Command, _ []string) error {
			v, err := r.cluster(cmd.Context())
			if err != nil {
				return err
			}
			return r.printAlarms(env, v, v.Alarms, "there are no active alarms")
		},
	}
	r.flags(c.Flags())
	return ops.GroupOr(c, alarmsClear(env))
}

// printAlarms prints alarms as text, or with --json as one object per line. If there are none, it prints the text none.
func (r *remote) printAlarms(env ops.Env, v view, alarms []catalog.Alarm, none string) error {
	if r.json {
		for _, a := range alarms {
			if err := render.WriteJSON(env.Stdout, a); err != nil {
				return err
			}
		}
		return nil
	}
	if len(alarms) == 0 {
		_, err := fmt.Fprintln(env.Stdout, none)
		return err
	}
	v.Alarms = alarms
	var text strings.Builder
	b := render.Like(env.Stdout, &text, 0)
	writeAlarms(b, v)
	_, err := io.WriteString(env.Stdout, text.String())
	return err
}

func writeAlarms(w io.Writer, v view) {
	for _, a := range v.Alarms {
		since := ""
		if !a.At.IsZero() {
			since = " since " + render.Stamp(a.At)
		}
		render.Wrap(w, "", fmt.Sprintf("alarm %s on %s%s: %s", a.Code, render.OrDash(v.name(a.Node)), since, a.Text))
	}
}

func alarmsClear(env ops.Env) *cobra.Command {
	var r remote
	var code string
	c := &cobra.Command{
		Use:     "clear [NODE]",
		Short:   "clear alarms, optionally filtered by node or code",
		Example: "  symkeep cluster alarms clear n3 --code bit-rot\n  symkeep cluster alarms clear",
		Args:    ops.Args(0, 1, "at most one node name or ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req := api.AlarmRequest{Code: catalog.AlarmCode(code)}
			before, err := r.cluster(cmd.Context())
			if err != nil {
				return err
			}
			// A node that was removed may still have alarms. They can only be selected by its id.
			if len(args) > 0 {
				req.Node = args[0]
				if n, err := before.node(args[0]); err == nil {
					req.Node = string(n.ID)
				}
			}
			matching := before.matching(req)
			if len(matching) == 0 && (req.Node != "" || req.Code != "") {
				return errmsg.New(nil, remedy.Say("see `symkeep cluster alarms`; if the node was replaced, use the old node's ID"), "no alarm matches")
			}
			err = r.Do(cmd.Context(), func(ctx context.Context, c *api.Client) error { return c.ClearAlarms(ctx, req) })
			if err != nil {
				return err
			}
			if !r.json && len(matching) > 0 {
				fmt.Fprintf(env.Stdout, "cleared %s:\n", render.Count(len(matching), "alarm"))
			}
			return r.printAlarms(env, before, matching, "there are no active alarms")
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	c.Flags().StringVar(&code, "code", "", "clear only alarms with this `CODE`, such as bit-rot")
	return c
}

func (v view) matching(req api.AlarmRequest) []catalog.Alarm {
	return slices.DeleteFunc(slices.Clone(v.Alarms), func(a catalog.Alarm) bool {
		return req.Node != "" && req.Node != string(a.Node) || req.Code != "" && req.Code != a.Code
	})
}
