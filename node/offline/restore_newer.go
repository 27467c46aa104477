package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"symkeep/internal/errmsg"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/localpath"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// This file finds the newest readable backup of the cluster that is being restored. restore_decisions.go compares it with the restored one.

// continues reports whether a backup has a later state of the restored cluster. It compares log indexes, because clocks may be wrong.
func (r *restore) continues(other backup.Info) bool {
	return other.ClusterID == r.info.ClusterID && other.AppliedIndex > r.info.AppliedIndex
}

func (r *restore) noteUnreadable(name string, why error) {
	later := &r.result.Later
	if len(later.Unreadable) < maxSkipped {
		later.Unreadable = append(later.Unreadable, name+": "+errmsg.Line(why))
	}
}

// A backupFile is a file with its header.
type backupFile struct {
	backup.Info
	path string
}

// followNewerFile applies the safety decisions of the newest readable backup in the directory of the restored file.
func (r *restore) followNewerFile(ctx context.Context, fsm *raftfsm.FSM) error {
	if err := os.MkdirAll(r.tmp(), 0o700); err != nil {
		return err
	}
	for _, file := range r.newerFiles() {
		r.report("comparing with %s", file.path)
		opened := false
		err := savedcatalog.OpenFile(ctx, file.path, r.tmp(), func(newer *raftfsm.FSM) error {
			opened, r.result.Later.Backup = true, file.path
			return r.keepDecisions(ctx, fsm, newer, file.Created)
		})
		if opened || ctx.Err() != nil {
			return err
		}
		r.noteUnreadable(file.path, err)
	}
	return nil
}

// newerFiles returns the backups next to the restored file that continue it, newest first.
func (r *restore) newerFiles() (files []backupFile) {
	dir := filepath.Dir(r.cfg.Source)
	entries, err := os.ReadDir(dir)
	if err != nil {
		r.noteUnreadable(dir, err)
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		stat, err := os.Stat(path)
		isUnfinished := filepath.Ext(path) == ".tmp"
		if err != nil || !localpath.IsFile(stat) || isUnfinished {
			continue
		}
		switch info, err := readHeader(path); {
		case err == nil && r.continues(info):
			files = append(files, backupFile{info, path})
		case err != nil && filepath.Ext(path) == filepath.Ext(r.cfg.Source) && stat.ModTime().After(r.info.Created): // probably a newer backup
			r.noteUnreadable(path, err)
		}
	}
	slices.SortFunc(files, func(a, b backupFile) int { return cmp.Compare(b.AppliedIndex, a.AppliedIndex) })
	return files
}

func readHeader(path string) (backup.Info, error) {
	file, err := os.Open(path)
	if err != nil {
		return backup.Info{}, err
	}
	defer file.Close()
	return backup.ReadHeader(file)
}

// followNewerObject applies the safety decisions of the newest readable backup in the bucket, if the user has selected an older one.
func (r *restore) followNewerObject(ctx context.Context, fsm *raftfsm.FSM) error {
	if r.wantsNewest() {
		r.result.Later.Unreadable = r.result.Skipped
		return nil
	}
	listed, err := repo.SearchCatalogs(ctx, r.bucket, r.result.Object)
	if err != nil {
		return err
	}
	for _, o := range slices.Backward(listed) {
		if o.Key <= r.result.Object {
			break
		}
		err := r.followObject(ctx, fsm, o.Key)
		isUnreadable := savedcatalog.IsLost(err) || errors.Is(err, bucket.ErrArchived) || errors.Is(err, raftfsm.ErrVersion)
		switch {
		case r.result.Later.Backup != "":
			return err
		case isUnreadable:
			r.noteUnreadable(o.Key, err)
		case err != nil:
			return fmt.Errorf("read the revocations of a newer backup: %w", err)
		}
	}
	return nil
}

// followObject applies the safety decisions of one backup in the bucket, if it continues the restored one.
func (r *restore) followObject(ctx context.Context, fsm *raftfsm.FSM, key string) error {
	r.report("comparing with %s", key)
	var info backup.Info
	err := savedcatalog.Read(ctx, r.bucket, key, func(body io.Reader, _ int64) (err error) {
		info, err = backup.ReadHeader(body)
		return err
	})
	if err != nil || !r.continues(info) {
		return err
	}
	return savedcatalog.Open(ctx, r.bucket, key, r.tmp(), func(newer *raftfsm.FSM) error {
		r.result.Later.Backup = key
		return r.keepDecisions(ctx, fsm, newer, info.Created)
	})
}
