package ops

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

func fsckCommand(env Env) *cobra.Command {
	var dir string
	var repair, json bool
	c := &cobra.Command{
		Use:   "fsck",
		Short: "check the data directory of a stopped node",
		Long: "Check a stopped node for corruption by reading its IDs, catalog, Raft log and every stored blob.\n" +
			"This includes the checks of `symkeep backup save`. With --repair, corrupt blobs are moved to\n" +
			"quarantine/, the local index is rebuilt, and wrong counters in the catalog are corrected. On a\n" +
			"single server, a missing or corrupt catalog or snapshot is rebuilt too. Corrupt files are kept.\n\n" +
			"The exit status is 0 if no problems remain, 1 if some do, and 4 if the node is still running.",
		Example: "  symkeep fsck --data-dir /var/lib/symkeep\n" +
			"  symkeep fsck --data-dir /var/lib/symkeep --repair --json",
		Args: Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := NeedDataDir(dir); err != nil {
				return err
			}
			check := env.Offline.Fsck
			if repair {
				check = env.Offline.Repair
			}
			r, err := check(cmd.Context(), dir)
			if err != nil {
				return err
			}
			err = Printer{env, json}.Print(r, func(w io.Writer) error { return writeFsck(w, r) })
			if err == nil && !r.OK {
				err = &ExitError{Code: ExitFailure}
			}
			return err
		},
	}
	DataDirFlag(c.Flags(), &dir)
	JSONFlag(c.Flags(), &json)
	c.Flags().BoolVar(&repair, "repair", false, "quarantine corrupt blobs, and rebuild what the intact files allow")
	return c
}

func writeFsck(w io.Writer, r api.FsckReport) error {
	for _, p := range r.Problems {
		what := p.Check
		if !p.Blob.IsZero() {
			what += " " + p.Blob.String()
		}
		then := "do: " + p.Do
		if p.Repaired {
			then = "repaired"
		}
		if p.Outcome != "" {
			then += ": " + p.Outcome
		}
		if _, err := fmt.Fprintf(w, "%s: %s\n  %s\n", what, render.Clean(p.Found), render.Clean(then)); err != nil {
			return err
		}
	}
	if r.More > 0 {
		fmt.Fprintf(w, "and %s more\n", render.Count(int64(r.More), "problem"))
	}
	for _, warning := range r.Warnings {
		fmt.Fprintf(w, "WARNING: %s\n", render.Clean(warning))
	}
	state := "clean"
	switch {
	case !r.OK:
		state = "PROBLEMS, see above"
	case len(r.Warnings) > 0:
		state = "no problems remain, but read the warning above before you start the node"
	}
	_, err := fmt.Fprintf(w, "node %s of cluster %s: catalog at index %d, log up to %d; %s (%s) read, %s damaged, %s missing, %s unknown to the catalog\n%s\n",
		r.Node, r.ClusterID, r.Applied, max(r.LastIndex, r.Snapshot), render.Count(r.Blobs, "blob"), render.Size(r.Bytes),
		count(r.Damaged), count(r.Missing), count(r.Orphans), state)
	return err
}

func count(n int) string {
	if n == 0 {
		return "none"
	}
	return fmt.Sprint(n)
}
