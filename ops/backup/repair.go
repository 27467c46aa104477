package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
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

func repairCommand(env ops.Env) *cobra.Command {
	r := run{env: env}
	var noScrub bool
	c := &cobra.Command{
		Use:   "repair DIR",
		Short: "recover a running cluster's lost files from a backup directory",
		Long: "Recover lost files without restoring the whole cluster. The command searches DIR for blobs that\n" +
			"are missing from all running nodes and the backup location, and uploads them. It works for every\n" +
			"kind of file, including source files, and does not create a package.\n\n" +
			"Missing files are restored first. The command then waits while the nodes read all their files (a\n" +
			"scrub), and replaces the corrupt ones. This can take hours in a large cluster.\n\n" +
			"DIR can be a backup's --blobs directory, an old data directory, or a directory of objects\n" +
			"downloaded from a bucket.\n\n" +
			"The exit status is 1 if any files are still lost afterward.",
		Example: "  symkeep backup repair /backup/blobs --server https://symbols:8480",
		Args:    ops.Args(1, 1, "one directory"),
		RunE:    func(cmd *cobra.Command, args []string) error { return r.repair(cmd.Context(), args[0], !noScrub) },
	}
	r.flags(c.Flags())
	c.Flags().BoolVar(&noScrub, "no-scrub", false, "look only for missing files, without reading all files on the nodes")
	return c
}

// A repairResult is what repair prints with --json.
type repairResult struct {
	Uploaded  int `json:"uploaded"`
	Rejected  int `json:"rejected"`
	StillLost int `json:"still_lost"`

	Unchecked []string `json:"unchecked,omitempty"` // where more files may be lost
}

// A repairer uploads the lost blobs among the files that it is given.
type repairer struct {
	*run
	running  map[catalog.NodeID]bool
	digests  []catalog.Digest // of the current batch
	paths    []string
	uploaded map[catalog.Digest]bool // the directory may contain several copies of a blob
	rejected map[string]bool         // by path
	result   repairResult
}

// repair uploads the cluster's lost blobs from dir and prints a summary. It returns an error if any blobs are still lost.
func (r *run) repair(ctx context.Context, dir string, scrub bool) (err error) {
	if !isFolder(dir) {
		return ops.Usage("%s is not a directory", dir)
	}
	rep := &repairer{run: r, running: map[catalog.NodeID]bool{}, uploaded: map[catalog.Digest]bool{}, rejected: map[string]bool{}}
	if err := rep.uploadLost(ctx, dir); err != nil {
		return err
	}
	unread := []string{contentsUnchecked}
	if scrub {
		if unread, err = r.scrub(ctx); err != nil {
			return err
		}
		if err := rep.uploadLost(ctx, dir); err != nil {
			return err
		}
	}
	status, err := ops.Ask(ctx, &r.Servers, (*api.Client).Cluster)
	if err != nil {
		return err
	}
	rep.result.StillLost = status.Lost
	rep.result.Unchecked = append(rep.result.Unchecked, unread...)
	err = ops.Printer{Env: r.env, JSON: r.json}.Print(rep.result, rep.result.write)
	if err == nil && status.Lost > 0 {
		return errmsg.New(nil, remedy.Say("`symkeep package list --lost` lists their packages"), "some files are still lost")
	}
	return err
}

func (r repairResult) write(w io.Writer) error {
	lost := "still lost"
	if len(r.Unchecked) > 0 {
		lost = "known to be still lost"
	}
	_, err := fmt.Fprintf(w, "%s uploaded, %d rejected, %d %s\n", render.Count(r.Uploaded, "blob"), r.Rejected, r.StillLost, lost)
	return errors.Join(err, writeUnchecked(w, r.Unchecked))
}

// uploadLost finds out which blobs are missing from the nodes, and uploads those that dir contains.
func (r *repairer) uploadLost(ctx context.Context, dir string) error {
	status, err := ops.Ask(ctx, &r.Servers, (*api.Client).Cluster)
	if err != nil {
		return err
	}
	for _, node := range status.Nodes {
		r.running[node.ID] = node.Running()
	}
	if r.result.Unchecked, err = r.checkReplicas(ctx); err != nil {
		return err
	}
	return r.uploadFrom(ctx, dir)
}

// uploadFrom walks dir for files that are named after a digest, and passes them to uploadBatch in batches.
func (r *repairer) uploadFrom(ctx context.Context, dir string) error {
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil && path != "." { // such as lost+found
			fmt.Fprintln(r.env.Stderr, render.CleanLine("skipping an unreadable directory: "+err.Error()))
			return nil
		}
		if err != nil || entry.IsDir() {
			return err
		}
		name, _, _ := strings.Cut(entry.Name(), ".") // the name of an object continues after the digest
		if digest, err := catalog.ParseDigest(name); err == nil {
			r.digests = append(r.digests, digest)
			r.paths = append(r.paths, filepath.Join(dir, path))
		}
		if len(r.digests) < api.MaxHave {
			return nil
		}
		return r.uploadBatch(ctx)
	})
	if err != nil {
		return err
	}
	return r.uploadBatch(ctx)
}

// uploadBatch uploads those blobs in the current batch that the cluster knows but has no reachable copy of, and then clears the
// batch. Unreadable and rejected files are counted and reported, but are not an error.
func (r *repairer) uploadBatch(ctx context.Context) error {
	states, err := ops.Send(ctx, &r.Servers, (*api.Client).BlobStates, r.digests)
	if err != nil {
		return err
	}
	for i, state := range states {
		hasCopy := state.InBucket || slices.ContainsFunc(state.Holders, func(id catalog.NodeID) bool { return r.running[id] })
		if state.Packed.Size == 0 || hasCopy || r.uploaded[r.digests[i]] || r.rejected[r.paths[i]] {
			continue
		}
		err := r.Try(ctx, 0, func(ctx context.Context, c *api.Client) (bool, error) {
			return true, uploadBlob(ctx, c, r.digests[i], r.paths[i])
		})
		_, unreadable := errors.AsType[*fs.PathError](err)
		rejected := errors.Is(err, catalog.ErrInvalid) || errors.Is(err, catalog.ErrConflict) || errors.Is(err, catalog.ErrNotFound)
		switch {
		case err == nil:
			r.uploaded[r.digests[i]] = true
			r.result.Uploaded++
		case unreadable, rejected:
			r.rejected[r.paths[i]] = true
			r.result.Rejected++
			r.env.PrintError("", fmt.Errorf("%s: %w", r.paths[i], err))
		default:
			return err
		}
	}
	r.digests, r.paths = nil, nil
	return nil
}

// uploadBlob sends the file at path to the cluster to replace the lost blob with this digest.
func uploadBlob(ctx context.Context, c *api.Client, digest catalog.Digest, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	stat, err := file.Stat()
	if err != nil {
		return err
	}
	return c.RepairBlob(ctx, digest, file, stat.Size())
}
