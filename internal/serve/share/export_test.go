package share

import (
	"os"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// LimitQueue lowers the number of tasks that wait in a lane. The test must not be parallel.
func LimitQueue(t *testing.T, tasks int) {
	old := maxQueued
	maxQueued = tasks
	t.Cleanup(func() { maxQueued = old })
}

// InstallAndDie leaves what a node leaves if it is killed right after it has moved a cabinet to its place.
func InstallAndDie(cfg Config, cluster catalog.ClusterID, k symid.Key, d catalog.Digest, blob string) error {
	t, err := openTree(cfg, cluster)
	if err != nil {
		return err
	}
	defer t.close()
	content, err := os.ReadFile(blob)
	if err != nil {
		return err
	}
	tmp := tmpPath()
	if err := t.root.WriteFile(tmp, content, 0o644); err != nil {
		return err
	}
	r, _ := requestOf(k)
	return t.install(tmp, r.cabinet(), d)
}
