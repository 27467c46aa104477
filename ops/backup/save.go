package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/localpath"
	"symkeep/internal/sys/watchdog"
	"symkeep/ops"
	"symkeep/raftfsm"
	backupfile "symkeep/raftfsm/backup"
)

func saveCommand(env ops.Env) *cobra.Command {
	r := run{env: env}
	var to destination
	var blobs blobsChoice
	var reread bool
	c := &cobra.Command{
		Use:   "save FILE",
		Short: "back up a running cluster's catalog to a file and its blobs to a directory",
		Long: "Back up a running cluster to local storage. FILE receives the catalog, including every change that\n" +
			"the cluster has acknowledged. It is replaced only once the backup is complete and synced to disk,\n" +
			"apart from blobs that the cluster has lost. You can use any node as --server.\n\n" +
			"The symbol files are copied to the directory blobs next to FILE, or to --blobs. Those that already\n" +
			"exist with the right size are skipped without being read. This lets many backups share one\n" +
			"directory, and lets an interrupted backup resume. If the others don't fit, nothing is saved and the\n" +
			"exit status is 4. Only your user can read the new files.\n\n" +
			"The command refuses to overwrite another cluster's backup. A restored cluster may overwrite those\n" +
			"of the original, unless the original has since saved a newer one there.",
		Example: "  symkeep backup save /backup/symkeep-monday.bak --server https://symbols:8480\n" +
			"  symkeep backup save /backup/symkeep.bak --blobs /archive/blobs --server https://symbols:8480 --json",
		Args: ops.Args(1, 1, "one file"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			to.file = args[0]
			if to.blobs, err = blobs.dirFor(to.file); err != nil {
				return err
			}
			if blobs.dir == "" && to.blobs != "" {
				if err := to.checkDefaultBlobs(); err != nil {
					return err
				}
			}
			return r.save(cmd.Context(), to, reread)
		},
	}
	r.flags(c.Flags())
	blobs.flags(c.Flags(), "copy the blobs to this `DIR`", "save no symbol files, for example because the cluster's backup location has them")
	c.Flags().BoolVar(&reread, "reread", false, "verify all existing blobs in --blobs and replace corrupt ones")
	discardFlag(c.Flags(), &to.discard, "overwrite FILE even if it is a backup of the cluster with this `ID`")
	return c
}

// checkDefaultBlobs rejects a file next to which the blobs cannot be saved. Errors are of usage.
func (d destination) checkDefaultBlobs() error {
	if filepath.Clean(d.file) == d.blobs {
		return errmsg.New(ops.ErrUsage, remedy.Say("choose another file name, or set --blobs"), "%s is the name of the directory for the symbol files", d.file)
	}
	if evidence := findNodeFile(d.blobs); evidence != "" {
		return errmsg.New(ops.ErrUsage, remedy.Say("save to another directory"),
			"%s is in a node's data directory (%s exists), so the symbol files would not be copied", d.file, evidence)
	}
	return nil
}

func (r *run) save(ctx context.Context, to destination, reread bool) error {
	file, dir := to.file, to.blobs
	if folder := filepath.Dir(file); !isFolder(folder) {
		return errmsg.New(ops.ErrUsage, remedy.Say("create it first"), "%s: the directory %s does not exist", file, folder)
	}
	out := result{File: file}
	next, err := r.saveCatalog(ctx, to)
	if err != nil {
		return err
	}
	defer os.Remove(next.path) // unless it was published
	out.describe(next.Info)
	if dir != "" {
		defer keepFresh(next.path)()
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		unlock, err := lockBlobs(ctx, dir, forSave)
		if err != nil {
			return err
		}
		defer unlock()
		if err := r.saveBlobs(ctx, to, next, reread, &out); err != nil {
			return err
		}
	}
	out.OK = len(out.Lost) == 0
	if _, err := readHeader(ctx, file); err == nil && !out.OK { // another attempt may be complete, unlike with blobs that the cluster has lost
		out.KeptEarlier = true
	} else if err := to.publish(ctx, next, out.Gone+out.Missing+out.Damaged); err != nil {
		return err
	}
	if out.OK && out.Gone == 0 && dir != "" {
		r.reportSaved(ctx)
	}
	return r.finish(out, func(w io.Writer) error { return writeSaved(w, out, dir) })
}

