package backup

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

func restoreCommand(env ops.Env) *cobra.Command {
	var dir string
	var blobs []string
	var json bool
	c := &cobra.Command{
		Use:   "restore FILE",
		Short: "create the first node of a new cluster from a backup",
		Long: "Creates the first node of a NEW cluster in an empty data directory. The node gets the catalog of\n" +
			"the backup, and the blobs in --blobs. These are directories of a backup, or old data directories\n" +
			"of stopped nodes. The command verifies every blob, and links it. If the blob is on another file\n" +
			"system, it is copied.\n\n" +
			"Packages, verdicts and settings are the same as in the backup. Uploads that were in progress\n" +
			"expire. Mail that was waiting is dropped, because it may have been sent after the backup. No\n" +
			"blob is deleted for 7 days.\n\n" +
			"If the restore was interrupted or found nothing in --blobs, repeat it with the same FILE and the\n" +
			"same directory.\n\n" +
			"Without --blobs, only the catalog is restored, and nothing is served until builds push their\n" +
			"packages again. With --blobs, the exit status is 1 if good packages still lack files. You can\n" +
			"use the data directory even then.\n\n" +
			"Afterwards start `symkeep node` on the directory as usual, but without --join, and let new nodes\n" +
			"join it. The new cluster has a new id, so it refuses agents and nodes of the old cluster.",
		Example: "  symkeep backup restore /backup/symkeep.bak --data-dir /var/lib/symkeep --blobs /backup/blobs",
		Args:    ops.Args(1, 1, "one file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := ops.NeedDataDir(dir); err != nil {
				return err
			}
			if err := needFolders(blobs); err != nil {
				return err
			}
			r, err := env.Offline.Restore(cmd.Context(), args[0], dir, blobs)
			if err != nil {
				return err
			}
			err = ops.Printer{Env: env, JSON: json}.Print(r, func(w io.Writer) error { return writeRestored(w, r) })
			if err == nil && len(blobs) > 0 && r.Servable < r.Packages {
				err = &ops.ExitError{Code: ops.ExitFailure}
			}
			return err
		},
	}
	c.Flags().StringVar(&dir, "data-dir", "", "empty data directory `DIR` of the new node (required)")
	c.Flags().StringSliceVar(&blobs, "blobs", nil, "`DIR[,DIR]` with packed blobs, or old data directories")
	ops.JSONFlag(c.Flags(), &json)
	return c
}

// needFolders refuses a --blobs that is no directory. Errors are of usage.
func needFolders(dirs []string) error {
	for _, dir := range dirs {
		if st, err := os.Stat(dir); err != nil {
			return ops.Usage("--blobs: %w", err)
		} else if !st.IsDir() {
			return ops.Usage("--blobs: %s: not a directory", dir)
		}
	}
	return nil
}

func writeRestored(w io.Writer, r api.RestoreResult) error {
	b := r.Blobs
	fmt.Fprintf(w, "%s is node %s of the new cluster %s\n", r.DataDir, r.Node, r.ClusterID)
	fmt.Fprintf(w, "catalog of cluster %s at index %d, saved %s\n", r.From, r.Index, render.Stamp(r.Created))
	fmt.Fprintf(w, "blobs: %d of %d (%s), %d linked, %d copied, %d already there; %d missing, %d damaged\n",
		b.Linked+b.Copied+b.There, b.Wanted, render.Size(b.Bytes), b.Linked, b.Copied, b.There, b.Missing, b.Damaged)
	for _, d := range b.Lost[:min(20, len(b.Lost))] {
		fmt.Fprintf(w, "  missing or damaged: blob %s\n", d)
	}
	_, err := fmt.Fprintf(w, "%d of %d good packages have all files; %s expired, %s to validate again, %s dropped\n",
		r.Servable, r.Packages, render.Count(int64(r.Expired), "upload"), render.Count(int64(r.Requeued), "package"), render.Count(int64(r.Notices), "mail"))
	for _, id := range r.Lacking {
		_, err = fmt.Fprintf(w, "  incomplete: package %s\n", id)
	}
	if lack := r.Packages - r.Servable; lack > 0 {
		_, err = fmt.Fprintf(w, "INCOMPLETE: files of %s are missing: push these builds again, or empty %s and restore with all --blobs\n",
			render.Count(lack, "good package"), r.DataDir)
	}
	return err
}
