package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/store/bucket/source"
	"symkeep/ops"
)

func restoreCommand(env ops.Env) *cobra.Command {
	var req api.RestoreRequest
	var before string
	var json bool
	c := &cobra.Command{
		Use:   "restore DIR|URL|FILE",
		Short: "create the first node of a new cluster from a backup",
		Long: "Recover from the loss of a cluster by creating the first node of a NEW cluster in an empty data\n" +
			"directory. Then start `symkeep node` on that directory without --join, and join new nodes to it.\n" +
			"The new cluster has a new ID, so it rejects agents and nodes that belong to the old one.\n\n" +
			"With a backup directory or a bucket URL, only the newest valid catalog is copied. The nodes serve\n" +
			"files from the backup while they copy their blobs. The new cluster does not write there until you\n" +
			"run `symkeep bucket take-over`.\n\n" +
			"With a FILE, blobs are verified and then linked or copied from the directory blobs next to it, or\n" +
			"from the --blobs directories, which can also be the data directories of stopped nodes. If you pass\n" +
			"the credentials of the cluster's bucket, missing blobs are looked up there.\n\n" +
			"Packages, verdicts and settings are restored as they were. If there is a newer backup of the same\n" +
			"cluster in that directory or bucket, its revocations and stricter access settings are applied, and\n" +
			"its purges and pins are reported. Retention is paused until you save its rules again. Unfinished\n" +
			"uploads expire, and queued emails are dropped because they may have been sent already. If the\n" +
			"restore is interrupted, run the command again.\n\n" +
			"The exit status is 1 if good packages are missing files or were purged after the backup, if a newer\n" +
			"backup was corrupt, or if another cluster's backup in that location contains additional packages.\n" +
			"The data directory is still usable in these cases. The exit status is also 1 if the only available\n" +
			"catalog is corrupt.",
		Example: "  symkeep backup restore /mnt/backup --data-dir /var/lib/symkeep\n" +
			"  symkeep backup restore /backup/symkeep.bak --data-dir /var/lib/symkeep\n" +
			"  symkeep backup restore s3://symbols --data-dir /var/lib/symkeep --bucket-credentials-file keys",
		Args: ops.Args(1, 1, "one directory, URL or file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Source = args[0]
			if err := completeRequest(&req, before); err != nil {
				return err
			}
			limitPatience(cmd.Flags(), &req)
			r, err := restore(cmd.Context(), env, req)
			if err != nil {
				return err
			}
			err = ops.Printer{Env: env, JSON: json}.Print(r, func(w io.Writer) error { return writeRestored(w, r, absentBlobDir(req)) })
			if err == nil && r.Lacks() {
				err = &ops.ExitError{Code: ops.ExitFailure}
			}
			return err
		},
	}
	f := c.Flags()
	f.StringVar(&req.DataDir, "data-dir", "", "create the new node in this empty `DIR` (required)")
	f.StringSliceVar(&req.Blobs, "blobs", nil, "restore blobs from these backup directories or old data directories (`DIR[,DIR]`; default: blobs, next to FILE)")
	f.StringVar(&before, "saved-before", "", "use the last backup before this `TIME`, such as 2026-01-31 or 2026-01-31T12:00:00Z")
	f.SetAnnotation("saved-before", ops.OnlyTyped, []string{"true"})
	f.BoolVar(&req.ReadAll, "read-all", false, "verify every blob in the backup location instead of a sample")
	bucketSourceFlags(f, &req)
	ops.JSONFlag(f, &json)
	return c
}

// bucketSourceFlags adds the flags for reading a backup from a bucket.
func bucketSourceFlags(f *pflag.FlagSet, req *api.RestoreRequest) {
	f.StringVar(&req.Object, "object", "", "use the backup with this `NAME`, such as catalog/20260131T120000Z.bak.zst")
	f.SetAnnotation("object", ops.OnlyTyped, []string{"true"})
	f.DurationVar(&req.BucketPatience, "max-outage", api.RestorePatience, "wait this long if the backup location is down, then exit with status 4")
	bucketAccessFlags(f, req)
}

// limitPatience keeps the restore of a file from waiting for its cluster's bucket, which may be gone, unless the user asks for that.
func limitPatience(f *pflag.FlagSet, req *api.RestoreRequest) {
	if !source.IsBucket(req.Source) && !f.Changed("max-outage") {
		req.BucketPatience = 0
	}
}

