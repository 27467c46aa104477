// Package boltdb keeps a bbolt database from being written after a commit with an unknown outcome.
//
// If the sync of the meta page fails, bbolt returns an error, although later transactions already see the commit. The disk may or
// may not have it. bbolt also reuses the pages of the previous state at once, which readers and the disk may still need. So the
// only safe response is to stop writing, and to open the file again.
package boltdb

import (
	"errors"
	"fmt"
	"sync"

	bolt "go.etcd.io/bbolt"
)

// ErrInDoubt is wrapped by the error of a commit that may have taken effect.
var ErrInDoubt = errors.New("a write may not have reached the disk")

// A DB is an open database. Write to it only with Update. It is safe for concurrent use.
type DB struct {
	*bolt.DB

	// OnDoubt, if set, is called with the first error that wraps ErrInDoubt. It must not block.
	OnDoubt func(error)

	writing sync.Mutex
	doubt   error
}

// Update is like the method of bolt.DB. After an error, either nothing has changed, or the error wraps ErrInDoubt, and all later
// calls return it too.
func (db *DB) Update(fn func(*bolt.Tx) error) error {
	db.writing.Lock()
	defer db.writing.Unlock()
	if db.doubt != nil {
		return db.doubt
	}
	committing := 0 // the ID of the transaction, once fn has succeeded
	err := db.DB.Update(func(tx *bolt.Tx) error {
		if err := fn(tx); err != nil {
			return err
		}
		committing = tx.ID()
		return nil
	})
	if err == nil || committing == 0 || db.isRolledBack(committing) {
		return err
	}
	db.doubt = fmt.Errorf("%s: %w: %w", db.Path(), ErrInDoubt, err)
	if db.OnDoubt != nil {
		db.OnDoubt(db.doubt)
	}
	return db.doubt
}

// isRolledBack reports whether readers see the state from before the transaction with this ID.
func (db *DB) isRolledBack(id int) bool {
	visible := id
	err := db.View(func(tx *bolt.Tx) error {
		visible = tx.ID()
		return nil
	})
	return err == nil && visible < id
}
