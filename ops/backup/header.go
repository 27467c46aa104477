package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/sys/localpath"
	backupfile "symkeep/raftfsm/backup"
)

// A savedFile is a backup file with its header.
type savedFile struct {
	backupfile.Info
	path  string
	bytes int64
}

var errNoBackup = errmsg.Errorf(backupfile.ErrUnusable, "not a symkeep backup")

// readHeader reads the header of a backup file, which may be compressed. For any other file, the error wraps errNoBackup.
func readHeader(ctx context.Context, path string) (savedFile, error) {
	stat, err := os.Stat(path)
	if err != nil {
		return savedFile{}, err
	}
	if !localpath.IsFile(stat) || stat.Size() == 0 { // reading it could block
		return savedFile{}, errNoBackup
	}
	file, headerErr := savedFile{path: path, bytes: stat.Size()}, errNoBackup
	stop := errors.New("stop")
	err = eachBackup(ctx, path, peekLimits(), func(r io.Reader) error {
		file.Info, headerErr = backupfile.ReadHeader(r)
		return stop
	})
	if err == nil || errors.Is(err, stop) || container.Faulty(err) {
		return file, headerErr
	}
	return file, err
}

// backupsIn lists the backup files in a directory, oldest first. It calls skipped for unreadable files and corrupt headers.
func backupsIn(ctx context.Context, dir string, skipped func(error)) (files []savedFile, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".tmp") { // an unfinished save
			continue
		}
		switch f, err := readHeader(ctx, filepath.Join(dir, e.Name())); {
		case err == nil:
			files = append(files, f)
		case !errors.Is(err, errNoBackup):
			skipped(fmt.Errorf("%s: %w", e.Name(), err))
		}
	}
	slices.SortStableFunc(files, func(a, b savedFile) int { return a.Created.Compare(b.Created) })
	return files, ctx.Err()
}
