package backup

import (
	"bytes"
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

	"symkeep/agent"
	"symkeep/internal/blobstore"
	"symkeep/internal/catalog"
	"symkeep/internal/report"
	"symkeep/ops"
	backupfile "symkeep/raftfsm/backup"
)

func pruneCommand(env ops.Env) *cobra.Command {
	var dir string
	var yes, json bool
	c := &cobra.Command{
		Use:   "prune FILE...",
		Short: "delete blobs that no backup needs any more",
		Long: "Reads all backup files that you keep, and deletes the blobs in --blobs that none of them needs.\n" +
			"To drop a backup, delete its file before you run this command.\n\n" +
			"The command deletes nothing if it cannot read a FILE, if it finds another backup in the\n" +
			"directory of a FILE or beside DIR, or while a backup is being saved to DIR.",
		Example: "  symkeep backup prune /backup/*.bak --blobs /backup/blobs\n" +
			"  symkeep backup prune /backup/*.bak --blobs /backup/blobs --yes",
		Args: ops.Args(1, -1, "all backup files that you keep"),
		RunE: func(cmd *cobra.Command, files []string) error {
			if dir == "" {
				return ops.Usage("no directory of blobs given: set --blobs")
			}
			if err := needFolders([]string{dir}); err != nil {
				return err
			}
			out, err := prune(cmd.Context(), files, dir, yes)
			if err != nil {
				return err
			}
			err = ops.Printer{Env: env, JSON: json}.Print(out, func(w io.Writer) error { return writePruned(w, out) })
			if err == nil && !yes && out.Unneeded > 0 {
				err = ops.Usage("nothing was deleted: repeat with --yes to do it")
			}
			return err
		},
	}
	c.Flags().StringVar(&dir, "blobs", "", "`DIR` with the blobs of the backups (required)")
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
}

func writePruned(w io.Writer, p pruning) error {
	verb := "not needed"
	if p.Deleted {
		verb = "deleted"
	}
	_, err := fmt.Fprintf(w, "%s: %s (%s) needed by %s, %s (%s) %s\n", p.Dir, report.Count(p.Needed, "blob"), agent.Size(p.NeededBytes),
		report.Count(p.Backups, "backup"), report.Count(p.Unneeded, "blob"), agent.Size(p.UnneededBytes), verb)
	return err
}

func prune(ctx context.Context, files []string, dir string, remove bool) (pruning, error) {
	if inside := filepath.Join(dir, "blobs"); isFolder(inside) { // as restore and verify take it
		dir = inside
	}
	dir = filepath.Clean(dir)
	out := pruning{Dir: dir, Backups: len(files), Deleted: remove}
	for _, path := range []string{filepath.Join(dir, "epoch"), filepath.Join(filepath.Dir(dir), "node-id")} {
		if _, err := os.Stat(path); err == nil {
			return out, ops.Usage("--blobs %s is in the data directory of a node, because %s exists: wanted the directory of `symkeep backup save --blobs`", dir, path)
		}
	}
	unlock, err := lockBlobs(ctx, dir, forPrune)
	if err != nil {
		return out, err
	}
	defer unlock()
	if err := allNamed(files, dir); err != nil {
		return out, err
	}
	var needed digests
	for _, file := range files {
		if err := ctx.Err(); err != nil {
			return out, err
		}
		if _, err := eachBlob(file, needed.add); err != nil {
			return out, fmt.Errorf("nothing was deleted: %w", err)
		}
		needed.sort()
	}
	return out, eachKept(ctx, dir, func(path string, d catalog.Digest, size int64) error {
		if needed.has(d) {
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
}

// allNamed returns an error if a folder has a backup that is not among files: somebody may have forgotten to name it.
func allNamed(files []string, dir string) error {
	var named []os.FileInfo
	folders := []string{filepath.Dir(dir)}
	for _, file := range files {
		st, err := os.Stat(file)
		if err != nil {
			return err
		}
		named = append(named, st)
		folders = append(folders, filepath.Dir(file))
	}
	slices.Sort(folders)
	for _, folder := range slices.Compact(folders) {
		entries, err := os.ReadDir(folder)
		if err != nil {
			return err
		}
		for _, e := range entries {
			path := filepath.Join(folder, e.Name())
			st, err := os.Stat(path)
			if err != nil || !st.Mode().IsRegular() || slices.ContainsFunc(named, func(o os.FileInfo) bool { return os.SameFile(st, o) }) {
				continue
			}
			if is, err := isBackup(path); err != nil {
				return err
			} else if is {
				return ops.Usage("%s is a backup, too: pass it as well, or delete it first", path)
			}
		}
	}
	return nil
}

// isBackup reports whether a file begins like a backup.
func isBackup(path string) (bool, error) {
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	begin := make([]byte, len(backupfile.Magic))
	if _, err = io.ReadFull(f, begin); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return false, nil
	}
	return bytes.Equal(begin, []byte(backupfile.Magic)), err
}

// digests is a set of blobs. It has only the first 8 bytes of each, because there may be many. If a blob that nobody needs
// begins like another one, it is kept.
type digests []uint64

func (s *digests) add(b backupfile.Blob) error {
	*s = append(*s, binary.BigEndian.Uint64(b.Digest[:]))
	return nil
}

// sort has to follow the last add.
func (s *digests) sort() {
	slices.Sort(*s)
	*s = slices.Compact(*s)
}

func (s digests) has(d catalog.Digest) bool {
	_, found := slices.BinarySearch(s, binary.BigEndian.Uint64(d[:]))
	return found
}

// eachKept calls fn for each blob in a directory. It skips all other files.
func eachKept(ctx context.Context, dir string, fn func(path string, d catalog.Digest, size int64) error) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err = errors.Join(err, ctx.Err()); err != nil || !e.Type().IsRegular() {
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
