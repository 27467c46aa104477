package share

import (
	"path/filepath"
	"testing"

	"symkeep/internal/testenv/locktest"
)

func TestClosedTreeLeavesNoLock(t *testing.T) {
	dir := t.TempDir()
	locktest.LeavesNone(t, filepath.Join(dir, markerName), func() error {
		tree, err := openTree(dir, "cluster", packed)
		if err == nil {
			tree.close()
		}
		return err
	})
}
