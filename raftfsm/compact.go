package raftfsm

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/sys/durable"
)

const (
	compactMinBytes = 64 << 20 // bytes; smaller files are not compacted
	compactTx       = 16 << 20 // bytes that one transaction writes
)

// Compact makes the catalog file at path smaller if more than half of it is free, because bbolt never shrinks
// a file. Call it before Open. avail is the free space on the disk, in bytes. The new file replaces the old
// one when it is complete and synced, so after a crash one of them is left. An error does not change the
// content of the catalog.
func Compact(path string, avail int64, log *slog.Logger) error {
	return compact(path, compactMinBytes, avail, log)
}

func compact(path string, minBytes, avail int64, log *slog.Logger) error {
	st, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) || err == nil && st.Size() < minBytes {
		return nil
	}
	if err != nil {
		return err
	}
	began, before := time.Now(), st.Size()
	fresh := path + restoreSuffix
	after, err := copyUsed(fresh, path, avail, log)
	if err != nil || after == 0 {
		return errors.Join(err, removeIfThere(fresh))
	}
	if err := durable.Rename(fresh, path); err != nil {
		return errors.Join(err, removeIfThere(fresh))
	}
	if err := durable.Sync(filepath.Dir(path)); err != nil {
		return err
	}
	log.Info("catalog compacted", "path", path, "bytes_before", before, "bytes", after, "took", time.Since(began).Round(time.Millisecond))
	return nil
}

// copyUsed copies a catalog to a new file without free pages, and returns the size of the new file. It
// returns 0 if the file has too few free pages, or if the disk has no room for a second file.
func copyUsed(fresh, path string, avail int64, log *slog.Logger) (after int64, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { // runs last, when both files are closed
		if r := recover(); r != nil { // bbolt panics if a page is damaged; the error of Open has advice
			after, err = 0, fmt.Errorf("catalog %s: %v", path, r)
		}
	}()
	old, err := openDB(path)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, old.Close()) }()
	tx, err := old.Begin(false)
	if err != nil {
		return 0, err
	}
	size := tx.Size() // the file may be longer: it grows by 16 MiB
	if err := tx.Rollback(); err != nil {
		return 0, err
	}
	free := int64(old.Stats().FreePageN) * int64(old.Info().PageSize)
	used := size - free
	if free <= size/2 {
		return 0, nil
	}
	if need := used + used/4; need > avail {
		log.Warn("catalog not compacted: not enough disk space for a temporary copy", "path", path, "bytes", size, "free_bytes", free, "needed", need, "available", avail)
		return 0, nil
	}
	log.Info("compacting the catalog", "path", path, "bytes", size, "free_bytes", free)
	if err := checkPagesOf(path); err != nil { // a copy would have valid pages, and silently lack rows
		return 0, fmt.Errorf("catalog %s: %v", path, err)
	}
	if err := removeIfThere(fresh); err != nil { // left by a crash
		return 0, err
	}
	small, err := openDB(fresh)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, small.Close()) }()
	small.NoSync, small.AllocSize = true, 1<<20 // the file grows in steps of 1 MiB
	if err := errors.Join(bolt.Compact(small.DB, old.DB, compactTx), small.Sync()); err != nil {
		return 0, err
	}
	st, err := os.Stat(fresh)
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}