// saveBlobs copies the blobs of the unpublished backup next, and counts them in out.
func (r *run) saveBlobs(ctx context.Context, to destination, next savedFile, reread bool, out *result) error {
	clients, err := r.Dial()
	if err != nil {
		return err
	}
	defer func() {
		for _, c := range clients {
			c.Close()
		}
	}()
	if err := checkRoomForBlobs(to.blobs, next.path); err != nil {
		return err
	}
	if err := recordAs(ctx, to.blobs, next.path, to.file); err != nil {
		return fmt.Errorf("could not record the backup in %s: %w", to.blobs, err)
	}
	keep := &keeper{clients: clients, dir: to.blobs, env: r.env, bySize: !reread, out: out}
	return keep.all(ctx, next.path)
}

// publish replaces d.file with the backup next, which lacks so many blobs.
func (d destination) publish(ctx context.Context, next savedFile, missing int64) error {
	folder := filepath.Dir(d.file)
	if missing > 0 {
		if err := noteIncomplete(folder, next.Info, missing); err != nil {
			return err
		}
	}
	if err := d.checkOverwrite(ctx, next); err != nil { // again, because copying the blobs may have taken hours
		return err
	}
	if err := moveIntoPlace(next.path, d.file); err != nil {
		return err
	}
	removeOldNotes(ctx, folder)
	return nil
}

func writeSaved(w io.Writer, out result, dir string) error {
	if out.KeptEarlier {
		fmt.Fprintf(w, "%s still contains the earlier backup, because the new one is incomplete; to keep an incomplete backup, save to a new file\n", out.File)
	} else {
		fmt.Fprintf(w, "%s: catalog of cluster %s at index %d, %s; it needs %s, %s\n", out.File, out.ClusterID, out.Index,
			render.Size(out.Bytes), render.Count(out.Blobs, "blob"), render.Size(out.BlobBytes))
	}
	if dir == "" {
		_, err := fmt.Fprintln(w, "the backup contains no symbol files, because of --catalog-only")
		return err
	}
	_, err := fmt.Fprintf(w, "%s: %s copied (%s), %d already there\n", dir, render.Count(out.Fetched, "blob"), render.Size(out.FetchedBytes), out.There)
	if out.Gone > 0 {
		fmt.Fprintf(w, "%s cannot be saved because no node has a replica anymore: `symkeep package list --lost` lists the packages to push again\n", render.Count(out.Gone, "blob"))
	}
	return errors.Join(err, writeLost(w, out, "could not be copied; make sure that the nodes that store them (or the backup location, for cold files) are reachable, and run the command again"))
}

// recordAs records in dir that the backup in the file from uses it, and will be moved to the path to, in the same folder.
func recordAs(ctx context.Context, dir, from, to string) error {
	saved, err := readBackups(ctx, from)
	if err != nil {
		return err
	}
	resolved, err := localpath.Real(from)
	if err != nil {
		return err
	}
	return writeRecordFor(dir, saved[0], filepath.Join(filepath.Dir(resolved), filepath.Base(to)))
}

func isFolder(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.IsDir()
}

// saveCatalog downloads the backup file from the first server that gives a whole one, into a temporary file next to to.file.
func (r *run) saveCatalog(ctx context.Context, to destination) (next savedFile, err error) {
	err = r.Try(ctx, 0, func(ctx context.Context, c *api.Client) (bool, error) {
		next, err = saveFrom(ctx, c, to)
		if errors.Is(err, errNoRoom) {
			return false, err
		}
		if err != nil && !errors.As(err, new(*fs.PathError)) { // no server is to blame for the file
			err = fmt.Errorf("%s: %w", c.Base(), err)
		}
		return true, err
	})
	return next, err
}

func saveFrom(ctx context.Context, c *api.Client, to destination) (next savedFile, err error) {
	downloading, dog := watchdog.Start(ctx, stallTime)
	defer dog.Stop()
	body, size, err := c.Backup(downloading)
	if err != nil {
		return next, stallAsUnavailable(dog.Explain(err))
	}
	defer body.Close()
	if err := checkRoom(filepath.Dir(to.file), 2*size, "the catalog and a temporary copy of it"); err != nil {
		return next, err
	}
	next.path, err = writeTemporary(to.file, func(f *os.File) error {
		next.Info, _, err = checkBackup(ctx, io.TeeReader(api.Download{Body: dog.Reader(body, stallTime, nil)}, f), to.file)
		if errors.Is(err, raftfsm.ErrMiscounted) {
			err = errmsg.Advise(err, remedy.Say(raftfsm.AdviceOnMiscount))
		}
		if errors.Is(err, backupfile.ErrUnusable) && !errors.Is(err, raftfsm.ErrVersion) { // truncated or corrupt: another server may do better
			err = errmsg.Errorf(catalog.ErrUnavailable, "%w", err)
		}
		if err != nil {
			return err
		}
		return to.checkOverwrite(ctx, savedFile{Info: next.Info, path: f.Name()})
	})
	return next, err
}
