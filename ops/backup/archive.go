package backup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/symfile"
	backupfile "symkeep/raftfsm/backup"
)

// readBackups reads a backup file, which may be compressed, or all backups in an archive.
func readBackups(ctx context.Context, file string) (all []catalogCopy, err error) {
	limits := container.DefaultLimits()
	limits.RatioFrom = limits.Bytes // a catalog may have many empty pages
	err = eachBackup(ctx, file, limits, func(r io.Reader) error {
		b := catalogCopy{file: file}
		info, err := backupfile.Verify(r, b.blobs.add)
		b.id, b.cluster, b.saved = idOf(info), info.ClusterID, info.Created
		all = append(all, b)
		return err
	})
	if err == nil && len(all) == 0 {
		err = errmsg.Errorf(backupfile.ErrUnusable, "this file is not a symkeep backup and does not contain one")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return all, nil
}

// hasBackup reports whether a file is a backup, or has one near its start. It reads no further, because the archives of other
// programs may be large.
func hasBackup(ctx context.Context, file string) (bool, error) {
	found := errors.New("found")
	err := eachBackup(ctx, file, peekLimits(), func(io.Reader) error { return found })
	if errors.Is(err, found) || container.Faulty(err) {
		return errors.Is(err, found), nil
	}
	return false, err
}

// peekLimits returns the limits for looking at the start of an archive.
func peekLimits() container.Limits {
	limits := container.DefaultLimits()
	limits.Bytes, limits.Members = 16<<20, 10_000
	return limits
}

// eachBackup calls visit for a file or for each of its members, if it begins like a backup.
func eachBackup(ctx context.Context, file string, limits container.Limits, visit func(io.Reader) error) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return err
	}
	member := func(m container.Member) error {
		if m.Reader == nil {
			return nil
		}
		r := bufio.NewReader(m.Reader)
		begin, err := r.Peek(len(backupfile.Magic))
		if string(begin) == backupfile.Magic {
			return visit(r)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	}
	if format, _ := symfile.Sniff(f, st.Size()); !container.Opens(format) {
		return member(container.Member{Reader: f})
	}
	return container.Walk(ctx, container.Source{ReaderAt: f, Size: st.Size(), Name: filepath.Base(file)}, container.NewBudget(limits, st.Size()), member)
}
