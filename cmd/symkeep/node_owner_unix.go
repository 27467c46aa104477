//go:build unix

package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// explainOwner adds a remedy to an error that occurred because part of the data directory belongs to another user. That is common in
// containers: Docker creates a missing host directory as root.
func explainOwner(dataDir string, err error) error {
	denied, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(denied, fs.ErrPermission) {
		return err
	}
	dir, dirErr := filepath.Abs(dataDir)
	path, pathErr := filepath.Abs(denied.Path)
	if dirErr != nil || pathErr != nil {
		return err
	}
	uid, gid := os.Geteuid(), os.Getegid()
	for ; isWithin(dir, path); path = filepath.Dir(path) {
		info, statErr := os.Stat(path)
		if statErr != nil { // it doesn't exist yet, or its parent is the obstacle
			continue
		}
		owner := int(info.Sys().(*syscall.Stat_t).Uid)
		if owner == uid {
			break
		}
		return errmsg.New(nil, remedy.Say("run `chown -R %d:%d` on the data directory as root, or run the node as its owner", uid, gid),
			"%w: %s belongs to user ID %d, but the node runs as user ID %d", err, path, owner, uid)
	}
	return err
}

// isWithin reports whether path is dir or lies below it, unless it is the root directory.
func isWithin(dir, path string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel) && path != filepath.Dir(path)
}
