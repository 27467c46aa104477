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
		Short: "show the cluster's feature level and the level that each node supports",
		Long: "Show the cluster's feature level, which controls the features that nodes may use in the shared\n" +
			"catalog. It lets old and new versions run together during a rolling upgrade. Afterwards, run\n" +
			"`symkeep cluster feature raise` to enable the new features. Only data below level 20 is raised\n" +
			"automatically.",
		Example: "  symkeep cluster feature",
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
		Short: "enable new features after upgrading all nodes",
		Long: "Enable new features by raising the feature level to the highest one, or to --level. Every node\n" +
			"must support the new level. The command also succeeds if the cluster already uses it.\n\n" +
			"This cannot be undone. Versions that do not support the new level can no longer join the cluster.\n" +
			"They also cannot save, verify, prune or restore its backups, so first upgrade the CLI on every\n" +
			"machine and in every container that runs a backup job.",
		Example: "  symkeep cluster feature raise",
		Args:    ops.Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if level < 0 {
				return ops.Usage("invalid --level %d: expected 1 or more", level)
			}
			st, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).RaiseFeature, api.FeatureRequest{Level: level})
			if err == nil {
				render.Wrap(env.Stderr, "note: ", fmt.Sprintf("backup jobs need a symkeep CLI that supports level %d, or `backup save` fails and saves nothing: "+
					"upgrade it wherever they run, and run each job once", st.Level))
			}
			return r.printFeature(env, st, err)
		},
	}
	r.flags(c.Flags())
	ops.AcceptYes(c.Flags())
	c.Flags().IntVar(&level, "level", 0, "feature level to switch to (default: the highest level)")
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
		level := "did not respond"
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
		text += fmt.Sprintf("; every node supports level %d: run `symkeep cluster feature raise` to use it", st.Highest)
	}
	_, err := fmt.Fprintf(w, "\n%s\n", text)
	return err
}
