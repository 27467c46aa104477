package boltdb_test

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/sys/boltdb"
	"symkeep/internal/testenv/syncfault"
)

func TestFailedCommit(t *testing.T) {
	for sync, wantDoubt := range map[int]bool{1: false, 2: true} {
		file, err := bolt.Open(filepath.Join(t.TempDir(), "x.db"), 0o600, &bolt.Options{NoGrowSync: true})
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		var reported error
		db := &boltdb.DB{DB: file, OnDoubt: func(err error) { reported = err }}
		create := func(tx *bolt.Tx) error {
			_, err := tx.CreateBucket([]byte("once"))
			return err
		}
		syncfault.Run(t, syncfault.FailNth("x.db", sync, syscall.ENOSPC), func() { err = db.Update(create) })
		if !errors.Is(err, syscall.ENOSPC) || errors.Is(err, boltdb.ErrInDoubt) != wantDoubt || (reported != nil) != wantDoubt {
			t.Errorf("sync %d: Update = %v and reports %v, want ENOSPC, in doubt: %t", sync, err, reported, wantDoubt)
		}
		if again := db.Update(create); !errors.Is(again, reported) {
			t.Errorf("sync %d: the next Update = %v, want %v", sync, again, reported)
		}
	}
}
