package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lockfile"
	"symkeep/internal/sys/sleep"
)

// lockName is a file in a directory of blobs. Several backups may be saved there at the same time, but not while blobs are
// deleted.
const lockName = "lock"

type purpose bool

const (
	forSave  purpose = false
	forPrune purpose = true
)

// lockBlobs locks a directory of blobs until unlock is called. A save waits for a prune. A prune does not wait, because a save
// can take hours.
func lockBlobs(ctx context.Context, dir string, to purpose) (unlock func(), err error) {
	f, err := os.OpenFile(filepath.Join(dir, lockName), os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	for {
		lock := lockfile.LockShared
		if to == forPrune {
			lock = lockfile.Lock
		}
		err := lock(f)
		switch {
		case err == nil, !lockfile.Taken(err) && to == forSave: // a save also works on a file system without locks
			return func() { _ = lockfile.Close(f) }, nil
		case to == forPrune:
			busy := errmsg.New(catalog.ErrUnavailable, remedy.Say("try again later"), "%s cannot be locked, perhaps because a backup is being saved there: %v", dir, err)
			return nil, errors.Join(busy, f.Close())
		}
		if !sleep.For(ctx, time.Second) {
			return nil, errors.Join(ctx.Err(), f.Close())
		}
	}
}
