package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"symkeep/internal/sys/boltdb"
	"symkeep/internal/sys/lockfile"
	"symkeep/raftfsm/internal/integrity"
	"symkeep/raftfsm/internal/mapping"
	"symkeep/raftfsm/schema"
)

// This file opens and closes the bbolt file. Errors about its content wrap schema.ErrDamaged.

// lockTimeout is how long to wait for another process to close the file.
const lockTimeout = time.Second

// openDB opens the file with the freelist kept on disk, so that the time to open
// does not grow with the file (but see limitFreelistWrites), and with every commit synced.
func openDB(path string) (*boltdb.DB, error) {
	if runtime.GOOS == "windows" { // see growAhead
		return openMapped(path, 0)
	}
	return openMapped(path, mapping.Size())
}

// openMapped is openDB with a mapping of at least size bytes.
func openMapped(path string, size int) (*boltdb.DB, error) {
	if err := checkBeforeOpen(path); err != nil {
		return nil, err
	}
	return openBolt(path, bolt.Options{FreelistType: bolt.FreelistMapType, InitialMmapSize: size}, new(lockfile.Holder))
}

// checkBeforeOpen checks all pages if the file has no list of free pages. bbolt rebuilds that list in another goroutine, where a
// corrupt page would kill the process.
func checkBeforeOpen(path string) error {
	if st, err := os.Stat(path); errors.Is(err, os.ErrNotExist) || err == nil && st.Size() == 0 {
		return nil
	}
	return withLockedFile(path, func(file *os.File) error {
		if integrity.HasFreelist(file) {
			return nil
		}
		return integrity.File(context.Background(), file)
	})
}

// checkPagesOf checks all pages of a file that this process has open, and does not write to meanwhile.
func checkPagesOf(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return integrity.File(context.Background(), file)
}

// withLockedFile calls read while no process can write to the file, because the pages of a running node would look corrupt.
func withLockedFile(path string, read func(*os.File) error) error {
	var lock lockfile.Holder
	db, err := openBolt(path, bolt.Options{ReadOnly: true}, &lock)
	if err != nil {
		return err
	}
	err = read(lock.File)
	lock.Release()
	if err = errors.Join(err, db.Close()); err != nil {
		return fmt.Errorf("catalog %s: %w", path, err)
	}
	return nil
}

// openBolt calls bolt.Open, which panics if the list of free pages is corrupt.
func openBolt(path string, options bolt.Options, lock *lockfile.Holder) (_ *boltdb.DB, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			_ = lockfile.Close(lock.File) // otherwise the next attempt would report that the file is in use
			err = fmt.Errorf("catalog %s: %w: %v", path, schema.ErrDamaged, r)
		}
	}()
	options.Timeout, options.OpenFile = lockTimeout, lock.OpenFile
	db, err := bolt.Open(path, 0o600, &options)
	if err == nil {
		return &boltdb.DB{DB: db}, nil
	}
	// bbolt has no error value for a truncated file. A read-only open has no other step that fails without an error number.
	isAboutMachine := errors.As(err, new(syscall.Errno)) || errors.Is(err, bolterrors.ErrTimeout)
	if options.ReadOnly && !isAboutMachine {
		return nil, fmt.Errorf("catalog %s: %w: %v", path, schema.ErrDamaged, err)
	}
	return nil, fmt.Errorf("catalog %s: %w", path, mapping.Explain(err))
}

// closeDB closes the file. If limitFreelistWrites has left out the list of free pages, it first writes the list, because the next
// openDB would otherwise read the whole file.
func closeDB(db *boltdb.DB) error {
	if db.NoFreelistSync {
		_ = db.Update(func(*bolt.Tx) error { // the file is also valid without the list
			db.NoFreelistSync = false
			return nil
		})
	}
	return db.Close()
}
