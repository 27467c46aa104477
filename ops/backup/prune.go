package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/localpath"
	"symkeep/ops"
	backupfile "symkeep/raftfsm/backup"
)

func pruneCommand(env ops.Env) *cobra.Command {
	var dir string
	var discard []string
	var yes, json bool
	c := &cobra.Command{
		Use:   "prune FILE...",
		Short: "delete blobs that are no longer needed by any backup",
		Long: "Free up space in a backup's blob directory. First delete the backup files that you no longer want,\n" +
			"then pass all remaining ones as FILEs, which may be compressed. The command deletes the blobs in\n" +
			"--blobs that none of them needs.\n\n" +
			"As a precaution, nothing is deleted if a FILE cannot be read, if a backup is being saved to DIR,\n" +
			"or if the command finds a backup that uses DIR and that you did not list. It looks next to DIR,\n" +
			"next to each FILE, in the directories where backups were saved, and in their subdirectories.\n\n" +
			"DIR keeps a record of each backup, and the dry run lists the backups whose files are gone. If you\n" +
			"move a backup elsewhere and want to keep its blobs, leave an empty placeholder file behind, such\n" +
			"as monday.bak.offsite.\n\n" +
			"If none of the FILEs is from a cluster that has saved to DIR, or from a cluster that has replaced it\n" +
			"through a restore, its blobs are kept until you pass --discard-cluster.",
		Example: "  symkeep backup prune /backup/*.bak --blobs /backup/blobs\n" +
			"  symkeep backup prune /backup/*.bak --blobs /backup/blobs --yes",
		Args: ops.Args(1, -1, "all backup files that you want to keep"),
		RunE: func(cmd *cobra.Command, files []string) error {
			if dir == "" {
				return errmsg.New(ops.ErrUsage, remedy.Say("set --blobs, for example to %s", api.BlobsNextTo(files[0])), "no blob directory given")
			}
			if err := needFolders([]string{dir}); err != nil {
				return err
			}
			out, err := prune(cmd.Context(), files, dir, discard, yes)
			if err != nil {
				return err
			}
			err = ops.Printer{Env: env, JSON: json}.Print(out, func(w io.Writer) error { return writePruned(w, out) })
			if err == nil && !yes && out.Unneeded > 0 {
				err = errmsg.New(ops.ErrUsage, remedy.Say("run the command again with --yes to delete the blobs"), "nothing was deleted")
			}
			return err
		},
	}
	c.Flags().StringVar(&dir, "blobs", "", "delete unneeded blobs from this `DIR` (required)")
	discardFlag(c.Flags(), &discard, "also delete the blobs of the cluster with this `ID`, if its backup files are gone")
	ops.YesFlag(c.Flags(), &yes)
	ops.JSONFlag(c.Flags(), &json)
	return c
}

// A pruning is what prune prints with --json.
type pruning struct {
	Dir           string `json:"dir"`
	Backups       int    `json:"backups"`
	Needed        int64  `json:"needed"` // blobs in Dir
	NeededBytes   int64  `json:"needed_bytes"`
	Unneeded      int64  `json:"unneeded"`
	UnneededBytes int64  `json:"unneeded_bytes"`
	Deleted       bool   `json:"deleted"`

	Kept    []keptBackup `json:"kept,omitempty"`
	Dropped []string     `json:"dropped,omitempty"` // files of recorded backups that are gone
}

func writePruned(w io.Writer, p pruning) error {
	verb := "not needed"
	if p.Deleted {
		verb = "deleted"
	}
	_, err := fmt.Fprintf(w, "%s: %s (%s) needed by %s, %s (%s) %s\n", p.Dir, render.Count(p.Needed, "blob"), render.Size(p.NeededBytes),
		render.Count(p.Backups+len(p.Kept), "backup"), render.Count(p.Unneeded, "blob"), render.Size(p.UnneededBytes), verb)
	for _, b := range p.Kept {
		how := "delete " + b.Record
		if b.OtherCluster != "" {
			how = "pass --discard-cluster " + string(b.OtherCluster)
		}
		_, err = fmt.Fprintf(w, "the blobs of %s are kept because %s; to drop this backup, %s\n", b.File, b.Why, how)
	}
	for _, file := range p.Dropped {
		_, err = fmt.Fprintf(w, "the backup that was in %s is gone, so its blobs are not needed\n", file)
	}
	return err
}

