package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// An owner is a Unix user and group.
type owner struct{ uid, gid int }

// nodeOwner returns the user that the node runs as. The directory itself may belong to root, for example if it is a volume. It returns
// false if that user is root or unknown, and on Windows.
func nodeOwner(dataDir string) (owner, bool) {
	info, err := os.Stat(filepath.Join(dataDir, nodeFile))
	if err != nil {
		return owner{}, false
	}
	o, known := ownerOf(info)
	return o, known && o.uid != 0
}

// written lists the prefixes of the files that offline commands create in a data directory. Other files may belong to root on purpose.
var written = []string{"fsm.db", "local.db", "raft", "blobs", "quarantine", "tmp", "cache", "recounting", "recovering"}

// RestoreOwner gives the node's user the files that root has created in a data directory, in this run or an earlier one. It does nothing
// unless this process runs as root.
func RestoreOwner(dataDir string) error {
	o, known := nodeOwner(dataDir)
	if !known || os.Geteuid() != 0 {
		return nil
	}
	if err := o.restore(dataDir); err != nil {
		return errmsg.New(nil, remedy.Say("run chown -R %d:%d on it before you start the node", o.uid, o.gid),
			"files in %s may belong to root: %w", dataDir, err)
	}
	return nil
}

func (o owner) restore(dataDir string) error {
	root, err := os.OpenRoot(dataDir)
	if err != nil {
		return err
	}
	defer root.Close()
	var errs []error
	entries, err := fs.ReadDir(root.FS(), ".")
	for _, e := range entries {
		switch {
		case !isWritten(e.Name()):
		case e.Type()&fs.ModeSymlink != 0:
			errs = append(errs, o.takeLinked(filepath.Join(dataDir, e.Name())))
		default:
			errs = append(errs, o.take(root, e.Name()))
		}
	}
	return errors.Join(append(errs, err)...)
}

func isWritten(name string) bool {
	for _, prefix := range written {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// takeLinked handles a directory on another disk. The node's user controls the link, so it must own the target already.
func (o owner) takeLinked(path string) error {
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil // it is not a directory
	}
	defer root.Close()
	info, err := root.Stat(".")
	if err != nil {
		return err
	}
	if current, _ := ownerOf(info); current.uid != o.uid {
		return nil
	}
	return o.take(root, ".")
}

// take changes the owner of root's files in a tree. It follows no links.
func (o owner) take(root *os.Root, top string) error {
	return fs.WalkDir(root.FS(), top, func(path string, e fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = root.Lstat(path)
		}
		switch {
		case errors.Is(err, fs.ErrNotExist): // the node is running, which the caller reports
			return nil
		case err != nil:
			return err
		case e.IsDir() && e.Name() == "lost+found":
			return fs.SkipDir
		}
		if current, _ := ownerOf(info); current.uid != 0 || isHardLink(info) {
			return nil
		}
		return root.Lchown(path, o.uid, o.gid)
	})
}
