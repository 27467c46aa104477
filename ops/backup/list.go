package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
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
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/store/bucket/source"
	"symkeep/ops"
	backupfile "symkeep/raftfsm/backup"
)

func listCommand(env ops.Env) *cobra.Command {
	r := run{env: env}
	var req api.RestoreRequest
	c := &cobra.Command{
		Use:   "list [URL|DIR]",
		Short: "list the backups in a backup location or a directory",
		Long: "List the backups in the backup location, oldest first. If you pass a bucket URL or a directory,\n" +
			"the command reads it directly, so it also works when the cluster is gone. In a directory, it also\n" +
			"lists the files from `symkeep backup save`. LEVEL is the feature level, which the symkeep version\n" +
			"that restores the backup must support.\n\n" +
			"To use one of the backups, pass its NAME to the --object flag of `symkeep backup restore` or\n" +
			"`symkeep backup verify`. Listing does not verify the backups.",
		Example: "  symkeep backup list --server https://symbols:8480\n" +
			"  symkeep backup list s3://symbols --bucket-credentials-file keys",
		Args: ops.Args(0, 1, "at most one URL or directory"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var list api.BackupList
			switch {
			case len(args) == 0:
				list, err = r.listThroughCluster(cmd.Context())
			case isFolder(args[0]):
				req.Source = args[0]
				list.Backups, err = r.listDirectory(cmd.Context(), req)
			default:
				req.Source = args[0]
				list.Backups, err = listBucket(cmd.Context(), req)
			}
			if err != nil {
				return err
			}
			return ops.Printer{Env: env, JSON: r.json}.Print(list, func(w io.Writer) error { return writeBackups(w, list.Backups) })
		},
	}
	r.flags(c.Flags())
	bucketAccessFlags(c.Flags(), &req)
	return c
}

const listTimeout = 2 * time.Minute

// listThroughCluster asks a node for the backups in the cluster's bucket.
func (r *run) listThroughCluster(ctx context.Context) (list api.BackupList, err error) {
	err = r.Try(ctx, listTimeout, func(ctx context.Context, c *api.Client) (bool, error) {
		list, err = c.BucketBackups(ctx)
		return true, err
	})
	return list, err
}

// listBucket lists the backups by reading the bucket directly, without a cluster.
func listBucket(ctx context.Context, req api.RestoreRequest) ([]catalog.BackupEntry, error) {
	if !source.IsBucket(req.Source) {
		return nil, errmsg.New(ops.ErrUsage, remedy.Say("to inspect a backup file, run `symkeep backup verify FILE`"),
			"%q is not a bucket URL or a directory", req.Source)
	}
	if _, err := source.Parse(req.Source); err != nil {
		return nil, ops.Usage("%w", err)
	}
	b, err := source.Open(req.Source, req, nil)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	return repo.ListBackups(ctx, b, backupfile.ReadFeatureLevel)
}

// listDirectory lists the backups that nodes and `symkeep backup save` have written to a directory.
func (r *run) listDirectory(ctx context.Context, req api.RestoreRequest) ([]catalog.BackupEntry, error) {
	entries, err := listBucket(ctx, req)
	if err != nil && !errors.Is(err, bucket.ErrNoBackup) {
		return nil, err
	}
	files, err := backupsIn(ctx, req.Source, func(err error) { r.env.PrintError("warning: ", err) })
	if err == nil && len(entries)+len(files) == 0 {
		return nil, errmsg.New(ops.ErrUsage, remedy.Say("pass a node's --backup-dir, or the directory of the FILE that you gave to `symkeep backup save`"),
			"%s contains no backup files", req.Source)
	}
	for _, f := range files {
		missing, err := missingBlobs(f)
		if err != nil {
			return nil, err
		}
		entries = append(entries, catalog.BackupEntry{Key: f.path, Saved: f.Created, Bytes: f.bytes, MissingBlobs: missing, Feature: f.Feature, ClusterID: f.ClusterID})
	}
	slices.SortStableFunc(entries, func(a, b catalog.BackupEntry) int { return a.Saved.Compare(b.Saved) })
	return entries, err
}

func writeBackups(w io.Writer, backups []catalog.BackupEntry) error {
	if len(backups) == 0 {
		_, err := fmt.Fprintln(w, "the backup location contains no backups")
		return err
	}
	rows := [][]string{{"NAME", "SAVED", "CATALOG", "LEVEL", "NOTE"}}
	for _, b := range backups {
		var notes []string
		if b.MissingBlobs > 0 {
			notes = append(notes, "incomplete: "+render.Count(b.MissingBlobs, "blob")+" missing")
		}
		if b.Kept {
			notes = append(notes, "kept by a take-over")
		}
		if b.Archived {
			notes = append(notes, "archived")
		}
		if b.ClusterID != "" {
			notes = append(notes, "cluster "+string(b.ClusterID))
		}
		level := "unknown"
		if b.Feature > 0 {
			level = strconv.Itoa(b.Feature)
		}
		rows = append(rows, []string{b.Key, render.Stamp(b.Saved), render.Size(b.Bytes), level, strings.Join(notes, ", ")})
	}
	return render.Table(w, rows)
}
