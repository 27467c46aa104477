package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/store/bucket/source"
	"symkeep/ops"
	"symkeep/raftfsm"
	backupfile "symkeep/raftfsm/backup"
)

func verifyCommand(env ops.Env) *cobra.Command {
	r := run{env: env}
	var blobs blobsChoice
	var req api.RestoreRequest
	c := &cobra.Command{
		Use:   "verify DIR|URL|FILE",
		Short: "check that a backup can be restored",
		Long: "Check that a backup can be restored before you need it. The command reads the backup the same way\n" +
			"a restore does and checks its catalog for consistency. The catalog is extracted to the system's\n" +
			"temporary directory.\n\n" +
			"With a backup directory or a bucket URL, every blob is read and verified as well. This does not\n" +
			"require a cluster and does not modify the backup.\n\n" +
			"With a FILE, every blob is verified in the directory blobs next to it, or in --blobs. Blobs that are\n" +
			"not there are read from the cluster's bucket, if you pass its credentials.\n\n" +
			"Unless you pass --catalog-only, exit status 0 means that a restore would serve every file.",
		Example: "  symkeep backup verify /mnt/backup\n" +
			"  symkeep backup verify /backup/symkeep.bak\n" +
			"  symkeep backup verify s3://symbols --bucket-credentials-file keys",
		Args: ops.Args(1, 1, "one directory, URL or file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch isBucket := source.IsBucket(args[0]); {
			case isBucket && blobs != (blobsChoice{}):
				return ops.Usage("--blobs and --catalog-only can only be used with a backup file, because a backup location contains its own blobs")
			case isBucket:
				req.Source = args[0]
				return r.verifyBucket(cmd.Context(), req)
			case req.Object != "":
				return ops.Usage("--object selects a backup in a backup location, but %s is a file", args[0])
			}
			if !cmd.Flags().Changed("server") {
				r.Servers = ops.Servers{} // a stored login must not make the check of a file depend on the cluster
			}
			dir, err := blobs.dirFor(args[0])
			if err != nil {
				return err
			}
			if _, err := os.Stat(dir); err != nil && blobs.dir != "" {
				return err
			}
			req.Source = args[0]
			limitPatience(cmd.Flags(), &req)
			return r.verify(cmd.Context(), req, dir)
		},
	}
	r.flags(c.Flags())
	c.Flags().Lookup("server").Usage = "also ask the cluster at this `URL` whether it still has the blobs"
	blobs.flags(c.Flags(), "verify the blobs in this `DIR`, which may be an old data directory", "verify only the catalog, and no symbol files")
	bucketSourceFlags(c.Flags(), &req)
	return c
}

func (r *run) verify(ctx context.Context, req api.RestoreRequest, dir string) error {
	file := req.Source
	out := result{File: file}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, bucketURL, err := checkBackup(ctx, f, filepath.Join(os.TempDir(), "symkeep-verify"))
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	out.describe(info)
	if data := filepath.Join(dir, "blobs"); dir != "" && isFolder(data) { // restore takes old data directories, too
		dir = data
	}
	if dir != "" {
		keep := &keeper{dir: dir, env: r.env, out: &out, bucket: openFallback(bucketURL, req)}
		defer keep.bucket.close()
		if err := keep.all(ctx, file); err != nil {
			return err
		}
		if out.Missing > 0 {
			out.BucketError = keep.bucket.failure()
		}
	}
	if r.Given() > 0 {
		if out.Unchecked, err = r.checkReplicas(ctx); err != nil {
			return err
		}
		out.Unchecked = append(out.Unchecked, contentsUnchecked)
		if err := r.askHeld(ctx, file, &out); err != nil {
			return err
		}
	}
	if dir == "" {
		out.Unchecked = append(out.Unchecked, "the symbol files, because of --catalog-only")
	}
	out.OK = len(out.Lost) == 0
	return r.finish(out, func(w io.Writer) error { return r.writeVerified(w, out, dir) })
}

