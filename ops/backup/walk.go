package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/localpath"
)

// searchDepth is how many levels of subfolders prune searches for backups, as in monthly/2026/01.
const searchDepth = 3

// A walk visits the files in folders that may contain backups. It follows symbolic links. It skips the folders of blobs, and hidden
// folders, which contain snapshots and trash.
type walk struct {
	visit func(path string, depth int) error
	seen  map[string]int // the lowest depth at which each folder was read
}

func newWalk(visit func(path string, depth int) error) walk { return walk{visit, map[string]int{}} }

// folder visits the files in a folder and its subfolders. Only a folder at depth 0 must be readable: others may be missing, or be
// like lost+found.
func (w walk) folder(ctx context.Context, folder string, depth int) error {
	resolved, _ := localpath.Real(folder)
	if earlier, ok := w.seen[resolved]; ok && earlier <= depth {
		return nil
	}
	w.seen[resolved] = depth
	entries, err := os.ReadDir(folder)
	if err != nil && depth == 0 {
		return err
	}
	hasBlobs := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == lockName })
	for _, e := range entries {
		name, path := e.Name(), filepath.Join(folder, e.Name())
		var err error
		switch {
		case isNodesCatalog(folder, name):
		case e.Type().IsRegular() || !isFolder(path):
			err = w.visit(path, depth)
		case depth < searchDepth && name[0] != '.' && (!hasBlobs || len(name) != 2):
			err = w.folder(ctx, path, depth+1)
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// isNodesCatalog reports whether a file is one of the catalogs in a node's --backup-dir. Their blobs have other names than those of
// `symkeep backup save`, so both kinds of backup can share a directory.
func isNodesCatalog(folder, name string) bool {
	if _, ok := catalog.ParseCatalogKey(filepath.Base(folder) + "/" + name); !ok {
		return false
	}
	_, err := os.Stat(filepath.Join(filepath.Dir(folder), catalog.OwnerKey))
	return err == nil
}