func prune(ctx context.Context, files []string, dir string, discard []string, remove bool) (pruning, error) {
	if inside := filepath.Join(dir, "blobs"); isFolder(inside) { // as restore and verify take it
		dir = inside
	}
	out := pruning{Dir: filepath.Clean(dir), Backups: len(files), Deleted: remove}
	absolute, err := filepath.Abs(dir)
	if err == nil {
		dir, err = localpath.Real(dir)
	}
	if err != nil {
		return out, err
	}
	if evidence := findNodeFile(dir); evidence != "" {
		return out, errmsg.New(ops.ErrUsage, remedy.Say("specify the directory that you passed to `symkeep backup save --blobs`"),
			"--blobs %s is inside a node's data directory (%s exists)", out.Dir, evidence)
	}
	unlock, err := lockBlobs(ctx, dir, forPrune)
	if err != nil {
		return out, err
	}
	defer unlock()
	needed, err := findNeeds(ctx, files, dir, filepath.Dir(absolute), discard)
	if err != nil {
		return out, fmt.Errorf("nothing was deleted: %w", err)
	}
	out.Kept = needed.kept
	for _, r := range needed.dropped {
		out.Dropped = append(out.Dropped, r.File)
	}
	if remove {
		if err := needed.updateRecords(); err != nil {
			return out, fmt.Errorf("no blob was deleted: %w", err)
		}
	}
	err = eachKept(ctx, dir, func(path string, d catalog.Digest, size int64) error {
		if needed.blobs.has(shortDigest(d)) {
			out.Needed++
			out.NeededBytes += size
			return nil
		}
		out.Unneeded++
		out.UnneededBytes += size
		if !remove {
			return nil
		}
		return os.Remove(path)
	})
	return out, err
}

// findNodeFile returns a file which shows that a directory of blobs belongs to a node, or "".
func findNodeFile(dir string) string {
	for _, path := range []string{filepath.Join(dir, "epoch"), filepath.Join(filepath.Dir(dir), "node-id")} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

// digests is a set of blobs. It has only the first 8 bytes of each, because there may be many. If a blob that nobody needs
// begins like another one, it is kept.
type digests []uint64

func shortDigest(d catalog.Digest) uint64 { return binary.BigEndian.Uint64(d[:]) }

func (s *digests) add(b backupfile.Blob) error {
	*s = append(*s, shortDigest(b.Digest))
	return nil
}

// sort has to follow the last add.
func (s *digests) sort() {
	slices.Sort(*s)
	*s = slices.Compact(*s)
}

func (s digests) has(short uint64) bool {
	_, found := slices.BinarySearch(s, short)
	return found
}

// eachKept calls fn for each blob in a directory. It skips all other files.
func eachKept(ctx context.Context, dir string, fn func(path string, d catalog.Digest, size int64) error) error {
	// Without the separator, WalkDir would not enter a folder at which Windows has mounted a volume.
	return filepath.WalkDir(dir+string(filepath.Separator), func(path string, e fs.DirEntry, err error) error {
		if err = errors.Join(err, ctx.Err()); err != nil || !localpath.IsFileEntry(path, e.Type()) {
			return err
		}
		d, err := catalog.ParseDigest(e.Name())
		if err != nil || path != blobstore.PathIn(dir, d) {
			return nil
		}
		st, err := e.Info()
		if err != nil {
			return err
		}
		return fn(path, d, st.Size())
	})
}