func (r *run) writeVerified(w io.Writer, out result, dir string) error {
	verdict := "is valid"
	if out.Missing+out.Damaged > 0 {
		verdict = "is incomplete"
	}
	_, err := fmt.Fprintf(w, "%s %s: catalog of cluster %s at index %d, saved %s; it needs %s, %s\n", out.File, verdict, out.ClusterID, out.Index,
		render.Stamp(out.Created), render.Count(out.Blobs, "blob"), render.Size(out.BlobBytes))
	if dir != "" {
		fmt.Fprintf(w, "%s: %d valid, %d missing, %d damaged\n", dir, out.There, out.Missing, out.Damaged)
	}
	if out.InBucket > 0 {
		fmt.Fprintf(w, "the cluster's backup location: %d more valid; a restore needs that location\n", out.InBucket)
	}
	if out.Missing > 0 && !isFolder(dir) {
		fmt.Fprintf(w, "%s does not exist: if the symbol files were saved elsewhere, pass --blobs DIR\n", dir)
	}
	writeBucketError(w, out.BucketError)
	if out.Damaged > 0 {
		fmt.Fprintf(w, "to replace corrupt blobs, run `symkeep backup save NEW-FILE --blobs %s --reread`\n", dir)
	}
	if r.Given() > 0 {
		fmt.Fprintf(w, "cluster: %d still there, %d missing\n", out.Blobs-out.NotHeld, out.NotHeld)
	}
	return errors.Join(err, writeLost(w, out, "missing or corrupt"), writeUnchecked(w, out.Unchecked))
}

// checkBackup reads a backup file as a restore does, and also returns the URL of its cluster's bucket, if there is one. It unpacks the
// catalog into a temporary file whose path begins with tempPrefix.
func checkBackup(ctx context.Context, r io.Reader, tempPrefix string) (info backupfile.Info, bucketURL string, err error) {
	temp, err := os.CreateTemp(filepath.Dir(tempPrefix), filepath.Base(tempPrefix)+".*.tmp") // writeWhole removes leftovers with such names
	if err != nil {
		return info, "", err
	}
	defer os.Remove(temp.Name())
	if err := temp.Close(); err != nil {
		return info, "", err
	}
	if info, err = backupfile.Unpack(ctx, r, temp.Name()); err != nil {
		return info, "", err
	}
	fsm, err := raftfsm.OpenReadOnly(temp.Name())
	if err != nil {
		return info, "", err
	}
	defer fsm.Close()
	return info, fsm.Bucket().URL, nil
}

// eachBlob reads a whole backup file.
func eachBlob(file string, each func(backupfile.Blob) error) (backupfile.Info, error) {
	f, err := os.Open(file)
	if err != nil {
		return backupfile.Info{}, err
	}
	defer f.Close()
	info, err := backupfile.Verify(f, each)
	if err != nil {
		return info, fmt.Errorf("%s: %w", file, err)
	}
	return info, nil
}

// askTimeout bounds the question which blobs the cluster holds.
const askTimeout = 30 * time.Second

// askHeld counts the blobs that the cluster has no copy of any more.
func (r *run) askHeld(ctx context.Context, file string, out *result) error {
	var page []catalog.Digest
	ask := func() error {
		var states []api.BlobState
		err := r.Try(ctx, askTimeout, func(ctx context.Context, c *api.Client) (_ bool, err error) {
			states, err = c.BlobStates(ctx, page)
			return true, err
		})
		if err != nil {
			return err
		}
		for i, s := range states {
			if len(s.Holders) == 0 && !s.InBucket {
				out.NotHeld++
				out.lose(page[i])
			}
		}
		page = page[:0]
		return nil
	}
	_, err := eachBlob(file, func(b backupfile.Blob) error {
		if page = append(page, b.Digest); len(page) < api.MaxHave {
			return nil
		}
		return ask()
	})
	if err == nil && len(page) > 0 {
		err = ask()
	}
	return err
}
