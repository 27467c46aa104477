package report

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"symkeep/internal/api"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/fault"
)

// lastBackupFile has an api.FolderBackup as JSON. It is not in the catalog, so that it needs no feature level, and a restored cluster
// does not take the backups of its predecessor for its own.
const lastBackupFile = "last-backup"

// A backupRecord has the times of the last backup that a client made through this node, or that RunBackupWatch copied from a peer.
type backupRecord struct {
	dir string

	mu   sync.Mutex
	last api.FolderBackup
}

func readBackupRecord(dataDir string) *backupRecord {
	b := &backupRecord{dir: dataDir}
	if text, err := os.ReadFile(filepath.Join(dataDir, lastBackupFile)); err == nil {
		_ = json.Unmarshal(text, &b.last) // a damaged file causes a warning until the next backup
	}
	return b
}

func (b *backupRecord) times() api.FolderBackup {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last
}

func (b *backupRecord) update(change func(*api.FolderBackup)) error {
	b.mu.Lock()
	change(&b.last)
	text, err := json.Marshal(b.last)
	b.mu.Unlock()
	if err == nil {
		err = durable.WriteFile(b.dir, lastBackupFile, text)
	}
	if err != nil {
		return fmt.Errorf("cannot record the backup time: %w", err)
	}
	return nil
}

// BackupBegun records that a client has requested the catalog. It only logs an error, because a full disk must not prevent a backup.
func (r *Reporter) BackupBegun() {
	if err := r.backups.update(func(b *api.FolderBackup) { b.Begun = fault.Now().UTC() }); err != nil {
		r.cfg.Logger.Warn("cannot record the backup", "err", err)
	}
}

// BackupSaved records that a client has saved the catalog and all blobs.
func (r *Reporter) BackupSaved(context.Context) error {
	return r.backups.update(func(b *api.FolderBackup) { b.Completed = fault.Now().UTC() })
}

// latestBackup returns the latest times that any member has recorded.
func latestBackup(answers []peerapi.Status) (latest api.FolderBackup) {
	for _, a := range answers {
		if at := a.FolderBackup.Begun; at.After(latest.Begun) {
			latest.Begun = at
		}
		if at := a.FolderBackup.Completed; at.After(latest.Completed) {
			latest.Completed = at
		}
	}
	return latest
}