func bucketAccessFlags(f *pflag.FlagSet, req *api.RestoreRequest) {
	f.StringVar(&req.BucketCredentialsFile, "bucket-credentials-file", "", "read the S3 keys or the Azure SAS token from `FILE`")
	f.BoolVar(&req.BucketRole, "bucket-role", false, "access the bucket with the AWS role or Azure identity of this machine or pod")
	f.StringVar(&req.BucketCAFile, "bucket-ca-file", "", "trust the CA certificate in this PEM `FILE` for the bucket endpoint")
}

// completeRequest checks a request, and adds the time of --saved-before. Errors are of usage.
func completeRequest(req *api.RestoreRequest, before string) (err error) {
	if err := ops.NeedDataDir(req.DataDir); err != nil {
		return err
	}
	if source.IsBucket(req.Source) {
		if _, err := source.Parse(req.Source); err != nil {
			return ops.Usage("%w", err)
		}
	} else if before != "" {
		return ops.Usage("--saved-before selects a backup in a backup location, but %s is a file", req.Source)
	}
	if req.BucketPatience < 0 {
		return ops.Usage("--max-outage %s: the duration must not be negative", req.BucketPatience)
	}
	if _, ok := catalog.ParseCatalogKey(req.Object); req.Object != "" && (!ok || before != "" || !source.IsBucket(req.Source)) {
		return ops.Usage("--object %.80q: expected a name such as catalog/20260131T120000Z.bak.zst; this flag "+
			"requires a backup directory or bucket URL, and cannot be combined with --saved-before", req.Object)
	}
	if before != "" {
		if req.Before, err = time.Parse(time.RFC3339, before); err != nil {
			req.Before, err = time.Parse(time.DateOnly, before)
		}
		if err != nil {
			return ops.Usage("--saved-before %q: expected a time such as 2026-01-31 or 2026-01-31T12:00:00Z", before)
		}
	}
	return needFolders(req.Blobs)
}

