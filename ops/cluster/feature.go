package cluster

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

func featureCommand(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "feature",
		Short: "show the feature level in use, and the highest level that each member understands",
		Long: "Shows the feature level. It determines what the members may write into the log and the catalog.\n" +
			"After an upgrade, a cluster stays at its old level until an operator raises it.",
		Example: "  symkeep cluster feature --server https://symbols:8480",
		RunE: func(cmd *cobra.Command, _ []string) error {
			st, err := ops.Ask(cmd.Context(), &r.Servers, (*api.Client).Feature)
			return r.printFeature(env, st, err)
		},
	}
	r.flags(c.Flags())
	return ops.GroupOr(c, featureRaise(env))
}

func featureRaise(env ops.Env) *cobra.Command {
	var r remote
	var level int
	c := &cobra.Command{
		Use:   "raise",
		Short: "raise the feature level after all nodes were upgraded",
		Long: "Raises the feature level by one, or to --level. This fails if a member does not understand the\n" +
			"new level. You cannot lower the level later, and nodes of older versions cannot join any more.",
		Example: "  symkeep cluster feature raise --server https://symbols:8480",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if level < 0 {
				return ops.Usage("--level %d, wanted 1 or more", level)
			}
			st, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).RaiseFeature, api.FeatureRequest{Level: level})
			return r.printFeature(env, st, err)
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	c.Flags().IntVar(&level, "level", 0, "new feature level; 0 for the next one")
	return c
}

func (r *remote) printFeature(env ops.Env, st api.FeatureStatus, err error) error {
	if err != nil {
		return err
	}
	return r.printer(env).Print(st, func(w io.Writer) error { return writeFeature(w, st) })
}

func writeFeature(w io.Writer, st api.FeatureStatus) error {
	rows := [][]string{{"NAME", "UNDERSTANDS"}}
	for _, name := range slices.Sorted(maps.Keys(st.Nodes)) {
		level := "did not answer"
		if st.Nodes[name] > 0 {
			level = "level " + strconv.Itoa(st.Nodes[name])
		}
		rows = append(rows, []string{name, level})
	}
	if err := render.Table(w, rows); err != nil {
		return err
	}
	text := fmt.Sprintf("level %d is in use", st.Level)
	if st.Highest > st.Level {
		text += fmt.Sprintf("; every member understands level %d: `symkeep cluster feature raise` raises the level by one", st.Highest)
	}
	_, err := fmt.Fprintf(w, "\n%s\n", text)
	return err
}
