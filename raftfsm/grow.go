package raftfsm

import (
	"os"
	"runtime"
	"time"

	bolt "go.etcd.io/bbolt"
)

// spareBytes is the least unused space at the end of the file on Windows. bbolt rounds up, so a new file has 512 MiB.
const spareBytes = 384 << 20

// growAhead enlarges the file on Windows before a write needs the space. If a write outgrew the mapping, it would wait for a running
// backup, snapshot or digest, and lookups would wait behind it. Other systems map more than any catalog needs, but on Windows the
// file is as large as its mapping.
//
// bbolt takes the size of a mapping only when it opens a file. After an error the catalog is closed.
func (f *FSM) growAhead() error {
	if runtime.GOOS != "windows" || time.Since(f.growFailed) < 10*time.Minute {
		return nil
	}
	var wanted int64
	_ = f.view(func(tx *bolt.Tx) error { // the write reports the error
		wanted = tx.Size() + max(spareBytes, tx.Size()/4)
		return nil
	})
	if st, err := os.Stat(f.path); err != nil || st.Size() >= wanted {
		return nil
	}
	f.swap.Lock()
	defer f.swap.Unlock()
	f.lookups.Close()
	if f.db == nil || f.db.Stats().OpenTxN > 0 { // only long transactions run without swap; a later write retries
		return nil
	}
	if err := closeDB(f.db); err != nil {
		return err
	}
	db, err := openMapped(f.path, int(wanted))
	if err != nil { // the disk may be too full
		f.growFailed = time.Now()
		if db, err = openDB(f.path); err != nil {
			return err
		}
	}
	f.db = db
	return nil
}