// restore runs a restore, and shows its progress.
func restore(ctx context.Context, env ops.Env, req api.RestoreRequest) (api.RestoreResult, error) {
	var status atomic.Pointer[string]
	req.Progress = func(text string) { status.Store(&text) }
	req.Progress("restoring")
	defer render.ShowProgress(env.Stderr, func(time.Duration) string { return *status.Load() })()
	return env.Offline.Restore(ctx, req)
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

// absentBlobDir returns the directory in which the restore of a file has looked for blobs by default, if it doesn't exist.
func absentBlobDir(req api.RestoreRequest) string {
	if len(req.Blobs) > 0 || source.IsBucket(req.Source) {
		return ""
	}
	dir := api.BlobsNextTo(req.Source)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return dir
}

func writeRestored(w io.Writer, r api.RestoreResult, absentDir string) error {
	_, err := fmt.Fprintf(w, "%s is node %s of the new cluster %s\n", r.DataDir, r.Node, r.ClusterID)
	writeContents(w, r, absentDir)
	writeLaterChanges(w, r.Later)
	if r.RetentionPaused {
		fmt.Fprintf(w, "%s: %s\n", render.RetentionPaused, render.ResumeRetention)
	}
	if r.Blobs.InBucket > 0 {
		fmt.Fprintf(w, "the node has no copy of %s yet, and only reads from %s: keep that backup until `symkeep cluster check` shows that the nodes have all files\n",
			render.Count(r.Blobs.InBucket, "file"), r.Bucket)
	}
	if r.Bucket != "" {
		_, err = fmt.Fprintf(w, "the new cluster is not backing up, and only reads %s: if the old cluster is gone, start the nodes and run `symkeep bucket take-over --yes`\n", r.Bucket)
	}
	return err
}

// writeContents says what a backup contains, and what is missing. absentDir is the result of absentBlobDir.
func writeContents(w io.Writer, r api.RestoreResult, absentDir string) {
	b := r.Blobs
	fmt.Fprintf(w, "catalog of cluster %s at index %d, saved %s\n", r.From, r.Index, render.Stamp(r.Created))
	for _, why := range r.Skipped {
		fmt.Fprintf(w, "SKIPPED a newer backup: %s\n", why)
	}
	if len(r.Skipped) > 0 {
		fmt.Fprintf(w, "  missing: all pushes and other changes after %s\n", render.Stamp(r.Created))
	}
	writeLostPackages(w, r)
	if local := b.Linked + b.Copied + b.There; r.Object != "" || b.InBucket > 0 {
		fmt.Fprintf(w, "blobs: %d of %d (%s), %d in the backup location, %d on this node; %d missing\n",
			local+b.InBucket, b.Wanted, render.Size(b.Bytes), b.InBucket, local, b.Missing+b.Damaged)
	} else {
		fmt.Fprintf(w, "blobs: %d of %d (%s), %d linked, %d copied, %d already there; %d missing, %d damaged\n",
			local, b.Wanted, render.Size(b.Bytes), b.Linked, b.Copied, b.There, b.Missing, b.Damaged)
	}
	for _, d := range b.Lost[:min(20, len(b.Lost))] {
		fmt.Fprintf(w, "  missing or damaged: blob %s\n", d)
	}
	writeMore(w, b.Missing+b.Damaged-20)
	fmt.Fprintf(w, "%d of %d good packages have all files; %s expired, %s to validate again, %s dropped\n",
		r.Servable, r.Packages, render.Count(int64(r.Expired), "upload"), render.Count(int64(r.Requeued), "package"), render.Count(int64(r.Notices), "mail"))
	writeIncomplete(w, r, absentDir)
	if n := len(r.Purged); n > 0 {
		writePackages(w, "purged", r.Purged)
		fmt.Fprintf(w, "PURGED: the restore brings back %s purged after the backup was saved: run "+
			"`symkeep package purge` again before debuggers use the cluster\n", render.Count(n, "package"))
	}
	if r.Object != "" {
		writeLeftBehind(w, r)
	}
	if b.Verified < b.InBucket {
		fmt.Fprintf(w, "the restore verified only %d of the blobs; last full verification: %s\n", b.Verified, render.Proven(r.Proven))
	}
	if r.Corrupt != "" {
		fmt.Fprintf(w, "CORRUPT: %s\n", render.CleanLine(r.Corrupt))
		fmt.Fprintln(w, "despite the counts above, any package may be missing files: use an intact backup, or "+
			"start the node only to download the files that it can still serve")
	}
}

// writeLostPackages lists the packages that exist only in unusable backups, and says whether that list is complete.
func writeLostPackages(w io.Writer, r api.RestoreResult) {
	switch {
	case len(r.LostPackages) > 0:
		writePackages(w, "lost", r.LostPackages)
		fmt.Fprintf(w, "LOST: %s found only in the skipped backups: push the builds listed above again\n", render.Count(len(r.LostPackages), "package"))
	case len(r.Skipped) > 0 && len(r.UnknownContents) == 0:
		fmt.Fprintln(w, "  the skipped backups contain no additional packages")
	}
	for _, key := range r.UnknownContents {
		fmt.Fprintf(w, "UNKNOWN: %s cannot be read completely, so there is no way to tell exactly which packages are lost: "+
			"compare `symkeep package list` with your build history\n", key)
	}
}

// writeLeftBehind says what the bucket has beyond the restored backup.
func writeLeftBehind(w io.Writer, r api.RestoreResult) {
	for _, key := range r.Unreadable {
		fmt.Fprintf(w, "the object %q is corrupt or archived, but a restore works without it\n", key)
	}
	if r.PurgesUnknown {
		fmt.Fprintln(w, "PURGED: the object \"purged\" is corrupt or archived, so packages that were purged after the backup may be back")
	}
	for _, o := range r.Others {
		writePackages(w, "not restored", o.Packages)
		fmt.Fprintf(w, "ANOTHER HISTORY: %s contains %s missing from this backup: push the builds again, or restore with --object %[1]s\n", o.Key, render.Count(o.Count, "package"))
	}
	for _, k := range r.Kept {
		fmt.Fprintf(w, "a take-over kept the backup %s, %s: use --object to restore it\n", k.Key, render.KeptReason(k))
	}
	if r.Objector != "" {
		fmt.Fprintf(w, "a second cluster has used the backup location (%s): its later pushes are not in any backup\n", render.CleanLine(r.Objector))
	}
	if b := r.Blobs; b.Newer > 0 {
		for _, key := range b.NewerKeys[:min(5, len(b.NewerKeys))] {
			fmt.Fprintf(w, "  newer: %s\n", key)
		}
		writeMore(w, b.Newer-5)
		fmt.Fprintf(w, "NEWER: the backup location has %s from pushes that are not in this catalog: push those builds again, or "+
			"download the objects and push them, which recovers everything except source files\n", render.Count(b.Newer, "blob"))
	}
}

// writeIncomplete names the packages that lack files, and says what to do.
func writeIncomplete(w io.Writer, r api.RestoreResult, absentDir string) {
	lack := r.Packages - r.Servable
	if lack == 0 {
		return
	}
	advice := "push these builds again, or restore again into an empty directory, with every blob directory in --blobs"
	if absentDir != "" && r.Bucket == "" {
		advice = "the directory " + absentDir + " does not exist\nhint: restore again into an empty directory, and pass the backup's blobs directory with --blobs"
	}
	if r.BucketError != "" {
		advice += "; if the files are still in the backup location, the nodes will read them from there"
	}
	if r.Object == "" {
		for _, id := range r.Lacking {
			fmt.Fprintf(w, "  incomplete: package %s\n", id)
		}
	} else {
		advice = "they were purged after the backup, or the backup location has no intact copy; if the original cluster is running, " +
			"run `symkeep bucket compare --all` there to repair the backup location; otherwise keep its disks and pass them to `symkeep backup repair`, or push the builds again"
		if r.Blobs.Archived > 0 {
			advice = "the backup location has archived " + render.Count(r.Blobs.Archived, "blob") + "; restore them from the archive, and the nodes will serve them"
		}
		writePackages(w, "incomplete", r.Incomplete)
	}
	if more := lack - len(r.Lacking); more > 0 {
		fmt.Fprintf(w, "  and %d more: `symkeep package list --lost` lists all of them\n", more)
	}
	writeBucketError(w, r.BucketError)
	fmt.Fprintf(w, "INCOMPLETE: files of %s are missing: %s\n", render.Count(lack, "good package"), advice)
	if r.NewestComplete != "" {
		fmt.Fprintf(w, "the newest complete backup is %s, which lacks all later pushes: to use it instead, restore into an empty directory with --object %[1]s\n", r.NewestComplete)
	}
}

func writeBucketError(w io.Writer, why string) {
	if why != "" {
		fmt.Fprintf(w, "the cluster's backup location may have the missing blobs, but could not be read: %s\n", render.CleanLine(why))
	}
}

// writeLaterChanges says what the restore has taken from a newer backup, and what it cannot know.
func writeLaterChanges(w io.Writer, later api.LaterChanges) {
	for _, why := range later.Unreadable {
		fmt.Fprintf(w, "UNKNOWN: any revocations in this backup were not applied: %s\n", render.CleanLine(why))
	}
	if later.Backup == "" {
		fmt.Fprintln(w, "any tokens that were revoked after this backup work again: check `symkeep token list`")
		return
	}
	fmt.Fprintf(w, "compared with the newer backup %s; any tokens that were revoked after that one work again\n", later.Backup)
	for _, t := range later.RevokedTokens {
		fmt.Fprintf(w, "  stays revoked: token %s, %s\n", t.ID, render.CleanLine(t.Label))
	}
	for _, rule := range later.RemovedRules {
		fmt.Fprintf(w, "  stays removed: trust rule %s\n", render.CleanLine(strings.TrimSuffix(rule.ID+", "+rule.Label, ", ")))
	}
	if later.TighterAccess {
		fmt.Fprintln(w, "  its stricter access settings apply: see `symkeep cluster access`")
	}
	if n := len(later.Pinned); n > 0 {
		writePackages(w, "pinned later", later.Pinned)
		fmt.Fprintf(w, "UNPINNED: the restore undoes the pin of %s: run `symkeep package pin` again\n", render.Count(n, "package"))
	}
}

func writePackages(w io.Writer, label string, packages []catalog.PackageName) {
	for _, p := range packages {
		fmt.Fprintf(w, "  %s: package %s, %s\n", label, p.ID, render.CleanLine(p.Product+" "+p.Version))
	}
}
