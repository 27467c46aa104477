package backup

import (
	"path/filepath"
	"testing"

	"symkeep/internal/testenv/locktest"
)

func TestUnlockLeavesNoLock(t *testing.T) {
	dir := t.TempDir()
	locktest.LeavesNone(t, filepath.Join(dir, lockName), func() error {
		unlock, err := lockBlobs(t.Context(), dir, forSave)
		if err == nil {
			unlock()
		}
		return err
	})
}
