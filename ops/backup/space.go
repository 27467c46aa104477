package backup

import (
	"errors"
	"os"

	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/ops"
	backupfile "symkeep/raftfsm/backup"
)

// fileOverhead allows for the last, partly used block of a new blob, and for its directories.
const fileOverhead = 8 << 10

var errNoRoom = errors.New("nothing was saved")

// diskUsage is a variable for tests.
var diskUsage = blobstore.OS{}.Usage

// checkRoom returns an error if the file system of dir has no room for so many bytes. Some network file systems report no size.
func checkRoom(dir string, needed int64, what string) error {
	used, free, err := diskUsage(dir)
	isKnown := err == nil && used+free > 0
	if !isKnown || needed <= free {
		return nil
	}
	err = errmsg.New(nil, remedy.Say("make room, for example with `symkeep backup prune`, or save to another disk"),
		"%w: %s need %s, but %s has only %s free", errNoRoom, what, render.Size(needed), dir, render.Size(free))
	return &ops.ExitError{Code: ops.ExitUnavailable, Err: err}
}

// checkRoomForBlobs returns an error if dir has no room for the blobs of a backup file that it lacks.
func checkRoomForBlobs(dir, file string) error {
	var needed int64
	_, err := eachBlob(file, func(b backupfile.Blob) error {
		if stat, err := os.Stat(blobstore.PathIn(dir, b.Digest)); err == nil {
			needed += max(0, b.Packed.Size-stat.Size())
		} else {
			needed += b.Packed.Size + fileOverhead
		}
		return nil
	})
	if err != nil {
		return err
	}
	return checkRoom(dir, needed, "the new symbol files")
}
