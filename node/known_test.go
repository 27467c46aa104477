package node

import (
	"fmt"
	"path/filepath"
	"testing"

	"symkeep/internal/testenv/memnet"
)

// TestCheckedOnce pushes the same files in new folders, so that several nodes validate them. Each check leaves one result on its
// node. With four nodes, the validating node lacks some of the files.
func TestCheckedOnce(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 4)
		var files []content
		for seed := range uint64(12) {
			files = append(files, breakpad(seed, 8<<10))
		}
		for build := range 6 {
			for i := range files {
				files[i].path = "next/" + files[i].path
			}
			nodes[build%len(nodes)].push(fmt.Sprint(build), files...)
		}
		checks := 0
		for _, n := range nodes {
			results, _ := filepath.Glob(filepath.Join(n.cfg.DataDir, "known", "*", "*"))
			checks += len(results)
		}
		if checks != len(files) {
			t.Errorf("%d checks of %d files, want one each", checks, len(files))
		}
	})
}
